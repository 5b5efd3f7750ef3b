import type { FileHandle } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { assert } from '../../base/assert.js';
import { DATA_FORMAT } from '../../base/peer-facts.js';
import type { SnapshotInfo } from '../../gen/raftctl/v1/cluster.js';
import { SnapshotFileHeader, SnapshotFileTrailer, type SnapshotRecord } from '../../gen/raftctl/v1/storage.js';
import type { RecordRun } from '../../node/ports.js';
import { damagedSnapshot, requireReadableFormat } from '../damage.js';
import { type CarriedRecord, compareKeys } from '../database/sealed-record.js';
import { SNAPSHOT_CHUNK_BYTES, STATE_KEY_BYTES_MAX } from '../limits.js';
import { located } from '../scan/located.js';
import { runsOf } from '../scan/runs.js';
import { chunkLayout, chunkRecords, decodeFrame, encodeFrame, FrameSplitter, lastFrame, readInto } from './frames.js';

// A snapshot file is a header frame, chunk frames with records in key order, and a trailer frame.

/** A trailer has only two counts and a checksum. */
const TRAILER_FRAME_BYTES_MAX = 64;

/** The header of a file to write. The writer adds the version. */
export type NewSnapshotHeader = Omit<SnapshotFileHeader, 'formatVersion'>;

/** The header of a snapshot file, with its size and checksum. */
export interface SnapshotSummary {
  readonly header: SnapshotFileHeader;
  readonly info: SnapshotInfo;
}

/** Makes the bytes of a snapshot file. */
export class SnapshotEncoder {
  readonly #totals = new Totals();

  constructor(private readonly header: NewSnapshotHeader) {}

  /** Its size and checksum are those of the frames so far. */
  get info(): SnapshotInfo {
    return infoOf(this.header, this.#totals.bytes, this.#totals.checksum);
  }

  /** @param runs in `chunkLayout` */
  async *frames(runs: AsyncIterable<RecordRun>): AsyncGenerator<Uint8Array> {
    const totals = this.#totals;
    const counted = (frame: Uint8Array) => {
      totals.addFrame(frame);
      return frame;
    };
    yield counted(encodeFrame(SnapshotFileHeader.encode({ ...this.header, formatVersion: DATA_FORMAT }).finish()));
    for await (const { bytes, records } of runs) {
      totals.chunks++;
      totals.records += records;
      yield counted(bytes);
    }
    yield counted(encodeFrame(SnapshotFileTrailer.encode(totals).finish()));
  }
}

/** Writes a snapshot file. The caller flushes it. `appendFile` must not keep the bytes after it resolves. */
export async function writeSnapshot(
  file: { appendFile(bytes: Uint8Array): Promise<void> },
  header: NewSnapshotHeader,
  runs: AsyncIterable<RecordRun>,
): Promise<SnapshotInfo> {
  const encoder = new SnapshotEncoder(header);
  for await (const frame of encoder.frames(runs)) await file.appendFile(frame);
  return encoder.info;
}

/** The runs for `writeSnapshot`, of records that are in key order. */
export async function* chunkRuns(
  chunks: Iterable<readonly CarriedRecord[]> | AsyncIterable<readonly CarriedRecord[]>,
): AsyncGenerator<RecordRun> {
  const buffer = Buffer.allocUnsafeSlow(SNAPSHOT_CHUNK_BYTES);
  for await (const records of chunks) yield* runsOf(records.map(located), chunkLayout, buffer);
}

/** Decodes and verifies a snapshot file that arrives in pieces. Its methods throw RaftctlError E_CORRUPT. */
export class SnapshotDecoder {
  readonly #frames = new FrameSplitter();
  readonly #totals = new Totals();
  #header: SnapshotFileHeader | undefined;
  #lastKey: Uint8Array = new Uint8Array();

  /** @param onHeader may throw to refuse the file */
  constructor(private readonly onHeader?: (header: SnapshotFileHeader) => void) {}

  /** Available before the first chunk is. */
  get header(): SnapshotFileHeader {
    assert(this.#header !== undefined, 'the header has not arrived yet');
    return this.#header;
  }

  /** Complete only after `end`. */
  get summary(): SnapshotSummary {
    return { header: this.header, info: infoOf(this.header, this.#totals.bytes, this.#totals.checksum) };
  }

  /** Takes the next bytes and returns the chunks that they complete. Only `end` proves that no chunk is missing. */
  push(bytes: Uint8Array): SnapshotRecord[][] {
    const chunks: SnapshotRecord[][] = [];
    for (const frame of this.#frames.push(bytes)) {
      this.#totals.addFrame(frame);
      if (this.#header === undefined) {
        this.#header = decodeHeader(frame);
        this.onHeader?.(this.#header);
      } else {
        chunks.push(this.#decodeChunk(frame));
      }
    }
    return chunks;
  }

  /** Verifies the trailer after the last bytes. */
  end(): SnapshotSummary {
    const frame = this.#frames.end();
    if (this.#header === undefined) throw damagedSnapshot('it is cut short');
    const totals = this.#totals;
    const { checksum, chunks, records } = decodeFrame(SnapshotFileTrailer, frame);
    if (checksum !== totals.checksum || chunks !== totals.chunks || records !== totals.records) {
      throw damagedSnapshot('its trailer does not match its content');
    }
    totals.addFrame(frame);
    return this.summary;
  }

  #decodeChunk(frame: Buffer): SnapshotRecord[] {
    const records = decodeFrame(chunkRecords, frame);
    for (const { key } of records) {
      const isInOrder = compareKeys(this.#lastKey, key) < 0;
      if (!isInOrder || key.length > STATE_KEY_BYTES_MAX) throw damagedSnapshot('its records are out of order');
      this.#lastKey = key;
    }
    this.#totals.chunks++;
    this.#totals.records += records.length;
    return records;
  }
}

/** Reads only the header and the trailer of a file. @throws RaftctlError E_CORRUPT */
export async function readSummary(handle: FileHandle): Promise<SnapshotSummary> {
  const { size } = await handle.stat();
  const frames = new FrameSplitter();
  let first: Buffer | undefined;
  for (let at = 0; first === undefined && at < size; at += SNAPSHOT_CHUNK_BYTES) {
    [first] = frames.push(await readInto(Buffer.alloc(Math.min(SNAPSHOT_CHUNK_BYTES, size - at)), handle, at));
  }
  first ??= frames.end();
  const header = decodeHeader(first);
  const tailBytes = Math.min(TRAILER_FRAME_BYTES_MAX, size - first.length);
  const last = lastFrame(await readInto(Buffer.alloc(tailBytes), handle, size - tailBytes));
  if (last === undefined) throw damagedSnapshot('it has no trailer');
  return { header, info: infoOf(header, size, crc32(last, decodeFrame(SnapshotFileTrailer, last).checksum)) };
}

/** Running totals of a file. The trailer records them. */
class Totals {
  bytes = 0;
  checksum = 0;
  chunks = 0;
  records = 0;

  addFrame(frame: Uint8Array): void {
    this.bytes += frame.length;
    this.checksum = crc32(frame, this.checksum);
  }
}

function infoOf(header: NewSnapshotHeader, bytes: number, checksum: number): SnapshotInfo {
  const { index, term, createdMs, confState } = header;
  return { index, term, bytes, createdMs, confState, checksum };
}

function decodeHeader(frame: Buffer): SnapshotFileHeader {
  const header = decodeFrame(SnapshotFileHeader, frame);
  requireReadableFormat('E_CORRUPT', 'the snapshot file', header.formatVersion);
  return header;
}
