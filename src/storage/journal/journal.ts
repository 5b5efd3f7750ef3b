import { constants, write } from 'node:fs';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { assert } from '../../base/assert.js';
import type { Environment } from '../database/environment.js';
import type { Write } from '../database/table.js';
import { syncFolder } from '../directory/small-files.js';
import { JournalEncoder } from '../journal-record.js';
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
