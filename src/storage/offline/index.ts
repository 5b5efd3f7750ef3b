/**
 * What commands do to the data directory of a node that does not run. Apart from the room's front door, so that a node loads none of it.
 */

export type { DatabaseDetails } from '../database/environment.js';
export { type FileSystem, fileSystemOf } from '../directory/folder.js';
export {
  type RecoveryNote,
  readRecoveryNote,
  readRetiredIds,
  refuseRetiredId,
  writeRecoveryNote,
} from '../directory/identity.js';
export type { NewSnapshotHeader } from '../snapshots/snapshot-file.js';
export { checkDirectory, type DirectoryCheck } from './check.js';
export { type CompactedDatabase, compactDatabase, copyDataDirectory, copyVerified, exists } from './copy.js';
export { emptyDirectory, OfflineDirectory, refuseRunning } from './directory.js';
export { type FlushTrial, trialBytesMax, tryFlushes } from './flush-trial.js';
export type { OfflineReading } from './reading.js';
export { RestoredDirectory } from './restore.js';
export {
  installSnapshotFile,
  verifySnapshotFile,
  writeOfflineSnapshot,
} from './snapshot-file.js';
