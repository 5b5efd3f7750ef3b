/**
 * The state machine of the key-value store: keys with revisions, history, leases and transactions. Like every state
 * machine it has no clock, randomness or I/O.
 *
 * Read next: machine.ts, then records.ts for the layout.
 */
export {
  answerLeaseKeys,
  answerLeases,
  answerRange,
  answerReadOnlyTxn,
  answerTxn,
  hasBounds,
  hashPairs,
  headerOf,
  type Sliced,
} from './answers.js';
export { isSwept, skipKvRevisions } from './compaction.js';
export { readEvents, type StoredEvent } from './history.js';
export { HistoryMeter } from './history-meter.js';
export { KvMachine, revokedLease } from './machine.js';
export { PageCounts } from './page-counts.js';
export { isRestoredLease, markRestoredLeases, readLease, readLeases, readRevisions } from './records.js';
export { KvError } from './refusals.js';
export { checkRange, checkTxn, hasOperation } from './requests.js';
export { isRetainDue, MARKS_PER_HISTORY } from './retention.js';
export { scanChanges, scanLeases } from './scans.js';
export { isOrphaned } from './ttl-leases.js';
export { copiedBytes } from './txn.js';
