import { RaftctlError } from '../../base/errors.js';
import type { ClusterView, ListMembersResponse } from '../../client/index.js';

/**
 * What commands can ask of any cluster. `Client` is the adapter for raftctl's own nodes, and `EtcdCluster` the one for
 * etcd. An optional member is an ability that only some clusters have. Commands test for the ability, never for the kind.
 */
export interface Adapter {
  /** Asks all members for their status. Needs no leader and no quorum. */
  view(): Promise<ClusterView>;
  /** The members. Needs no leader and no quorum. */
  listMembers(): Promise<ListMembersResponse>;
  close(): void;
}

/** The error for a command that needs raftctl's own nodes. */
export function notForEtcd(command: string): RaftctlError {
  return new RaftctlError('E_USAGE', `${command} has no meaning for an etcd cluster`);
}
