/** Work on the data directory of a stopped node. It has its own entry point, so that a node loads none of it. */

export {
  newInstance,
  readIdentity,
  readRecoveryNote,
  readRetiredIds,
  readSettings,
  refuseRetiredId,
  writeRecoveryNote,
  writeSettings,
} from '../directory/identity.js';
export { exists, withFile } from '../directory/small-files.js';
export { checkDirectory } from './check.js';
export { backUpDirectory, compactDatabase, copyVerified } from './copy.js';
export { type HintIfRunning, OfflineDirectory, refuseRunning, withStore } from './directory.js';
export { examineDisk } from './flush-trial.js';
export type { OfflineReading } from './reading.js';
export { RestoredDirectory } from './restore.js';
export { installRecords, installSnapshotFile, verifySnapshotFile, writeOfflineSnapshot } from './snapshot-file.js';
