import { AssertionError, assert } from '../../base/assert.js';
import type { ErrorCode } from '../../base/error-codes.js';
import type { ControlCommand } from '../../gen/raftctl/v1/control.js';
import type { Bytes } from '../../wire/index.js';
import type { StateCount, StateRange, StateRecord, StateTxn, StateView } from '../ports.js';

/**
 * The first byte of each key in the replicated keyspace. Snapshots and hashes cover all of it. Functions in this folder
 * take the whole keyspace unless they say otherwise, and must give the same result on every replica.
 */
export const KeyspacePrefix = {
  machine: 0x01,
  sessions: 0x02,
  members: 0x03,
  changes: 0x04,
  tombstones: 0x05,
  history: 0x06,
  revision: 0x07,
  leaderPreference: 0x08,
  pendingJump: 0x09,
} as const;

/** The records under `prefix`, with the prefix removed from their keys. */
export function scopedView(view: StateView, prefix: number): StateView {
  return new ScopedView(view, prefix);
}

/** Like `scopedView`, with write access. */
export function scopedTxn(txn: StateTxn, prefix: number): StateTxn {
  return new ScopedTxn(txn, prefix);
}

class ScopedView implements StateView {
  constructor(
    private readonly view: StateView,
    protected readonly prefix: number,
  ) {}

  get(key: Uint8Array): Uint8Array | undefined {
    return this.view.get(prefixed(this.prefix, key));
  }

  *range(range: StateRange): Iterable<StateRecord> {
    for (const { key, value } of this.view.range(this.#scoped(range))) yield { key: key.subarray(1), value };
  }

  count(range: StateRange, effort: number): StateCount {
    const { count, next } = this.view.count(this.#scoped(range), effort);
    return { count, next: next?.subarray(1) };
  }

  #scoped(range: StateRange): StateRange {
    const { prefix } = this;
    const end = range.end === undefined ? Uint8Array.of(prefix + 1) : prefixed(prefix, range.end);
    return { ...range, start: prefixed(prefix, range.start), end };
  }
}

export class ScopedTxn extends ScopedView implements StateTxn {
  constructor(
    protected readonly txn: StateTxn,
    prefix: number,
  ) {
    super(txn, prefix);
  }

  put(key: Uint8Array, value: Bytes): void {
    this.txn.put(prefixed(this.prefix, key), value);
  }

  delete(key: Uint8Array): void {
    this.txn.delete(prefixed(this.prefix, key));
  }
}

/** Returns a `Buffer`, because storage can convert that to a string without a copy. */
export function prefixed(prefix: number, key: Uint8Array): Uint8Array {
  const bytes = Buffer.allocUnsafe(key.length + 1);
  bytes[0] = prefix;
  bytes.set(key, 1);
  return bytes;
}

/** The first key after all keys that start with `prefix`. */
export function endOfPrefix(prefix: Uint8Array): Uint8Array {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  assert(last >= 0, 'a prefix of 0xff bytes has no end');
  const end = Uint8Array.from(prefix.subarray(0, last + 1));
  end[last] = (end[last] ?? 0) + 1;
  return end;
}

/** Concatenates byte strings. */
export function concatBytes(...parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    bytes.set(part, offset);
    offset += part.length;
  }
  return bytes;
}

/** Encodes safe integers as 8 bytes each, big-endian, so that byte order equals numeric order. */
export function u64Bytes(...values: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(values.length * 8);
  for (let position = 0; position < values.length; position++) {
    const value = values[position] as number;
    if (!Number.isSafeInteger(value) || value < 0) throw new AssertionError(`not an unsigned safe integer: ${value}`);
    writeU32(bytes, position * 8, Math.floor(value / TWO_32));
    writeU32(bytes, position * 8 + 4, value % TWO_32);
  }
  return bytes;
}

/** Writes byte by byte, which is cheaper than creating a `DataView`. */
function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

/** The integer that `u64Bytes` wrote at `offset`. */
export function readU64(bytes: Uint8Array, offset: number): number {
  if (offset + 8 > bytes.length) throw new RangeError(`there are no 8 bytes at ${offset} of ${bytes.length}`);
  let value = 0;
  for (let at = offset; at < offset + 8; at++) value = value * 256 + (bytes[at] as number);
  return value;
}

const TWO_32 = 2 ** 32;

/** A command that changes the cluster's own records rather than the state machine (control.proto). */
export type Control = NonNullable<ControlCommand['command']>;

/** Undefined if a control command succeeded, or else why it was refused. */
export type ControlOutcome = undefined | { readonly code: ErrorCode; readonly message: string };
