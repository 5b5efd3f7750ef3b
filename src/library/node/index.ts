/**
 * `raftctl/node` runs a whole node inside your program: disk, network, TLS and metrics, with your own state machine.
 *
 * ```ts
 * const node = await startNode({ id: 1, dataDir: 'data', listen: '127.0.0.1:7401', bootstrap: true, stateMachine });
 * const result = await node.propose(command);
 * const answer = await node.query(question);
 * await node.stop();
 * ```
 *
 * Unlike `raftctl node start`, it leaves signals, stdout and the exit to your program.
 * Read next: docs/library/embed-a-node.md.
 * @module
 */
export type { ErrorCode } from '../../base/error-codes.js';
export { RaftctlError } from '../../base/errors.js';
export type { Logger } from '../../base/logger.js';
export type { TlsFiles } from '../../daemon/index.js';
export type { CallOptions } from '../../daemon/relay/call-limits.js';
export type { NodeConfig } from '../../node/options.js';
export type { AppliedCommand, StateRange, StateRecord } from '../../node/ports.js';
export type {
  Codec,
  ReadonlyTable,
  StateMachine,
  Table,
  Transaction,
  View,
} from '../../state-machine/machine-interface.js';
export type { EmbeddedNode, Leader, NodeEvents, QueryOptions } from './embedded-node.js';
export type { KvCommand, KvPair, KvQuery, KvResult } from './kv-messages.js';
export { type NodeOptions, startNode } from './start-node.js';
