import type {
  ClusterSight,
  ClusterView,
  ClusterWatchOptions,
  LeaderSight,
  ListMembersResponse,
  TransferLeaderResponse,
} from '../client/index.js';
import type { RaftctlAdapter } from './raftctl/adapter.js';

/**
 * The interface between commands and a cluster: `RaftctlAdapter` for raftctl's own nodes, and `EtcdCluster` for etcd.
 * An optional member is an ability that only some clusters have. Commands test for the ability, never for the kind.
 */
export interface Adapter
  extends Partial<Pick<RaftctlAdapter, 'changes' | 'diagnostics' | 'identify' | 'listEvents' | 'watchEvents'>> {
  /** Asks all members for their status. Needs no leader and no quorum. */
  view(): Promise<ClusterView>;
  /** Yields the view now and as it changes, until the signal is aborted. */
  watch(signal: AbortSignal, options?: ClusterWatchOptions): AsyncGenerator<ClusterSight>;
  /** Finds the leader. Waits if an election is in progress. */
  leader(): Promise<LeaderSight>;
  /** The members. Needs no leader and no quorum. */
  listMembers(): Promise<ListMembersResponse>;
  /** Moves the leadership, by default to the most up-to-date voter. @param maxLag in entries */
  transferLeader(target?: number, maxLag?: number): Promise<TransferLeaderResponse>;
  /** Every change needs a confirmation, because the endpoints may have been set for another tool. */
  readonly confirmsChanges?: true;
  close(): void;
}
