/**
 * The built-in state machines: functions from state and command to state and result.
 *
 * ```
 *            committed command                        query
 *                   │                                   │
 *   StateTxn ─► apply(txn, command) ─► result   StateView ─► read(view, query) ─► answer
 *                   │
 *                   └─► new state: all of it is in the keyspace, none in the machine
 * ```
 *
 * - `kv`: keys with revisions, history, leases and transactions (kv/machine.ts; its layout is in kv/records.ts)
 * - `register`: one buffer; read it first when you write a machine of your own (register-machine.ts)
 * - custom machines: the interface for users, and its adapter (custom-machine.ts)
 *
 * A machine must never use a clock, randomness or I/O, because every replica must compute the same bytes. It must
 * never throw for an invalid command, but return a result that says so: a log may hold anything.
 *
 * Read next: `StateMachine` in src/node/ports.ts, and src/node/state/sessions.ts, which filters out retries.
 */

export {
  answerLeaseKeys,
  answerLeases,
  answerRange,
  answerReadOnlyTxn,
  answerTxn,
  hashPairs,
  headerOf,
  type Sliced,
} from '../kv/machine/answers.js';
export { isSwept, skipKvRevisions } from '../kv/machine/compaction.js';
export { readEvents, type StoredEvent } from '../kv/machine/history.js';
export { HistoryMeter } from '../kv/machine/history-meter.js';
export { KvMachine } from '../kv/machine/machine.js';
export { readLease, readLeases, readRevisions } from '../kv/machine/records.js';
export { KvError } from '../kv/machine/refusals.js';
export { checkRange, checkTxn, hasOperation } from '../kv/machine/requests.js';
export { isRetainDue, MARKS_PER_HISTORY } from '../kv/machine/retention.js';
export { isOrphaned } from '../kv/machine/ttl-leases.js';
export { copiedBytes } from '../kv/machine/txn.js';
export { CustomMachine, codecOf } from './custom-machine.js';
export { decodeMachineRecord, type MachineRecord } from './machine-records.js';
export { RegisterMachine } from './register-machine.js';
