import type { Client, ClusterSight, ClusterView, LeaderSight, ListMembersResponse } from '../../client/index.js';
import type { Roster, RosterMember } from '../../membership/single-steps/goal.js';

/**
 * What commands can ask of any cluster. `Client` is the adapter for raftctl's own nodes, and `EtcdCluster` the one for
 * etcd. An optional member is an ability that only some clusters have. Commands test for the ability, never for the kind.
 */
export interface Adapter
  extends Partial<Pick<Client, 'changes' | 'diagnostics' | 'identify' | 'listEvents' | 'watchEvents'>> {
  /** The command that helps if the quorum is lost for good. Default: `raftctl recover --help`. */
  readonly recovery?: string;
  /** Asks all members for their status. Needs no leader and no quorum. */
  view(): Promise<ClusterView>;
  /** Yields the view now and as it changes, until the signal is aborted. */
  watch(signal: AbortSignal): AsyncGenerator<ClusterSight>;
  /** Finds the leader. Waits if an election is in progress. */
  leader(): Promise<LeaderSight>;
  /** The members. Needs no leader and no quorum. */
  listMembers(): Promise<ListMembersResponse>;
  /** Present if the cluster changes one member at a time, and the command must run the steps. */
  readonly singleSteps?: SingleSteps;
  close(): void;
}

/** The steps of a membership change. After an error that is `retryable` or of unknown outcome, read the roster again. */
export interface SingleSteps {
  /** @throws RaftctlError E_NO_LEADER */
  roster(): Promise<Roster>;
  addLearner(peerUrl: string): Promise<void>;
  promote(id: string): Promise<void>;
  remove(id: string): Promise<void>;
  setPeerUrl(id: string, peerUrl: string): Promise<void>;
  moveLeader(id: string): Promise<void>;
  /** The flags that an added member must be started with, without their dashes. */
  startFlags(roster: Roster, joiner: RosterMember, name: string): Record<string, string>;
}
