import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { RaftctlError } from '../../base/errors.js';
import { silentLogger } from '../../base/logger.js';
import { DATA_FILE, READERS_FILE } from '../database/environment.js';
import {
  COPY_FILE,
  IDENTITY_FILE,
  RECOVERY_FILE,
  readIdentity,
  retireId,
  SETTINGS_FILE,
  type StoredIdentity,
  writeIdentity,
} from '../directory/identity.js';
import { addressOfHolder, DirectoryLock } from '../directory/lock.js';
import { COMPACT_FOLDER, RESTORE_FOLDER, removeAll, syncPath } from '../directory/small-files.js';
import { JOURNAL_FILES } from '../journal/journal.js';
import { settleJournal } from '../journal/replay.js';
import type { LmdbStore } from '../lmdb-store.js';
import { openUnderLock, type StoreOptions } from '../open-store.js';
import { SNAPSHOT_FOLDER } from '../snapshots/catalog.js';
import { type OfflineReading, readOffline } from './reading.js';

/** The files and folders with a node's data. A data directory may also have foreign ones, such as `lost+found`. */
export const DATA_NAMES: readonly string[] = [
  DATA_FILE,
  ...JOURNAL_FILES,
  SNAPSHOT_FOLDER,
  SETTINGS_FILE,
  RECOVERY_FILE,
  COPY_FILE,
];

/** A reset also removes these, which a backup does not need. */
const LEFTOVER_NAMES = [READERS_FILE, COMPACT_FOLDER, RESTORE_FOLDER];

/** Returns the hint for a node that is running. @param endpoint a flag that addresses the node, or empty */
export type HintIfRunning = (nodeId: number, endpoint: string) => string;

/** The data directory of a stopped node, locked until `close`. */
export class OfflineDirectory {
  private constructor(
    readonly path: string,
    public identity: StoredIdentity,
    private readonly lock: DirectoryLock,
  ) {}

  /**
   * @throws RaftctlError E_USAGE if it is not a data directory, E_DATA_DIR_LOCKED if a node runs on it, E_REFUSED on a
   * network file system, E_CORRUPT, E_IDENTITY
   */
  static async open(path: string, hint?: HintIfRunning): Promise<OfflineDirectory> {
    // Checked first, so that no lock is left in an unrelated folder.
    const { nodeId } = await requireIdentity(path);
    const lock = await DirectoryLock.acquire(path).catch(async (thrown: unknown) => {
      const isLocked = thrown instanceof RaftctlError && thrown.code === 'E_DATA_DIR_LOCKED';
      if (!isLocked || hint === undefined) throw thrown;
      // The user's environment may point to another cluster, so the hint names this node's address.
      const address = await addressOfHolder(path);
      throw thrown.with({ hint: hint(nodeId, address === undefined ? '' : ` -e ${address}`) });
    });
    try {
      return new OfflineDirectory(path, await requireIdentity(path), lock);
    } catch (thrown) {
      await lock.release();
      throw thrown;
    }
  }

  /** Opens a directory for the duration of `use`. */
  static async use<T>(path: string, use: (directory: OfflineDirectory) => Promise<T>, hint?: HintIfRunning) {
    await using directory = await OfflineDirectory.open(path, hint);
    return await use(directory);
  }

  /** Changes fields of the identity, and flushes it. */
  async updateIdentity(changes: Partial<StoredIdentity>): Promise<void> {
    // Opening the store may have upgraded the directory.
    this.identity = await writeIdentity(this.path, { ...(await requireIdentity(this.path)), ...changes });
  }

  /** Lets a node start on a copy. That is safe in a new incarnation, in which it has neither voted nor acknowledged. */
  async unmarkCopy(): Promise<void> {
    await rm(join(this.path, COPY_FILE), { force: true });
  }

  /** Opens the database read-only for the duration of `use`. @throws RaftctlError E_CORRUPT */
  read<T>(use: (reading: OfflineReading) => T | Promise<T>): Promise<T> {
    return readOffline(this.path, use);
  }

  /** Retires the node's id and removes its data. The identity goes last, so that this can be repeated after a crash. */
  async empty(): Promise<void> {
    const { path, identity } = this;
    // A node without a cluster has never voted, so its id stays usable.
    if (identity.clusterId !== '') await retireId(path, identity.nodeId);
    // The database goes first. Its absence tells a repeated reset that the backup is made.
    await removeAll(join(path, DATA_FILE));
    for (const name of await readdir(path)) {
      if (DATA_NAMES.includes(name) || LEFTOVER_NAMES.includes(name)) await removeAll(join(path, name));
    }
    await syncPath(path);
    await rm(join(path, IDENTITY_FILE), { force: true });
    await syncPath(path);
  }

  async hasDatabase(): Promise<boolean> {
    return (await readdir(this.path)).includes(DATA_FILE);
  }

  close(): Promise<void> {
    return this.lock.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Opens the store of a locked directory for the duration of `use`. @throws RaftctlError as `openStore` */
export async function withStore<T>(
  dataDir: string,
  { nodeId, stateMachine, upgrade }: Pick<StoreOptions, 'nodeId' | 'stateMachine' | 'upgrade'>,
  use: (store: LmdbStore) => Promise<T>,
): Promise<T> {
  const store = await openUnderLock({ dataDir, nodeId, stateMachine, upgrade, logger: silentLogger });
  const result = await use(store).finally(() => store.close());
  // If its last transaction fails, a store closes without an error and leaves its journal.
  await settleJournal(dataDir);
  return result;
}

/** @throws RaftctlError E_DATA_DIR_LOCKED if a node runs on the directory */
export async function refuseRunning(path: string): Promise<void> {
  await (await DirectoryLock.acquire(path)).release();
}

async function requireIdentity(path: string): Promise<StoredIdentity> {
  const identity = await readIdentity(path);
  if (identity !== undefined) return identity;
  throw new RaftctlError('E_USAGE', `${path} is not a data directory: it has no ${IDENTITY_FILE}`, {
    hint: 'name the folder that the node was started with: --data-dir DIR',
  });
}
