import { constants, write } from 'node:fs';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { assert } from '../../base/assert.js';
import { type Environment, WriteBatch } from '../database/environment.js';
import { type JournalMark, journalMark } from '../database/meta-records.js';
import type { Write } from '../database/table.js';
import { syncPath } from '../directory/small-files.js';
import { JOURNAL_GROWTH_BYTES, JOURNAL_RECORDS_IN_FLIGHT_MAX } from '../limits.js';
import { encodeRecord } from './record.js';

/** The journal writes to one file while the database takes over the records of the other. */
export const JOURNAL_FILES = ['journal-a', 'journal-b'] as const;

const BUFFER_BYTES = 1024 * 1024;

interface JournalFile {
  readonly handle: FileHandle;
  /** Size of the file. Overwriting these bytes changes no file metadata, which would cost a second flush. */
  allocated: number;
  /** Resolves when the latest growth of the file is flushed. */
  growth: Promise<void>;
}

/**
 * The write-ahead journal. It makes writes durable with one sequential write, while an LMDB transaction needs two
 * flushes and a dozen pages. A file is reused once the database has its records. After a crash, `replay.ts` writes the
 * remaining records to the database.
 */
export class Journal {
  #current: 0 | 1 = 0;
  /** Offset of the next record in the current file. */
  #position = 0;
  /** Number of records started, in both files. */
  #count = 0;
  /** A record is in flight until it and all earlier records are flushed. */
  readonly #inFlight: Promise<void>[] = [];
  /** Resolves when no record started so far is in flight. */
  #flushed: Promise<void> = Promise.resolve();
  /** Reused buffers, one for each record in flight: its bytes must not change until it is written. */
  readonly #buffers = Array.from({ length: JOURNAL_RECORDS_IN_FLIGHT_MAX }, () => Buffer.allocUnsafe(BUFFER_BYTES));

  private constructor(
    private readonly dataDir: string,
    readonly id: number,
    private readonly files: readonly [JournalFile, JournalFile],
    private readonly environment: Environment,
  ) {}

  /** Creates the files, and then records in the database that they exist. @param id from `replayJournal` */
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
      await syncPath(dataDir);
      await writeMark(environment, { id, settled: 0, hasFiles: true });
      return new Journal(dataDir, id, files, environment);
    } catch (thrown) {
      for (const handle of handles) await handle.close();
      throw thrown;
    }
  }

  /** Bytes written since the last `rotate`. */
  get bytes(): number {
    return this.#position;
  }

  /** Whether the next record must wait for one in flight. */
  get isBusy(): boolean {
    return this.#inFlight.length >= JOURNAL_RECORDS_IN_FLIGHT_MAX;
  }

  /** Resolves when these writes and all earlier ones are on the disk. */
  append(writes: readonly Write[]): Promise<void> {
    assert(!this.isBusy, 'too many journal records are in flight');
    const header = { id: this.id, sequence: this.#count++, inFlight: this.#inFlight.length };
    const buffer = this.#buffers[header.sequence % this.#buffers.length] as Buffer;
    const record = encodeRecord(header, writes, this.environment.tables, buffer);
    const written = this.#write(this.files[this.#current], record, this.#position);
    this.#position += record.length;
    this.#inFlight.push(written);
    this.#flushed = Promise.all([this.#flushed, written]).then(() => void this.#inFlight.shift());
    return this.#flushed;
  }

  /**
   * Switches to the other file, unless this one is empty. All records of the other file must be flushed and settled.
   * @returns the sequence number of the next record
   */
  rotate(): number {
    if (this.#position > 0) this.#current = this.#current === 0 ? 1 : 0;
    this.#position = 0;
    return this.#count;
  }

  /** Closes the files. Removes them if the database has all their records. */
  async close(isSettled: boolean): Promise<void> {
    await Promise.allSettled(this.#inFlight);
    for (const { handle } of this.files) await handle.close();
    if (!isSettled) return;
    // If the disk is too full for the mark, the files stay, as after a crash.
    const mark = { id: this.id, settled: this.#count, hasFiles: false };
    await writeMark(this.environment, mark).then(
      () => removeJournal(this.dataDir),
      () => {},
    );
  }

  #write(file: JournalFile, record: Buffer, position: number): Promise<void> {
    const end = position + record.length;
    if (end <= file.allocated) return writeThrough(file.handle, record, position);
    // Growths run in order, and a record waits for its own. Otherwise zeros could overwrite a record.
    file.growth = file.growth.then(() => grow(file, end));
    return file.growth.then(() => writeThrough(file.handle, record, position));
  }
}

function writeMark(environment: Environment, mark: JournalMark): Promise<void> {
  const batch = new WriteBatch();
  journalMark.write(batch, environment, mark);
  return environment.write(batch.writes);
}

async function grow(file: JournalFile, end: number): Promise<void> {
  if (end <= file.allocated) return;
  const grown = Math.ceil(end / JOURNAL_GROWTH_BYTES) * JOURNAL_GROWTH_BYTES;
  await writeThrough(file.handle, Buffer.alloc(grown - file.allocated), file.allocated);
  file.allocated = grown;
}

/** Removes the journal files of a database that has all their records, or is being replaced. */
export async function removeJournal(dataDir: string): Promise<void> {
  for (const name of JOURNAL_FILES) await rm(join(dataDir, name), { force: true });
  await syncPath(dataDir);
}

/** Writes and flushes. The callback API completes 60 to 130 µs sooner than `FileHandle.write`. */
function writeThrough(handle: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  const written = new Promise<void>((resolve, reject) => {
    write(handle.fd, bytes, 0, bytes.length, position, (error, count) => {
      if (error) reject(error);
      else if (count < bytes.length) reject(new Error(`only ${count} of ${bytes.length} bytes were written`));
      else resolve();
    });
  });
  // O_DSYNC is enough only on Linux. macOS leaves the bytes in the drive's cache, and Windows has no such flag.
  return process.platform === 'linux' ? written : written.then(() => handle.datasync());
}
