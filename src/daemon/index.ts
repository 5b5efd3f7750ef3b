/**
 * Builds a real node from its parts, and takes it apart again.
 *
 *     start   check options ─► read credentials ─► open the store ─► listen ─► start the node
 *     stop    GOAWAY ─► answer open calls ─► hand over leadership ─► end streams ─► close the store
 *
 *     Listener ─► ReadPacer ─► grpc-js ─► Dispatcher ─┬─ transport service (peers)
 *     (limits, TLS)                                   └─ control services, health, reflection (clients)
 *
 * Everything from outside the process enters here: files, flags, signals, clocks, randomness and ports.
 * This folder never decides anything about Raft, and never imports the client or the command line.
 *
 * Read next: daemon.ts, then src/server/index.ts and docs/limits.md.
 */
export { type Daemon, startDaemon } from './daemon.js';
export { type DaemonOptions, type LogLevel, logLevels, type TlsFiles } from './daemon-options.js';
export { avoidFastCalls } from './fast-calls.js';
export { logFatal, makeLogger } from './log.js';
export { runDaemon } from './run-daemon.js';
