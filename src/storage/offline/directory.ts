import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { RaftctlError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { NodeSettings } from '../../node/ports.js';
import {
  IDENTITY_FILE,
  RETIRED_FILE,
  readIdentity,
  readSettings,
  retireId,
  type StoredIdentity,
  writeIdentity,
  writeSettings,
} from '../directory/identity.js';
import { addressOfHolder, DirectoryLock, LOCK_FILE } from '../directory/lock.js';
import { syncFolder } from '../directory/small-files.js';
import type { LmdbStore } from '../lmdb-store.js';
import { openUnderLock } from '../open-store.js';
import { dataFileSize } from '../page-check/page-check.js';
import { type OfflineReading, readOffline } from './reading.js';

/**
 * The data directory of a node that does not run, held for this process alone: what is read of it, and what is done to it, is done
 * between the same two moments. Let go of it with `close`.
 */
export class OfflineDirectory {
  #identity: StoredIdentity;

  private constructor(
    readonly path: string,
    identity: StoredIdentity,
    private readonly lock: DirectoryLock,
  ) {
    this.#identity = identity;
  }

  /**
   * @param instead what to do about the node with this id while it runs, and a flag for commands that ask it; default: stop it
   * @throws RaftctlError E_USAGE if it is not a node's data directory, E_DATA_DIR_LOCKED while a node runs on it, E_REFUSED on a network file system, E_CORRUPT, E_IDENTITY
   */
  static async open(path: string, instead?: (nodeId: number, endpoint: string) => string): Promise<OfflineDirectory> {
    // Looked at before anything is written there: a lock has no place in a folder of somebody else's.
    const { nodeId } = await requireDataDirectory(path);
    const lock = await DirectoryLock.acquire(path).catch(async (thrown: unknown) => {
      const isLocked = thrown instanceof RaftctlError && thrown.code === 'E_DATA_DIR_LOCKED';
      if (!isLocked || instead === undefined) throw thrown;
      // Exported variables may mean another cluster than the one of this node.
      const address = await addressOfHolder(path);
      throw thrown.with({ hint: instead(nodeId, address === undefined ? '' : ` -e ${address}`) });
    });
    try {
      return new OfflineDirectory(path, await requireDataDirectory(path), lock);
    } catch (thrown) {
      await lock.release();
      throw thrown;
    }
  }

  get identity(): StoredIdentity {
    return this.#identity;
  }

  /** Writes another identity; flushed when it resolves. */
  async setIdentity(identity: StoredIdentity): Promise<void> {
    await writeIdentity(this.path, identity);
    this.#identity = identity;
  }

  /** What is set for the node. @throws RaftctlError E_CORRUPT where its file makes no sense, E_DISK */
  settings(): Promise<NodeSettings> {
    return readSettings(this.path);
  }

  /** Writes other settings; flushed when it resolves. @throws RaftctlError E_DISK */
  setSettings(settings: NodeSettings): Promise<void> {
    return writeSettings(this.path, settings);
  }

  /** Whether there is a database in it. */
  async hasDatabase(): Promise<boolean> {
    return ((await dataFileSize(this.path)) ?? 0) > 0;
  }

  /**
   * Opens the database to look at it, and closes it behind `use`.
   * @throws RaftctlError E_CORRUPT for whatever is damaged
   */
  read<T>(use: (reading: OfflineReading) => T | Promise<T>): Promise<T> {
    return readOffline(this.path, use);
  }

  /**
   * Opens the store as the node itself does, and closes it behind `use`.
   * @throws RaftctlError as `openStore`
   */
  async withStore<T>(logger: Logger, use: (store: LmdbStore) => Promise<T>): Promise<T> {
    const { nodeId, stateMachine } = this.#identity;
    const store = await openUnderLock({ dataDir: this.path, nodeId, stateMachine, logger }, undefined);
    try {
      return await use(store);
    } finally {
      await store.close();
    }
  }

  close(): Promise<void> {
    return this.lock.release();
  }
}

/** @throws RaftctlError E_DATA_DIR_LOCKED while a node runs on the directory */
export async function refuseRunning(path: string): Promise<void> {
  await (await DirectoryLock.acquire(path)).release();
}

/** Refuses a folder that is anybody else’s. @throws RaftctlError E_USAGE, E_CORRUPT, E_IDENTITY */
async function requireDataDirectory(path: string): Promise<StoredIdentity> {
  const identity = await readIdentity(path);
  if (identity === undefined) throw notADirectory(path);
  return identity;
}

function notADirectory(path: string): RaftctlError {
  return new RaftctlError('E_USAGE', `${path} is no data directory of a node: it does not say whose it is`, {
    hint: 'name the folder that the node was started with: --data-dir DIR',
  });
}

/**
 * Removes everything of a node from its data directory but the note that its id must not be used again. The identity goes last, so that
 * what a crash has left can be reset again.
 */
export async function emptyDirectory(directory: OfflineDirectory): Promise<void> {
  const { path, identity } = directory;
  // A node of no cluster has promised nothing to anybody.
  if (identity.clusterId !== '') await retireId(path, identity.nodeId);
  const kept = (name: string) => name === RETIRED_FILE || name === IDENTITY_FILE || name.startsWith(LOCK_FILE);
  for (const name of await readdir(path)) {
    if (!kept(name)) await rm(join(path, name), { recursive: true, force: true });
  }
  await syncFolder(path);
  await rm(join(path, IDENTITY_FILE), { force: true });
  await syncFolder(path);
}
