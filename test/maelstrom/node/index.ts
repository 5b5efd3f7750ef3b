/**
 * A node for Maelstrom (https://github.com/jepsen-io/maelstrom), Jepsen's workbench for distributed systems. It uses
 * the same core, loop, store and hash table as `raftctl node start`, with JSON lines instead of gRPC.
 *
 *     stdin ─► LineChannel ─┬─ init ─────────────► MaelstromNode: RaftNode + LmdbStore + KvMachine
 *                           ├─ read, write, cas ─► RequestHandler ─► LinKv
 *     stdout ◄── responses ─┴─ raft_* ───────────► MaelstromTransport ─► Links, SnapshotParts
 *
 * Nodes exchange `raft_hello` (liveness and restarts), `raft_batch` (Raft messages), `raft_snapshot` (a file in parts)
 * and `raft_forward` (a write for the leader).
 *
 * The node writes only messages to stdout. It never returns a definite error for a request that may take effect.
 * Keys and values are any JSON, but integers above 2^53 lose precision. See docs/testing.md.
 */
export { runMaelstrom } from './run-maelstrom.js';
