import type { AppliedCommand, StateTxn, StateView } from '../node/ports.js';

/**
 * A replicated application, for `startNode` and for `--state-machine PATH`. Its functions must be synchronous and
 * deterministic: no clock, randomness or I/O. It keeps all state in the transaction, and none in variables. So it needs
 * no code for snapshots or restarts.
 */
export interface StateMachine<Command = Uint8Array, Result = Uint8Array, Query = Uint8Array, Answer = Uint8Array> {
  /** Must be the same on all nodes of a cluster, and at each start. */
  readonly name: string;
  /** Encodes commands, results, queries and answers. Without a codec, all four are bytes. */
  readonly codec?: 'json' | Codec;
  /** Runs on the leader before a command enters the log. If it throws or returns false, the caller gets E_USAGE. */
  validate?(command: Command): unknown;
  /** Applies a committed command, on every node. Report a failure in the result: throwing stops the node. */
  apply(txn: Transaction, command: AppliedCommand<Command>): Result;
  /** Answers a query. Throwing fails only this query. */
  read(view: View, query: Query): Answer;
  /** Shortens a result of over 1 KiB before it is stored for retries. A retried command returns the short form. */
  shorten?(result: Result): Result;
  /** A command in a few words, for `raftctl log list`. Default: its first bytes. */
  describe?(kind: 'machine' | 'raw', command: Command): string;
}

/** A state machine whose types are not known. */
export type UnknownMachine = StateMachine<unknown, unknown, unknown, unknown>;

/** A format for any value, such as MessagePack. A value must give the same bytes on every node. */
export interface Codec {
  /** Returns bytes that `decode` turns into an equal value. */
  encode(value: unknown): Uint8Array;
  /** Throws if the bytes are malformed. */
  decode(bytes: Uint8Array): unknown;
}

/** Read access to the state, as tables or as bytes. Tables use the keys that start with the byte 0xff. */
export interface View extends Omit<StateView, 'count'> {
  /** The table with this name. It is empty if it was never written. */
  table<Value, Key extends string | number = string | number>(name: string): ReadonlyTable<Value, Key>;
}

/** Read and write access to the state. It is valid only during `apply`. */
export interface Transaction extends Omit<StateTxn, 'count'> {
  /** Creates or replaces a record. */
  put(key: Uint8Array, value: Uint8Array): void;
  /** The table with this name. It need not be created first. */
  table<Value, Key extends string | number = string | number>(name: string): Table<Value, Key>;
}

/**
 * A sorted map. Keys are numbers or strings, of at most 1,890 bytes together with the table's name. Values are stored
 * with the machine's codec, by default as JSON.
 */
export interface ReadonlyTable<Value, Key = string | number> {
  /** Returns a copy: use `put` to store a change. */
  get(key: Key): Value | undefined;
  /** Reads lazily, starting at `from`: numbers in ascending order, then strings in the order of their UTF-8 bytes. */
  entries(from?: Key): Iterable<[Key, Value]>;
}

/** A table that a command can change, also while it iterates. */
export interface Table<Value, Key = string | number> extends ReadonlyTable<Value, Key> {
  /** Creates or replaces a value. */
  put(key: Key, value: Value): void;
  /** Deletes a key if it exists. */
  delete(key: Key): void;
}
