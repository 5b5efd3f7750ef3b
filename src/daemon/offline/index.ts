/**
 * Work on the data directories of nodes that do not run. A door of its own beside `index.ts`: it loads LMDB, and neither gRPC nor a node.
 */

export { refuseRunning } from '../../storage/offline/index.js';
export { collectNode } from './collect.js';
export {
  offlineCheck,
  offlineCompact,
  offlineCopy,
  offlineEntries,
  offlineHash,
  offlineInfo,
} from './inspection.js';
export { applyRecovery, type RecoveryStep } from './recover.js';
export { type ResetFacts, resetNode, unfenceNode } from './reset.js';
export { applyRestore, type RestoreStep } from './restore.js';
