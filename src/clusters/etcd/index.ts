/**
 * The adapter for etcd clusters. The command line loads it only if it meets one.
 *
 *     etcd-cluster.ts ─► view.ts          what commands can ask; etcd's answers as a `ClusterView`
 *        ├─► maintenance/                 leader transfer, snapshots, hashes, compaction and defragmentation
 *        └─► connection.ts, survey.ts     finds the members and the leader, and logs in
 *               └─► channel.ts, errors.ts one call to one URL, and its error
 *
 * A command first treats unknown endpoints as raftctl's nodes. etcd refuses that call, and the command begins again with
 * this adapter. `kind: etcd` skips that. With `ETCDCTL_ENDPOINTS`, one health check tells the two kinds apart first.
 *
 * Facts that only etcd has are in `ClusterView.etcd`. Its page `/metrics` tells which peers a member reaches. They count
 * as live even if this client cannot reach them.
 *
 * Member ids have 64 bits. They are stand-ins (`src/base/wide-ids.ts`) everywhere but in requests and responses.
 */
export { type EtcdOptions, isEtcd, isRaftctl } from './channel.js';
export { EtcdCluster } from './etcd-cluster.js';
