/**
 * `raftctl/raft/file-storage`: a durable `Storage` for programs that embed the Raft core. `file-storage.ts` does the
 * I/O, and `records.ts` has the format. A full node uses `src/storage`.
 * @module
 */
export { FileStorage } from './file-storage.js';
