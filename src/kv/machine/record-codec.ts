/**
 * Decoders for the two records that a range reads for each key. The generated ones take ten times as long, because
 * they make a `DataView` for each record and a `BigInt` for each number. The records have passed their checksums.
 */
import { assert } from '../../base/assert.js';
import type { KvChange, KvPosition, KvVersion } from '../../gen/raftctl/v1/store.js';

/** A stored change. */
export type Change = KvChange & { readonly at: KvVersion };

export function decodeVersion(bytes: Uint8Array): KvVersion {
  return new RecordReader(bytes).version(bytes.length);
}

/** Key and value are views of the bytes. `oldJson` is left out. */
export function decodeChange(bytes: Uint8Array): Change {
  const reader = new RecordReader(bytes);
  let key: Uint8Array = NOTHING;
  let value: Uint8Array = NOTHING;
  let at: KvVersion | undefined;
  let prev: KvPosition | undefined;
  while (reader.offset < bytes.length) {
    // Each field of a `KvChange` has a length.
    const field = reader.number() >> 3;
    const end = reader.number() + reader.offset;
    assert(end <= bytes.length, 'a field ends within its record');
    if (field === 1) key = bytes.subarray(reader.offset, end);
    else if (field === 2) at = reader.version(end);
    else if (field === 3) prev = reader.position(end);
    else if (field === 4) value = bytes.subarray(reader.offset, end);
    reader.offset = end;
  }
  assert(at !== undefined, 'a change has a version');
  return { key, value, at, prev };
}

const NOTHING = new Uint8Array();

class RecordReader {
  offset = 0;

  constructor(private readonly bytes: Uint8Array) {}

  /** Each field of a `KvVersion` is a varint. */
  version(end: number): KvVersion {
    const at = { revision: 0, sub: 0, createRevision: 0, version: 0, lease: '0', index: 0, valueBytes: 0 };
    while (this.offset < end) {
      const field = this.number() >> 3;
      const start = this.offset;
      const number = this.number();
      if (field === 1) at.revision = number;
      else if (field === 2) at.sub = number;
      else if (field === 3) at.createRevision = number;
      else if (field === 4) at.version = number;
      else if (field === 5) at.lease = this.#int64From(start);
      else if (field === 6) at.index = number;
      else if (field === 7) at.valueBytes = number;
    }
    return at;
  }

  /** A `KvPosition` has the first two fields of a `KvVersion`. */
  position(end: number): KvPosition {
    const { revision, sub } = this.version(end);
    return { revision, sub };
  }

  /** Reads a varint. It is exact for a safe integer. */
  number(): number {
    let number = 0;
    for (let scale = 1; ; scale *= 0x80) {
      const byte = this.bytes[this.offset++] ?? 0;
      number += (byte & 0x7f) * scale;
      if (byte < 0x80) return number;
    }
  }

  /** The varint that was just read, as a signed 64-bit integer in decimal. */
  #int64From(start: number): string {
    const groups = this.bytes.subarray(start, this.offset);
    return String(
      BigInt.asIntN(
        64,
        groups.reduceRight((bits, byte) => (bits << 7n) | BigInt(byte & 0x7f), 0n),
      ),
    );
  }
}
