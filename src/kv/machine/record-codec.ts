/**
 * Codecs for the records that each read and write needs. The generated ones take several times as long, because they
 * make a buffer or a `DataView` for each record, and a `BigInt` for each number. The bytes are the same. The decoders
 * get only records that have passed their checksums.
 */
import { assert } from '../../base/assert.js';
import { type KvChange, type KvPosition, type KvRevisions, KvVersion } from '../../gen/raftctl/v1/store.js';
import {
  type Bytes,
  copyBytes,
  encode,
  FieldReader,
  Pieces,
  SHARED_BYTES_MIN,
  writeFieldHead,
} from '../../wire/index.js';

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

export function decodeRevisions(bytes: Uint8Array): KvRevisions {
  const reader = new RecordReader(bytes);
  const revisions: KvRevisions = { revision: 0, compacted: 0, leaseChanges: 0, swept: 0, sweepNext: undefined };
  while (reader.offset < bytes.length) {
    const field = reader.number() >> 3;
    const number = reader.number();
    if (field === 1) revisions.revision = number;
    else if (field === 2) revisions.compacted = number;
    else if (field === 3) revisions.leaseChanges = number;
    else if (field === 4) revisions.swept = number;
    else if (field === 5) revisions.sweepNext = reader.position(reader.offset + number);
  }
  return revisions;
}

/** Encodes a `KvChange`, and gives its `KvVersion` as a view of it. A large value is not copied. */
export function encodeChange({ key, value, at, prev }: Change): { change: Bytes; version: Uint8Array } {
  const isShared = value.length >= SHARED_BYTES_MIN;
  const start = writer.begin(key.length + (isShared ? 0 : value.length));
  writer.number(1, key.length, LENGTH).raw(key);
  const versionStart = writer.fork(2);
  writer.version(at).join(versionStart);
  const version = writer.since(versionStart);
  if (prev !== undefined) writer.nestedPosition(3, prev);
  writer.number(4, value.length, LENGTH);
  const change = isShared ? new Pieces([writer.since(start), value]) : writer.raw(value).since(start);
  return { change, version };
}

export function encodeVersion(at: KvVersion): Uint8Array {
  const start = writer.begin(0);
  return writer.version(at).since(start);
}

export function encodePosition(at: KvPosition): Uint8Array {
  const start = writer.begin(0);
  return writer.position(at).since(start);
}

export function encodeRevisions({ revision, compacted, leaseChanges, swept, sweepNext }: KvRevisions): Uint8Array {
  const start = writer.begin(0);
  writer.number(1, revision).number(2, compacted).number(3, leaseChanges).number(4, swept);
  if (sweepNext !== undefined) writer.nestedPosition(5, sweepNext);
  return writer.since(start);
}

const NOTHING = new Uint8Array();
/** The wire type of a field with a length. */
const LENGTH = 2;
/** A record without its key and value is shorter than this. So the length of a nested message takes one byte. */
const NUMBERS_BYTES_MAX = 128;
const BLOCK_BYTES = 64 * 1024;

/**
 * Writes records one after the other into shared blocks. They all wait for the same database transaction, so a block is
 * freed soon. In Node's buffer pool, each of them could keep a block of garbage alive.
 */
class RecordWriter {
  #block = Buffer.alloc(0);
  #offset = 0;

  /** Makes room for a record with this many bytes of key and value, and returns its start. */
  begin(bytes: number): number {
    if (this.#offset + bytes + NUMBERS_BYTES_MAX > this.#block.length) {
      this.#block = Buffer.allocUnsafeSlow(Math.max(BLOCK_BYTES, bytes + NUMBERS_BYTES_MAX));
      this.#offset = 0;
    }
    return this.#offset;
  }

  /** Writes a number or a length. A field that is 0 or empty is left out. */
  number(field: number, number: number, wireType = 0): this {
    if (number !== 0) this.#offset = writeFieldHead(this.#block, this.#offset, (field << 3) | wireType, number);
    return this;
  }

  raw(bytes: Uint8Array): this {
    if (bytes.length > 0) this.#offset = copyBytes(bytes, this.#block, this.#offset);
    return this;
  }

  position({ revision, sub }: KvPosition): this {
    return this.number(1, revision).number(2, sub);
  }

  version(at: KvVersion): this {
    // The id of a lease may need all 64 bits, so the generated code encodes it.
    const lease = at.lease === '0' ? NOTHING : encode(KvVersion, KvVersion.create({ lease: at.lease }));
    this.position(at).number(3, at.createRevision).number(4, at.version);
    return this.raw(lease).number(6, at.index).number(7, at.valueBytes);
  }

  nestedPosition(field: number, position: KvPosition): void {
    const start = this.fork(field);
    this.position(position).join(start);
  }

  /** Begins a nested message, and returns its start for `join`. */
  fork(field: number): number {
    this.#offset = writeFieldHead(this.#block, this.#offset, (field << 3) | LENGTH, 0);
    return this.#offset;
  }

  join(start: number): void {
    this.#block[start - 1] = this.#offset - start;
  }

  since(start: number): Uint8Array {
    return new Uint8Array(this.#block.buffer, start, this.#offset - start);
  }
}

const writer = new RecordWriter();

class RecordReader extends FieldReader {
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
      else if (field === 5) at.lease = String(this.int64From(start));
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
}
