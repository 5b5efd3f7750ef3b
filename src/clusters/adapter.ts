import type {
  ClusterSight,
  ClusterView,
  ClusterWatchOptions,
  GetStateHashResponse,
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
  /** Chooses the point at which members hash their state. `unit` names it, if it is not an index of the log. */
  beginStateHash(at: number, bytesPerSecond: number): Promise<{ index: number; unit?: string }>;
  /** Waits for a member's hash, until `performance.now()` reaches the deadline. */
  awaitStateHash(id: number, index: number, deadlineMs: number): Promise<StateHash>;
  /** Present if the members do not reclaim space by themselves. */
  readonly databases?: Databases;
  /** Every change needs a confirmation, because the endpoints may have been set for another tool. */
  readonly confirmsChanges?: true;
  close(): void;
}

/** A member's hash of its state, or its progress. */
export interface StateHash extends Partial<GetStateHashResponse> {
  readonly phase: GetStateHashResponse['phase'];
  readonly hash: string;
  /** The start of the hashed history. Hashes are comparable only if this is equal. */
  readonly compactedTo?: number;
}

/** The calls of `cluster maintain`. All are safe to repeat. */
export interface Databases {
  /** The current revision, and whether NOSPACE is raised. Needs a quorum. */
  inspect(): Promise<{ revision: number; isFull: boolean }>;
  /** Deletes the cluster's history before a revision, and waits until this voter has done so. */
  compact(id: number, revision: number, timeoutMs: number): Promise<void>;
  /** Rewrites a voter's file without its free pages. The voter serves no requests meanwhile. */
  defragment(id: number, timeoutMs: number): Promise<void>;
  /** Waits until a voter serves linearizable reads. Fails at once if it is down. */
  awaitServing(id: number, timeoutMs: number): Promise<void>;
  clearSpaceAlarms(): Promise<void>;
}
