import type { StateTxn, StateView } from '../node/ports.js';
import type { Codec, ReadonlyTable, Table, Transaction, View } from './machine-interface.js';

/** A stored key is: mark, name of the table, mark, type of the key, key. UTF-8 has no byte 0xff. */
const MARK = Uint8Array.of(0xff);
const KeyType = { number: 1, string: 2 } as const;

/** The node's own prefix takes one of the 1,900 bytes of a stored key. */
const KEY_BYTES_MAX = 1899;

/** Adds tables to a keyspace, for a user's code. */
export function viewWithTables(keyspace: StateView, codec: Codec): View {
  const view = guardedView(keyspace);
  return { ...view, table: (name) => readonlyTable(view, prefixOf(name), codec) };
}

/** Like `viewWithTables`, with write access. */
export function txnWithTables(keyspace: StateTxn, codec: Codec): Transaction {
  const txn: Omit<Transaction, 'table'> = {
    ...guardedView(keyspace),
    put: (key, value) => keyspace.put(checked('key', key), Buffer.from(checked('value', value))),
    delete(key) {
      if (checked('key', key).length <= KEY_BYTES_MAX) keyspace.delete(key);
    },
  };
  return { ...txn, table: (name) => table(txn, prefixOf(name), codec) };
}

/** Copies values, because the node may store them later, and a program may change them in place. */
function guardedView(view: StateView): Omit<View, 'table'> {
  // The database refuses long bounds. One byte more than the longest key selects the same keys.
  const bound = (bytes: Uint8Array) => checked('bound of a range', bytes).subarray(0, KEY_BYTES_MAX + 1);
  return {
    get(key) {
      const value = view.get(checked('key', key));
      return value && Buffer.from(value);
    },
    *range({ start, end, ...rest }) {
      const range = { ...rest, start: bound(start), ...(end !== undefined && { end: bound(end) }) };
      for (const { key, value } of view.range(range)) yield { key: Buffer.from(key), value: Buffer.from(value) };
    },
  };
}

/** A string would be stored as zeros. */
function checked(noun: string, bytes: Uint8Array): Uint8Array {
  if (bytes instanceof Uint8Array) return bytes;
  throw new TypeError(`a ${noun} must be a Uint8Array; for other types, use a table`);
}

function readonlyTable<Value, Key>(view: Omit<View, 'table'>, prefix: Buffer, codec: Codec): ReadonlyTable<Value, Key> {
  return {
    get(key) {
      const bytes = view.get(encodeKey(prefix, key));
      return bytes && (codec.decode(bytes) as Value);
    },
    *entries(from) {
      const start = from === undefined ? prefix : encodeKey(prefix, from);
      for (const { key, value } of view.range({ start, end: Buffer.concat([prefix, MARK]) })) {
        yield [decodeKey(key.subarray(prefix.length)) as Key, codec.decode(value) as Value];
      }
    },
  };
}

function table<Value, Key>(txn: Omit<Transaction, 'table'>, prefix: Buffer, codec: Codec): Table<Value, Key> {
  return {
    ...readonlyTable(txn, prefix, codec),
    put: (key, value) => txn.put(encodeKey(prefix, key), codec.encode(value)),
    delete: (key) => txn.delete(encodeKey(prefix, key)),
  };
}

function prefixOf(name: string): Buffer {
  return Buffer.concat([MARK, Buffer.from(name), MARK]);
}

function encodeKey(prefix: Buffer, key: unknown): Buffer {
  if (typeof key === 'string') return Buffer.concat([prefix, Uint8Array.of(KeyType.string), Buffer.from(key)]);
  if (typeof key !== 'number' || Number.isNaN(key)) {
    throw new TypeError(`the key of a table must be a string or a number, not ${String(key)}`);
  }
  // Doubles sort as bytes if the sign bit is set, and all bits of negative numbers are then inverted.
  const bytes = Buffer.alloc(8);
  bytes.writeDoubleBE(-Math.abs(key));
  return Buffer.concat([prefix, Uint8Array.of(KeyType.number), key < 0 ? inverted(bytes) : bytes]);
}

function decodeKey(key: Uint8Array): string | number {
  const bytes = Buffer.from(key.subarray(1));
  if (key[0] === KeyType.string) return bytes.toString();
  return bytes.readInt8() < 0 ? -bytes.readDoubleBE() : inverted(bytes).readDoubleBE();
}

function inverted(bytes: Buffer): Buffer {
  return Buffer.from(bytes.map((byte) => ~byte));
}
