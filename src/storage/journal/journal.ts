import { constants, write } from 'node:fs';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { assert } from '../../base/assert.js';
import { type Environment, WriteBatch } from '../database/environment.js';
import type { Table, Write } from '../database/table.js';
import { syncFolder } from '../directory/small-files.js';
import { JOURNAL_GROWTH_BYTES, JOURNAL_RECORDS_UNDER_WAY_MAX } from '../limits.js';

/** The files of a journal: while the database takes over what one of them holds, the other one is written. */
export const JOURNAL_FILES = ['journal-a', 'journal-b'] as const;

interface JournalFile {
  readonly handle: FileHandle;
  /** Bytes that were written before: writing over them changes no metadata of the file, which would cost the disk a second flush. */
  allocated: number;
  /** The last time that it has grown. */
  growth: Promise<void>;
}

/**
 * Makes writes durable before they are in the database: one sequential write through to the disk, where a transaction of LMDB has two
 * flushes, two changes of threads and a dozen pages. The database follows behind, many writes at a time; once it has them, the file that held
 * them is written over. What it had not when the process ended is taken from here at the next start (`journal-replay`).
 */
export class Journal {
  /** Which file is written. */
  #current: 0 | 1 = 0;
  /** Where the next record begins in it. */
  #position = 0;
  /** Records that were begun, in both files. */
  #count = 0;
  /** Writes of records that are not known to be on the disk with all before them. */
  readonly #underWay: Promise<void>[] = [];
  /** Of the newest record. */
  #flushed: Promise<void> = Promise.resolve();
  /** They take turns: the bytes of a record stay as they are until it is written. */
  readonly #encoders: readonly JournalEncoder[];

  private constructor(
    private readonly dataDir: string,
    readonly id: number,
    private readonly files: readonly [JournalFile, JournalFile],
    environment: Environment,
  ) {
    this.#encoders = Array.from({ length: JOURNAL_RECORDS_UNDER_WAY_MAX }, () => new JournalEncoder(environment));
  }

  /** @param id that the database has for it already, flushed */
  static async open(dataDir: string, id: number, environment: Environment): Promise<Journal> {
    const { O_RDWR, O_CREAT, O_DSYNC } = constants;
    const handles: FileHandle[] = [];
    const openFile = async (name: string): Promise<JournalFile> => {
      const handle = await open(join(dataDir, name), O_RDWR | O_CREAT | O_DSYNC, 0o600);
      handles.push(handle);
      return { handle, allocated: (await handle.stat()).size, growth: Promise.resolve() };
    };
    try {
      const files = [await openFile(JOURNAL_FILES[0]), await openFile(JOURNAL_FILES[1])] as const;
      await syncFolder(dataDir);
      return new Journal(dataDir, id, files, environment);
    } catch (thrown) {
      for (const handle of handles) await handle.close();
      throw thrown;
    }
  }

  /** Bytes that were written since the last turn over. */
  get bytes(): number {
    return this.#position;
  }

  /** Whether the next record has to wait for one that is under way. */
  get isBusy(): boolean {
    return this.#underWay.length >= JOURNAL_RECORDS_UNDER_WAY_MAX;
  }

  /** Resolves when the writes are on the disk, and all before them. */
  append(writes: readonly Write[]): Promise<void> {
    assert(!this.isBusy, 'as many records as may be are under way to the disk');
    const place = this.#count++;
    const encoder = this.#encoders[place % this.#encoders.length] as JournalEncoder;
    const record = encoder.encode({ id: this.id, place, underWay: this.#underWay.length }, writes);
    const written = this.#write(this.files[this.#current], record, this.#position);
    this.#position += record.length;
    this.#underWay.push(written);
    this.#flushed = Promise.all([this.#flushed, written]).then(() => void this.#underWay.shift());
    return this.#flushed;
  }

  /**
   * From now on records go to the other file, where this one has any: the database must have all that it holds, and nothing be under way to it.
   * @returns the place of the next one
   */
  turnOver(): number {
    if (this.#position > 0) this.#current = this.#current === 0 ? 1 : 0;
    this.#position = 0;
    return this.#count;
  }

  /** Closes the files, and removes them where the database has all that they hold. */
  async close(isSettled: boolean): Promise<void> {
    // Who waits for a record hears why it failed.
    await Promise.allSettled(this.#underWay);
    for (const { handle } of this.files) await handle.close();
    if (isSettled) await removeJournal(this.dataDir);
  }

  #write(file: JournalFile, record: Buffer, position: number): Promise<void> {
    const end = position + record.length;
    if (end <= file.allocated) return writeThrough(file.handle, record, position);
    // One after the other, and each record behind its own: no zeros come over what is written.
    file.growth = file.growth.then(() => grow(file, end));
    return file.growth.then(() => writeThrough(file.handle, record, position));
  }
}

async function grow(file: JournalFile, end: number): Promise<void> {
  if (end <= file.allocated) return;
  const grown = Math.ceil(end / JOURNAL_GROWTH_BYTES) * JOURNAL_GROWTH_BYTES;
  await writeThrough(file.handle, Buffer.alloc(grown - file.allocated), file.allocated);
  file.allocated = grown;
}

/** Takes the journal of a database away that was put in the place of another, or has all that it holds. */
export async function removeJournal(dataDir: string): Promise<void> {
  for (const name of JOURNAL_FILES) await rm(join(dataDir, name), { force: true });
  await syncFolder(dataDir);
}

/** By a callback: `write` of a `FileHandle` takes half as long again, and each promise on the way keeps an acknowledgement waiting. */
function writeThrough(handle: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  const written = new Promise<void>((resolve, reject) => {
    write(handle.fd, bytes, 0, bytes.length, position, (error, count) => {
      if (error) reject(error);
      else if (count < bytes.length) reject(new Error(`only ${count} of ${bytes.length} bytes were written`));
      else resolve();
    });
  });
  // O_DSYNC does it on Linux alone: macOS leaves the bytes in the cache of the drive, and Windows has no such flag.
  return process.platform === 'linux' ? written : written.then(() => handle.datasync());
}

/** Records begin at multiples of this many bytes, so that writing one never touches a page of the disk that holds another. */
export const JOURNAL_PAGE_BYTES = 4096;

/** Which record of all that were ever written. */
export interface JournalPlace {
  /** Of the journal: random 48 bits, drawn at each start. What an earlier process has left in the files is never taken for ours. */
  readonly id: number;
  /** Counts the records of the journal, over both files: where one is missing, that is seen. */
  readonly place: number;
  /** So many records right before it were under way to the disk when it was begun, and may be missing. All others were there. */
  readonly underWay: number;
}

/**
 * A record: magic (4 bytes), checksum over the rest (4), bytes of the payload (4), id of the journal (6), records under way (1), place (5), then the
 * payload. All numbers are big-endian. The payload has the writes one after the other: table (1), bytes of the key (2), bytes of the value or 2^32 - 1 for
 * a removal (4), key, value.
 */
const MAGIC = 0x524a4e31;
const HEADER_BYTES = 24;
const WRITE_HEADER_BYTES = 7;
const REMOVED = 0xffffffff;

/** Records above this size have a buffer of their own, so that the one that stays does not. */
const KEPT_BYTES_MAX = 1024 * 1024;

/** Writes records into one buffer, which grows with them up to a limit. */
export class JournalEncoder {
  #buffer = Buffer.alloc(16 * JOURNAL_PAGE_BYTES);
  readonly #tables: readonly Table[];

  constructor(environment: Environment) {
    this.#tables = tablesOf(environment);
  }

  /** The record, with zeros up to the end of its last page. Good until the next one is encoded. */
  encode({ id, place, underWay }: JournalPlace, writes: readonly Write[]): Buffer {
    const payloadBytes = writes.reduce(
      (bytes, { key, value }) => bytes + WRITE_HEADER_BYTES + key.length + (value?.length ?? 0),
      0,
    );
    const recordBytes = HEADER_BYTES + payloadBytes;
    const record = this.#room(Math.ceil(recordBytes / JOURNAL_PAGE_BYTES) * JOURNAL_PAGE_BYTES);
    record.writeUInt32BE(MAGIC, 0);
    record.writeUInt32BE(payloadBytes, 8);
    record.writeUIntBE(id, 12, 6);
    record.writeUInt8(underWay, 18);
    record.writeUIntBE(place, 19, 5);
    let at = HEADER_BYTES;
    for (const write of writes) at = this.#put(record, at, write);
    record.fill(0, recordBytes);
    record.writeUInt32BE(crc32(record.subarray(8, recordBytes)), 4);
    return record;
  }

  #room(bytes: number): Buffer {
    if (bytes > KEPT_BYTES_MAX) return Buffer.allocUnsafe(bytes);
    if (this.#buffer.length < bytes) this.#buffer = Buffer.alloc(2 ** Math.ceil(Math.log2(bytes)));
    return this.#buffer.subarray(0, bytes);
  }

  #put(record: Buffer, start: number, { table, key, value }: Write): number {
    record[start] = this.#tables.indexOf(table);
    record.writeUInt16BE(key.length, start + 1);
    record.writeUInt32BE(value?.length ?? REMOVED, start + 3);
    const at = start + WRITE_HEADER_BYTES;
    record.set(key, at);
    if (value !== undefined) record.set(value, at + key.length);
    return at + key.length + (value?.length ?? 0);
  }
}

/** A record that was read back and is whole. */
export interface JournalRecord extends JournalPlace {
  readonly payload: Buffer;
  /** Where the next one begins. */
  readonly end: number;
}

/** The record at `start` of a journal file; undefined where there is none, or one that was not written to its end. */
export function recordAt(file: Buffer, start: number): JournalRecord | undefined {
  if (start + HEADER_BYTES > file.length || file.readUInt32BE(start) !== MAGIC) return undefined;
  const payloadEnd = start + HEADER_BYTES + file.readUInt32BE(start + 8);
  if (payloadEnd > file.length) return undefined;
  if (crc32(file.subarray(start + 8, payloadEnd)) !== file.readUInt32BE(start + 4)) return undefined;
  return {
    id: file.readUIntBE(start + 12, 6),
    underWay: file.readUInt8(start + 18),
    place: file.readUIntBE(start + 19, 5),
    payload: file.subarray(start + HEADER_BYTES, payloadEnd),
    end: Math.ceil(payloadEnd / JOURNAL_PAGE_BYTES) * JOURNAL_PAGE_BYTES,
  };
}

/** The writes of a record, for the database that it belongs to. */
export function writesOf(record: JournalRecord, environment: Environment): WriteBatch {
  const tables = tablesOf(environment);
  const batch = new WriteBatch();
  for (const { tableNumber, key, value } of readWrites(record)) {
    const table = tables[tableNumber];
    assert(table !== undefined, `a record that is whole names table ${tableNumber}, which there is not`);
    if (value === undefined) batch.remove(table, key);
    else batch.put(table, key, value);
  }
  return batch;
}

/** The writes of a record, as they stand in it. */
export function* readWrites({ payload }: Pick<JournalRecord, 'payload'>): Generator<{
  readonly tableNumber: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}> {
  for (let at = 0; at < payload.length; ) {
    const tableNumber = payload.readUInt8(at);
    const keyEnd = at + WRITE_HEADER_BYTES + payload.readUInt16BE(at + 1);
    const valueBytes = payload.readUInt32BE(at + 3);
    const key = payload.subarray(at + WRITE_HEADER_BYTES, keyEnd);
    at = valueBytes === REMOVED ? keyEnd : keyEnd + valueBytes;
    yield { tableNumber, key, value: valueBytes === REMOVED ? undefined : payload.subarray(keyEnd, at) };
  }
}

/** By their numbers in a record. */
function tablesOf({ log, meta, states }: Environment): readonly Table[] {
  return [log, meta, ...states];
}
