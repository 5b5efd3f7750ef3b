/**
 * A client for programs. It finds the leader, retries, and applies each write at most once.
 *
 * ```ts
 * const client = createClient({ endpoints: ['127.0.0.1:7401'] });
 * await client.kv.put('colour', 'green');
 * client.close();
 * ```
 *
 * Start at {@link Client}. `docs/library/client.md` has a whole program.
 * @module
 */
export type { ErrorCode } from '../../base/error-codes.js';
export { type Changed, type ErrorDetails, type LeaderHint, RaftctlError } from '../../base/errors.js';
export type * from '../../rpc/keys/types.js';
export type { ReadConsistency } from '../../rpc/keys/types.js';
export type { TlsOptions } from '../../rpc/tls.js';
export type { BootstrapNode, BootstrapPlan, BootstrapResult } from '../bootstrap.js';
export type { KnownLeader } from '../routing/directory.js';
export type { ClientOptions } from '../routing/options.js';
export type { Changes } from './changes.js';
export { type Client, createClient } from './client.js';
export type * from './cluster-types.js';
export type * from './data-types.js';
export type { Kv, Register } from './kv.js';
export type { HeldLease, Leases } from './leases.js';
export type * from './member-types.js';
