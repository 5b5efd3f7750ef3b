import { closeSync, constants, fsyncSync, ftruncateSync, openSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import {
  type ConfState,
  type Entry,
  type HardState,
  MemStorage,
  NO_LIMIT,
  RaftError,
  type Snapshot,
  type StorageWrite,
} from '../../raft/index.js';
import { diskError, storeClosed } from '../../storage/damage.js';
import { prepareFolder } from '../../storage/directory/folder.js';
import { DirectoryLock } from '../../storage/directory/lock.js';
import { PARTIAL, readIfExists } from '../../storage/directory/small-files.js';
import { decodeRecords, encodeRecord } from './records.js';

const FILE_NAME = 'raft.wal';

/** The largest file that Node reads at once. */
const FILE_BYTES_MAX = 2 ** 31 - 1;

/**
 * A `MemStorage` that survives crashes and power cuts. Each call that changes it is one write, and blocks until that is
 * flushed. Snapshots and compactions rewrite the file. Log and snapshot must fit in memory, and in 2 GiB.
 *
 * A failed write throws an error with the code `E_DISK`, and so does every later one. Close and open the storage then.
 */
export class FileStorage extends MemStorage {
  protected override isOriginal = true;
  readonly #path: string;
  #lock: DirectoryLock | undefined;
  #fileBytes = 0;
  /** True while the file is loaded, and during a write that consists of several calls. */
  #memoryOnly = true;
  #failure: Error | undefined;

  private constructor(path: string, lock: DirectoryLock) {
    super();
    if (lock === undefined) throw useOpen();
    this.#path = path;
    this.#lock = lock;
  }

  /** Always throws, because the result would not be durable. Pass the members to `open`. */
  static override withConfState(): never {
    throw useOpen();
  }

  /**
   * Opens or creates a directory, and locks it. Drops a last write that a crash has torn.
   * @param founders the first members of a new group; ignored after the first start. A node that joins omits them.
   * @throws an error with the code E_DATA_DIR_LOCKED, E_CORRUPT, E_DISK, E_USAGE or E_REFUSED
   */
  static async open(directory: string, founders: Partial<ConfState> = {}): Promise<FileStorage> {
    const path = resolve(directory, FILE_NAME);
    await prepareFolder(directory);
    const lock = await DirectoryLock.acquire(directory, undefined, FILE_NAME);
    try {
      const storage = new FileStorage(path, lock);
      const file = await readIfExists(path);
      if (file === undefined) {
        storage.setConfState(MemStorage.firstConfState(founders));
        storage.#rewrite();
      } else {
        storage.#load(file);
      }
      storage.#memoryOnly = false;
      return storage;
    } catch (thrown) {
      await lock.release();
      throw diskError(`${path} cannot be opened`, thrown);
    }
  }

  /** Stores the snapshot, entries and hard state of a Ready in one write. */
  override write(ready: StorageWrite): void {
    if (ready.snapshot === undefined && ready.entries.length === 0 && ready.hs === undefined) return;
    this.#durably(ready.snapshot === undefined ? ready.entries : 'all', () => super.write(ready));
  }

  override append(entries: readonly Entry[]): void {
    if (entries.length > 0) this.#durably(entries, () => super.append(entries));
  }

  override setHardState(hardState: HardState): void {
    this.#durably([], () => super.setHardState(hardState));
  }

  override setConfState(confState: ConfState): void {
    this.#durably([], () => super.setConfState(confState));
  }

  override applySnapshot(snapshot: Snapshot): void {
    this.#durably('all', () => super.applySnapshot(snapshot));
  }

  override createSnapshot(index: number, confState: ConfState, data: Uint8Array): Snapshot {
    return this.#durably('all', () => super.createSnapshot(index, confState, data));
  }

  override compact(index: number): void {
    this.#durably('all', () => super.compact(index));
  }

  /** Releases the directory. All writes are durable without this call. */
  async close(): Promise<void> {
    const lock = this.#lock;
    this.#lock = undefined;
    try {
      // With one more record, damage to the last write cannot be mistaken for a torn write.
      if (this.#failure === undefined) this.setHardState(this.hardState);
    } finally {
      this.#failure = storeClosed();
      await lock?.release();
    }
  }

  #load(file: Buffer): void {
    const { records, end } = decodeRecords(file, this.#path);
    for (const { start, entries, hardState, confState } of records) {
      if (start !== undefined) this.resetLog(start.index, start.term, start.snapshot);
      this.write({ entries, hs: hardState });
      this.setConfState(confState);
    }
    // A killed process may have written or renamed the file without flushing it.
    flushAfter(this.#path, 'r+', (fd) => ftruncateSync(fd, end));
    flushAfter(dirname(this.#path), 'r');
    this.#fileBytes = end;
  }

  /** Changes the memory first, so that a refused change never reaches the file. */
  #durably<T>(written: readonly Entry[] | 'all', change: () => T): T {
    if (this.#memoryOnly) return change();
    if (this.#failure !== undefined) throw this.#failure;
    let result: T;
    this.#memoryOnly = true;
    try {
      result = change();
    } finally {
      this.#memoryOnly = false;
    }
    try {
      if (written === 'all') this.#rewrite();
      else this.#appendRecord(written);
    } catch (thrown) {
      this.#failure = diskError(`${this.#path} cannot be written`, thrown, { changed: 'unknown' });
      throw this.#failure;
    }
    return result;
  }

  #appendRecord(entries: readonly Entry[]): void {
    const record = encodeRecord({ hardState: this.hardState, confState: this.confState, entries }, this.#fileBytes);
    this.#setFileBytes(this.#fileBytes + record.length);
    // Without O_CREAT, so that a removed file is an error.
    flushAfter(this.#path, constants.O_WRONLY | constants.O_APPEND, (fd) => writeFileSync(fd, record));
  }

  #rewrite(): void {
    const { hardState, confState, snapshot } = this.initialState();
    const index = this.firstIndex() - 1;
    const entries = this.entries(index + 1, this.lastIndex() + 1, NO_LIMIT, { kind: 'empty', canAsync: false });
    const record = encodeRecord(
      { hardState, confState, entries, start: { index, term: this.term(index), snapshot } },
      0,
    );
    this.#setFileBytes(record.length);
    flushAfter(this.#path + PARTIAL, 'w', (fd) => writeFileSync(fd, record));
    renameSync(this.#path + PARTIAL, this.#path);
    flushAfter(dirname(this.#path), 'r');
  }

  #setFileBytes(bytes: number): void {
    if (bytes > FILE_BYTES_MAX) throw new Error('log and snapshot exceed 2 GiB; compact the log more often');
    this.#fileBytes = bytes;
  }
}

function useOpen(): RaftError {
  return new RaftError('invalid-argument', 'use await FileStorage.open(directory, { voters })');
}

/** Opens a file or folder, changes it, and flushes it. */
function flushAfter(path: string, flags: string | number, change?: (fd: number) => void): void {
  const fd = openSync(path, flags, 0o600);
  try {
    change?.(fd);
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}
