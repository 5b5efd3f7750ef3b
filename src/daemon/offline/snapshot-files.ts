/** Snapshot files apart from any data directory. A door of its own beside `offline.ts`: it loads neither LMDB nor gRPC. */
export { ArrivingSnapshot, verifySnapshotFile } from '../../storage/offline/snapshot-file.js';
export { decodeSnapshot, diffSnapshots, inspectSnapshot } from '../snapshot-inspection.js';
export { readRestorable, restoredSha256 } from './restored-snapshot.js';
