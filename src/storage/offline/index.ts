/**
 * What commands do to the data directory of a node that does not run. Apart from the room's front door, so that a node loads none of it.
 */

export type { DatabaseDetails } from '../database/environment.js';
export { type FileSystem, fileSystemOf } from '../network-folder.js';
export { copyDataDirectory, exists } from '../offline-copy.js';
export {
  type RecoveryNote,
  readRecoveryNote,
  readRetiredIds,
  refuseRetiredId,
  writeRecoveryNote,
} from '../offline-notes.js';
export { emptyDirectory } from '../offline-reset.js';
export type { NewSnapshotHeader } from '../snapshots/snapshot-file.js';
export { checkDirectory, type DirectoryCheck } from './check.js';
export { type CompactedDatabase, compactDatabase, copyVerified } from './copy.js';
export { OfflineDirectory, refuseRunning } from './directory.js';
export { type FlushTrial, trialBytesMax, tryFlushes } from './flush-trial.js';
export type { OfflineReading } from './reading.js';
export { RestoredDirectory } from './restore.js';
export {
  installSnapshotFile,
  verifySnapshotFile,
  writeOfflineSnapshot,
} from './snapshot-file.js';
