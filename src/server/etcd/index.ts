/**
 * Serves the `kv` state machine with etcd's v3 API, on every node.
 *
 *     etcd client ─► Dispatcher ─► handler ─► KvStore ─► Relay ─► leader
 *
 * The dispatcher of src/server applies roles, admission, deadlines and metrics, as for raftctl's own services. The
 * rules of the store are in src/kv. This folder adds etcd's headers, its errors and its metadata.
 *
 * The gateway turns each HTTP/1.1 request with JSON into a call of the same dispatcher.
 *
 * etcd's clients do not look for the leader, and do not repeat writes. So the node does both for them.
 *
 * Watches and leases are explained in docs/internals/storage.md.
 *
 * Read next: services.ts, then kv-service.ts. `npm run twins` compares the answers with those of a real etcd.
 */
export { EtcdContext, type LeaseLine } from './context.js';
export { etcdGateway } from './gateway/gateway.js';
export { addEtcdServices, type EtcdServices } from './services.js';
