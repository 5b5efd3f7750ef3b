import { RaftctlError } from '../../base/errors.js';
import type { ClusterView, ListMembersResponse } from '../../client/index.js';
import type { Roster, RosterMember } from '../../membership/single-steps/goal.js';

/**
 * What commands can ask of any cluster. `Client` is the adapter for raftctl's own nodes, and `EtcdCluster` the one for
 * etcd. An optional member is an ability that only some clusters have. Commands test for the ability, never for the kind.
 */
export interface Adapter {
  /** Asks all members for their status. Needs no leader and no quorum. */
  view(): Promise<ClusterView>;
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

/** The error for a command that needs raftctl's own nodes. */
export function notForEtcd(command: string): RaftctlError {
  return new RaftctlError('E_USAGE', `${command} has no meaning for an etcd cluster`);
}
