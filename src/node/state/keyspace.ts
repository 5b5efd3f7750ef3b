import { AssertionError, assert } from '../../base/assert.js';
import type { ErrorCode } from '../../base/error-codes.js';
import type { AppliedMark, StateRange, StateRecord, StateTxn, StateView } from '../ports.js';

/**
 * First byte of a key: what belongs to whom in the one keyspace that a node replicates. All of it is in snapshots and hashes.
 *
 * ```
 *  0x01 …   the state machine's own
 *  0x02 …   client sessions          (sessions.ts)
 *  0x03 …   members of the cluster   (members.ts)
 *  0x04 …   changes of the members
 *  0x05 …   voters that left
 *  0x06 …   history
 *  0x07     revision of the store   (state/revision.ts)
 * ```
 */
export const KeyspacePrefix = {
  machine: 0x01,
  sessions: 0x02,
  members: 0x03,
  changes: 0x04,
  tombstones: 0x05,
  history: 0x06,
  revision: 0x07,
} as const;

/** What `prefix` has of a keyspace, under keys without it. */
export function scopedView(view: StateView, prefix: number): StateView {
  return new ScopedView(view, prefix);
}

/** The same, to write as well. */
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
    const { prefix } = this;
    const end = range.end === undefined ? Uint8Array.of(prefix + 1) : prefixed(prefix, range.end);
    for (const { key, value } of this.view.range({ ...range, start: prefixed(prefix, range.start), end })) {
      yield { key: key.subarray(1), value };
    }
  }
}

export class ScopedTxn extends ScopedView implements StateTxn {
  constructor(
    protected readonly txn: StateTxn,
    prefix: number,
  ) {
    super(txn, prefix);
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.txn.put(prefixed(this.prefix, key), value);
  }

  delete(key: Uint8Array): void {
    this.txn.delete(prefixed(this.prefix, key));
  }
}

/** A key with the prefix before it. Storage makes a string of it, which Node does for a `Buffer` alone: of another array V8 first copies the bytes. */
export function prefixed(prefix: number, key: Uint8Array): Uint8Array {
  const bytes = Buffer.allocUnsafe(key.length + 1);
  bytes[0] = prefix;
  bytes.set(key, 1);
  return bytes;
}

/** First key after all that start with `prefix`, none of whose bytes may all be 0xff. */
export function endOfPrefix(prefix: Uint8Array): Uint8Array {
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  assert(last >= 0, 'a prefix of 0xff bytes has no end');
  const end = Uint8Array.from(prefix.subarray(0, last + 1));
  end[last] = (end[last] ?? 0) + 1;
  return end;
}

/** Byte strings one after the other. */
export function concatBytes(...parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    bytes.set(part, offset);
    offset += part.length;
  }
  return bytes;
}

/** Safe integers as 8 bytes each, big-endian: their byte order is their order. */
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

/** Byte by byte: a view of a few bytes costs more than they do. */
function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

function readU32(bytes: Uint8Array, at: number): number {
  if (at + 4 > bytes.length) throw new RangeError(`there are no 4 bytes at ${at} of ${bytes.length}`);
  const byte = (offset: number) => bytes[at + offset] as number;
  return ((byte(0) << 24) | (byte(1) << 16) | (byte(2) << 8) | byte(3)) >>> 0;
}

/** The integer that `u64Bytes` wrote at `offset`. */
export function readU64(bytes: Uint8Array, offset: number): number {
  return readU32(bytes, offset) * TWO_32 + readU32(bytes, offset + 4);
}

const TWO_32 = 2 ** 32;

/** Where in the log a control command stands: the mark before it is applied, with its own index and term. */
export type ControlPosition = AppliedMark;

/** What a control command came to: nothing to say, or why it no longer fits. */
export type ControlOutcome = undefined | { readonly code: ErrorCode; readonly message: string };
