import { type FileHandle, open, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { SnapshotInfo } from '../../gen/raftctl/v1/cluster.js';
import type { RecordRun, SnapshotSource } from '../../node/ports.js';
import { damagedSnapshot, diskError } from '../damage.js';
import type { DiskFailure } from '../directory/disk-failure.js';
import { PARTIAL, syncPath } from '../directory/small-files.js';
import { SNAPSHOT_CHUNK_BYTES, SNAPSHOTS_KEPT } from '../limits.js';
import { readInto } from './frames.js';
import { type NewSnapshotHeader, readSummary, writeSnapshot } from './snapshot-file.js';

/** Folder of the snapshot files within the data directory. */
export const SNAPSHOT_FOLDER = 'snapshots';

/** Suffix of a complete snapshot file. */
export const COMPLETE = '.snap';
const REJECTED = '.rejected';

/** A complete file. It stays open, so that a reader can finish after the file is removed. */
interface CatalogEntry {
  readonly path: string;
  readonly handle: FileHandle;
  readonly info: SnapshotInfo;
  readers: number;
  removed: boolean;
}

/** The complete snapshot files of a node, newest first. */
export class SnapshotCatalog {
  #entries: CatalogEntry[] = [];

  private constructor(
    readonly folder: string,
    private readonly logger: Logger,
    private readonly failure: DiskFailure,
  ) {}

  /** Scans the folder. Removes partial files and renames damaged ones. */
  static async load(folder: string, clusterId: string, logger: Logger, failure: DiskFailure): Promise<SnapshotCatalog> {
    const catalog = new SnapshotCatalog(folder, logger, failure);
    for (const name of await readdir(folder)) {
      const path = join(folder, name);
      if (name.endsWith(PARTIAL)) await rm(path);
      else if (name.endsWith(COMPLETE)) await catalog.#loadFile(path, clusterId);
    }
    await catalog.prune();
    return catalog;
  }

  list(): readonly SnapshotInfo[] {
    return this.#entries.map(({ info }) => info);
  }

  /**
   * Writes a new snapshot file, and removes the oldest. The file gets its name only when it is complete and flushed.
   * @throws RaftctlError E_DISK, and errors of `runs`
   */
  async add(header: NewSnapshotHeader, runs: AsyncIterable<RecordRun>): Promise<SnapshotInfo> {
    const stem = join(this.folder, `${header.index}-${header.term}`);
    const [partial, path] = [`${stem}${PARTIAL}`, `${stem}${COMPLETE}`];
    let handle: FileHandle | undefined;
    try {
      await rm(partial, { force: true });
      handle = await open(partial, 'wx+', 0o600);
      const info = await writeSnapshot(handle, header, runs);
      await handle.sync();
      await rename(partial, path);
      await syncPath(this.folder);
      const replaced = this.#entries.find((entry) => entry.path === path);
      this.#insert(path, handle, info);
      // The list owns the handle now, even if an old file cannot be removed.
      handle = undefined;
      if (replaced !== undefined) await this.#forget(replaced);
      await this.prune();
      return info;
    } catch (thrown) {
      await handle?.close();
      await rm(partial, { force: true });
      throw diskError('the snapshot cannot be written', thrown);
    }
  }

  /** The newest snapshot, if its index is at least `index`. */
  open(index: number): SnapshotSource | undefined {
    const entry = this.#entries[0];
    if (entry === undefined || entry.info.index < index) return undefined;
    return { info: entry.info, chunks: (reader) => this.#chunks(entry, reader === 'passing') };
  }

  /** Removes all but the newest files. Their readers can finish. */
  async prune(kept = SNAPSHOTS_KEPT): Promise<void> {
    for (const entry of this.#entries.slice(kept)) {
      await rm(entry.path, { force: true });
      await this.#forget(entry);
    }
  }

  async close(): Promise<void> {
    for (const entry of this.#entries.splice(0)) await this.#forget(entry);
  }

  async #loadFile(path: string, clusterId: string): Promise<void> {
    const handle = await open(path, 'r');
    try {
      const { header, info } = await readSummary(handle);
      if (header.clusterId !== clusterId) throw new Error(`it belongs to cluster ${header.clusterId}`);
      this.#insert(path, handle, info);
    } catch (thrown) {
      await handle.close();
      await this.#putAside(path, messageOf(thrown));
    }
  }

  #insert(path: string, handle: FileHandle, info: SnapshotInfo): void {
    const entry = { path, handle, info, readers: 0, removed: false };
    this.#entries = [...this.#entries, entry].sort((a, b) => b.info.index - a.info.index || b.info.term - a.info.term);
  }

  async #putAside(path: string, reason: string): Promise<void> {
    this.logger.warn('a snapshot file is put aside', { path, reason });
    await this.failure.watch(rename(path, `${path}${REJECTED}`));
  }

  /** Removes an entry from the list. Its last reader closes the handle. */
  async #forget(entry: CatalogEntry): Promise<void> {
    this.#entries = this.#entries.filter((other) => other !== entry);
    entry.removed = true;
    if (entry.readers === 0) await entry.handle.close();
  }

  async *#chunks(entry: CatalogEntry, isPassing: boolean): AsyncGenerator<Uint8Array> {
    const { handle, info } = entry;
    if (entry.removed && entry.readers === 0) {
      throw new RaftctlError('E_NOT_FOUND', `the snapshot of index ${info.index} was removed`, { retryable: true });
    }
    entry.readers++;
    try {
      // The next chunk is read while the caller sends the current one.
      const buffers = isPassing ? [newChunk(), newChunk()] : [];
      const read = (at: number) => readChunk(entry, at, buffers[(at / SNAPSHOT_CHUNK_BYTES) % 2] ?? newChunk());
      let checksum = 0;
      let next = read(0);
      for (let at = 0; at < info.bytes;) {
        const chunk = await next.catch((thrown: unknown) => this.#reject(entry, thrown));
        at += chunk.length;
        if (at < info.bytes) next = read(at);
        if (!isPassing) {
          checksum = crc32(chunk, checksum);
          // The last chunk is held back, so that no reader gets a complete damaged file.
          if (at === info.bytes && checksum !== info.checksum) {
            await this.#reject(entry, damagedSnapshot('its checksum does not match'));
          }
        }
        yield chunk;
      }
    } finally {
      entry.readers--;
      if (entry.removed && entry.readers === 0) await handle.close();
    }
  }

  /** Puts a damaged or unreadable file aside, and throws. */
  async #reject(entry: CatalogEntry, failure: unknown): Promise<never> {
    const reason = messageOf(failure);
    if (!entry.removed) {
      await this.#forget(entry);
      await this.#putAside(entry.path, reason);
    }
    throw new RaftctlError('E_CORRUPT', `${entry.path}: ${reason}`, { retryable: true });
  }
}

function newChunk(): Buffer {
  return Buffer.allocUnsafeSlow(SNAPSHOT_CHUNK_BYTES);
}

function readChunk({ handle, info }: CatalogEntry, at: number, buffer: Buffer): Promise<Uint8Array> {
  const read = readInto(buffer.subarray(0, info.bytes - at), handle, at);
  // The reader may stop before it awaits this chunk.
  read.catch(() => undefined);
  return read;
}
