/** Work on the data directories of stopped nodes. This entry point loads LMDB, but neither gRPC nor a node. */

export { examineDisk, refuseRunning } from '../storage/offline/index.js';
export { collectNode } from './collect.js';
export { offlineCheck, offlineCompact, offlineCopy, offlineEntries, offlineHash, offlineInfo } from './inspection.js';
export { applyRecovery, type RecoveryStep } from './recover.js';
export { finishedReset, type ResetFacts, resetNode, unfenceNode } from './reset.js';
export { applyRestore, type RestoreStep } from './restore.js';
