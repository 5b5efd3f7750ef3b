import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { codeOf } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { damagedData, diskError, storeClosed } from '../damage.js';
import { DATA_FILE, type Environment } from '../database/environment.js';
import type { DiskFailure } from '../directory/disk-failure.js';
import { withFile } from '../directory/small-files.js';
import { LeafPages } from './leaf-pages.js';
import { DamagedPagesError, readPageFile } from './page-layout.js';
import { PageTrees } from './page-trees.js';

/** Whether the database file exists and is not empty. @throws RaftctlError E_DISK */
export async function hasDatabase(dataDir: string): Promise<boolean> {
  try {
    return (await withFile(join(dataDir, DATA_FILE), 'r', (handle) => handle.stat())).size > 0;
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return false;
    throw fileError(dataDir, thrown);
  }
}

/**
 * Checks the whole database file before it is opened. LMDB trusts the file: a truncated one kills the process with a
 * signal, and an old meta page silently brings back an old state.
 * @param depth `pages` skips the checksums of the records
 * @throws RaftctlError E_CORRUPT, E_DISK
 */
export async function checkDataFile(dataDir: string, depth: 'pages' | 'records' = 'records'): Promise<void> {
  try {
    await withFile(join(dataDir, DATA_FILE), 'r', async (handle) => {
      await new LeafPages(new PageTrees(await readPageFile(handle)), depth).checkAll();
    });
  } catch (thrown) {
    throw fileError(dataDir, thrown);
  }
}

/**
 * The same check without a slow start. `open` checks everything but the leaves, about 1 % of the file. The leaves are
 * checked in the background. Until that is done, each leaf is checked before LMDB reads or changes it.
 */
export class DatabaseCheck {
  #unguard = () => {};
  #done: Promise<void> | undefined;
  #damage: Error | undefined;
  #closed = false;

  private constructor(
    private readonly dataDir: string,
    private readonly handle: FileHandle,
    /** Dropped at the end, because it takes much memory. */
    private leaves: LeafPages | undefined,
    private readonly failure: DiskFailure,
  ) {}

  /** Call this before LMDB opens the file. @throws RaftctlError E_CORRUPT, E_DISK */
  static async open(dataDir: string, failure: DiskFailure): Promise<DatabaseCheck> {
    const handle = await open(join(dataDir, DATA_FILE), 'r');
    try {
      const leaves = new LeafPages(new PageTrees(await readPageFile(handle)), 'records');
      return new DatabaseCheck(dataDir, handle, leaves, failure);
    } catch (thrown) {
      await handle.close();
      throw fileError(dataDir, thrown);
    }
  }

  /** Call this before the first read or write. */
  guard(environment: Environment): void {
    // The hold keeps the pages as they were at the start. It must not expire: reused pages would look damaged.
    const held = environment.hold(Number.POSITIVE_INFINITY);
    for (const table of environment.tables) table.guard = (key) => this.#checkAround(table.name, key);
    this.#unguard = () => {
      held.release();
      // After damage the guards stay, and refuse every access.
      if (this.#damage === undefined) for (const table of environment.tables) table.guard = undefined;
    };
  }

  /** Starts the background check. */
  begin(logger: Logger): void {
    this.#done = this.#checkAll(logger).then(() => this.#end());
  }

  /** Stops the check, finished or not. */
  close(): Promise<void> {
    this.#closed = true;
    return this.#done ?? this.#end();
  }

  #checkAround(table: string, key: Uint8Array | undefined): void {
    if (this.#damage !== undefined) throw this.#damage;
    try {
      this.leaves?.checkAround(table, key);
    } catch (thrown) {
      throw this.#report(thrown);
    }
  }

  async #checkAll(logger: Logger): Promise<void> {
    const stopped = storeClosed();
    try {
      await this.leaves?.checkAll(async (elapsedMs) => {
        // Requests get half of the time. A slower check would let the file grow for longer.
        await pause(elapsedMs);
        if (this.#closed || this.#damage !== undefined) throw stopped;
      });
      logger.info('the database is verified', { pages: this.leaves?.count });
    } catch (thrown) {
      if (thrown !== stopped) logger.error('the database is damaged', { reason: this.#report(thrown).message });
    }
  }

  #report(thrown: unknown): Error {
    this.#damage ??= fileError(this.dataDir, thrown);
    this.failure.report(this.#damage);
    return this.#damage;
  }

  #end(): Promise<void> {
    this.#unguard();
    this.leaves = undefined;
    return this.handle.close();
  }
}

function fileError(dataDir: string, thrown: unknown): Error {
  const path = join(dataDir, DATA_FILE);
  if (thrown instanceof DamagedPagesError) return damagedData(`${path} is damaged: ${thrown.message}`);
  return diskError(`${path} cannot be read`, thrown);
}
