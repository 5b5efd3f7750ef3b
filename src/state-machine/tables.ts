import type { StateTxn, StateView } from '../node/ports.js';
import type { Codec, ReadonlyTable, Table, Transaction, View } from './machine-interface.js';

/** A stored key is: mark, name of the table, mark, type of the key, key. UTF-8 has no byte 0xff. */
const MARK = Uint8Array.of(0xff);
const KeyType = { number: 1, string: 2 } as const;

/** Adds tables to a keyspace. */
export function viewWithTables(view: StateView, codec: Codec): View {
  return {
    get: (key) => view.get(key),
    range: (range) => view.range(range),
    table: (name) => readonlyTable(view, prefixOf(name), codec),
  };
}

/** Like `viewWithTables`, with write access. */
export function txnWithTables(txn: StateTxn, codec: Codec): Transaction {
  return {
    get: (key) => txn.get(key),
    range: (range) => txn.range(range),
    put: (key, value) => txn.put(key, value),
    delete: (key) => txn.delete(key),
    table: (name) => table(txn, prefixOf(name), codec),
  };
}

function readonlyTable<Value, Key>(view: StateView, prefix: Buffer, codec: Codec): ReadonlyTable<Value, Key> {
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

function table<Value, Key>(txn: StateTxn, prefix: Buffer, codec: Codec): Table<Value, Key> {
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
