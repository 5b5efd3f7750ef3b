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
 * - `kv`: keys with revisions, history, leases and transactions (in src/kv/machine)
 * - `register`: one buffer; read it first when you write a machine of your own (register-machine.ts)
 * - custom machines: the interface for users, and its adapter (custom-machine.ts)
 *
 * A machine must never use a clock, randomness or I/O, because every replica must compute the same bytes. It must
 * never throw for an invalid command, but return a result that says so: a log may hold anything.
 *
 * Read next: `StateMachine` in src/node/ports.ts, and src/node/state/sessions.ts, which filters out retries.
 */

export { CustomMachine, codecOf } from './custom-machine.js';
export { RegisterMachine } from './register-machine.js';
