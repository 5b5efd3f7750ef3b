/**
 * The adapter for etcd clusters. The command line loads it only if it meets one.
 *
 *     etcd-cluster.ts ─► view.ts          what commands can ask; etcd's answers as a `ClusterView`
 *        ├─► maintenance/                 leader transfer, snapshots, hashes, compaction and defragmentation
 *        └─► connection.ts, survey.ts     finds the members and the leader, and logs in
 *               └─► channel.ts, errors.ts one call to one URL, and its error
 *
 * Member ids are stand-ins (`../base/wide-ids.ts`) everywhere but in requests and responses.
 */
export { type EtcdOptions, isEtcd, isRaftctl } from './channel.js';
export { EtcdCluster } from './etcd-cluster.js';
