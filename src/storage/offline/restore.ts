import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf, messageOf, optional, RaftctlError } from '../../base/errors.js';
import { DATA_FILE, READERS_FILE } from '../database/environment.js';
import { prepareFolder } from '../directory/folder.js';
import {
  COPY_FILE,
  IDENTITY_FILE,
  RECOVERY_FILE,
  RETIRED_FILE,
  readIdentity,
  SETTINGS_FILE,
  type StoredIdentity,
} from '../directory/identity.js';
import { DirectoryLock, LOCK_FILE } from '../directory/lock.js';
import { exists, RESTORE_FOLDER, removeAll, syncPath } from '../directory/small-files.js';
import { removeJournal } from '../journal/journal.js';
import { SNAPSHOT_FOLDER } from '../snapshots/catalog.js';
import { readOffline } from './reading.js';

/** A locked directory whose content will be replaced. It is empty or belongs to a stopped node. */
export class RestoredDirectory {
  private constructor(
    readonly path: string,
    /** Undefined if the directory is empty. */
    readonly identity: StoredIdentity | undefined,
    private readonly lock: DirectoryLock,
    /** Whether `open` created the folder. */
    private readonly isNew: boolean,
  ) {}

  /**
   * @throws RaftctlError E_REFUSED if it has foreign files or is on a network file system, E_DATA_DIR_LOCKED if a node
   * runs on it, E_USAGE if it cannot be used
   */
  static async open(path: string): Promise<RestoredDirectory> {
    // Checked first, so that no lock is left in an unrelated folder.
    await refuseForeignFiles(path);
    const isNew = !(await exists(path));
    await prepareFolder(path);
    const lock = await DirectoryLock.acquire(path);
    try {
      return new RestoredDirectory(path, await readIdentity(path), lock, isNew);
    } catch (thrown) {
      await lock.release();
      throw thrown;
    }
  }

  /** Whether the log ends at `index`. False if it cannot be read, since a restore may replace a damaged directory. */
  async endsAt(index: number): Promise<boolean> {
    return (await optional(readOffline(this.path, ({ stored }) => stored.bounds.lastIndex))) === index;
  }

  /** Creates an empty folder for the new content. */
  async createStaging(): Promise<string> {
    const folder = join(this.path, RESTORE_FOLDER);
    await removeAll(folder);
    await mkdir(folder, { mode: 0o700 });
    return folder;
  }

  /** Replaces the content by that of `folder`. After a crash the restore can be repeated. */
  async install(folder: string): Promise<void> {
    const { path } = this;
    await syncPath(folder);
    await removeAll(join(path, SNAPSHOT_FOLDER));
    // Settings such as `drained` do not apply to the restored cluster.
    await rm(join(path, SETTINGS_FILE), { force: true });
    await rm(join(path, COPY_FILE), { force: true });
    await removeJournal(path);
    await rename(join(folder, DATA_FILE), join(path, DATA_FILE));
    await rm(join(path, READERS_FILE), { force: true });
    await rename(join(folder, SNAPSHOT_FOLDER), join(path, SNAPSHOT_FOLDER));
    await rename(join(folder, IDENTITY_FILE), join(path, IDENTITY_FILE));
    await syncPath(path);
  }

  /** Removes the staging folder and releases the lock. Also removes a new directory that stayed empty. */
  async close(): Promise<void> {
    await removeAll(join(this.path, RESTORE_FOLDER));
    if (this.isNew) await this.lock.releaseNew(this.path);
    else await this.lock.release();
  }
}

/** A new ext4 disk has `lost+found`. */
const ownNames = [LOCK_FILE, IDENTITY_FILE, RECOVERY_FILE, RETIRED_FILE, RESTORE_FOLDER, 'lost+found'];

async function refuseForeignFiles(path: string): Promise<void> {
  if ((await readIdentity(path)) !== undefined) return;
  const names = await readdir(path).catch((cause: unknown): string[] => {
    if (codeOf(cause) === 'ENOENT') return [];
    throw new RaftctlError('E_USAGE', `the data directory ${path} cannot be used: ${messageOf(cause)}`, { cause });
  });
  const foreign = names.find((name) => !ownNames.some((own) => name.startsWith(own)));
  // An interrupted restore of an empty directory may have left any of its files.
  if (foreign === undefined || names.includes(RECOVERY_FILE)) return;
  // A reset leaves foreign files, and perhaps its backup.
  if (names.includes(RETIRED_FILE) && !names.includes(DATA_FILE)) return;
  throw new RaftctlError('E_REFUSED', `${path} is neither empty nor the data directory of a node: it has ${foreign}`, {
    hint: 'name an empty directory, or the one that the node was started with',
  });
}
