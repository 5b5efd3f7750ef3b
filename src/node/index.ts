/**
 * The node drives the Raft core. Time, disk, network and the state machine come in through the ports (ports.ts).
 * The core turns input into a `Ready`, and the driver does what the Ready asks for. One pass of this loop is a "turn".
 *
 * ```
 *   server ───► propose · query · changeMembers · transferLeader · …                  (api.ts)
 *                  │
 *               inbox ──► core ──► Ready ──┬─► transport      now, or after the flush (loop/driver.ts)
 *   messages, ticks ─┘                     ├─► store          one write per Ready
 *                                          └─► state machine  committed entries       (loop/applier.ts)
 * ```
 *
 * - `Driver.persist` waits until a write is durable, which src/storage/journal does. Its path: calls/proposing.ts →
 *   loop/inbox.ts → loop/driver.ts → loop/applier.ts → state/replicated-state.ts → loop/proposals.ts, which answers.
 * - A learner is promoted in `ChangeRun.proposeConfiguration` (changes/executor.ts), once changes/catch-up.ts finds it
 *   ready. The promotion takes effect on each node in `Applier.applyConfChange` (loop/applier.ts).
 *
 * A node must never block on its disk, acknowledge unflushed data, match results to callers by order, or import LMDB
 * or gRPC. Read next: ports.ts, loop/driver.ts, and node-parts.ts, which connects all parts.
 */

export type { NodeApi } from './api.js';
export { BEGUN, begunId } from './history/begun-calls.js';
export { defaultNodeConfig } from './options.js';
export type * from './ports.js';
export { RaftNode } from './raft-node.js';
