import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { assert } from '../base/assert.js';
import { messageOf, RaftctlError } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import { FIRST_INCARNATION } from '../base/peer-facts.js';
import { diskError, lostDatabase } from './damage.js';
import { DATA_FILE, type Environment, openEnvironment } from './database/environment.js';
import { bootRecord, readStoredState, type StoredState } from './database/meta-records.js';
import { DiskFailure } from './directory/disk-failure.js';
import { DiskSpace, type FreeBytes } from './directory/disk-space.js';
import { type FileSystemType, warnOfFileSystem } from './directory/file-system.js';
import { prepareFolder } from './directory/folder.js';
import {
  IDENTITY_FILE,
  newInstance,
  readIdentity,
  readSettings,
  refuseByNotes,
  type StoredIdentity,
  writeIdentity,
} from './directory/identity.js';
import { DirectoryLock } from './directory/lock.js';
import { COMPACT_FOLDER, RESTORE_FOLDER, removeAll, syncPath } from './directory/small-files.js';
import { CommitQueue, type Later } from './journal/commit-queue.js';
import { Journal } from './journal/journal.js';
import { replayJournal } from './journal/replay.js';
import { Sweeper } from './journal/sweeper.js';
import { LmdbStore } from './lmdb-store.js';
import { openLog } from './log/entry-log.js';
import { checkDataFile, DatabaseCheck, hasDatabase } from './page-check/page-check.js';
import { SNAPSHOT_FOLDER, SnapshotCatalog } from './snapshots/catalog.js';

/** Options of `openStore`. */
export interface StoreOptions {
  readonly dataDir: string;
  /** The node that owns the directory. */
  readonly nodeId: number;
  /** Name of the state machine. */
  readonly stateMachine: string;
  readonly logger: Logger;
  /** Milliseconds since 1970-01-01 UTC, for timestamps only. Default: `Date.now`. */
  readonly clock?: () => number;
  /** Default: asks the operating system. */
  readonly freeBytes?: FreeBytes;
  /** Default: a timer that does not keep the process alive. */
  readonly later?: Later;
  /** Default: asks the operating system. */
  readonly fileSystem?: FileSystemType;
  /** Needed if the directory may have an older format. */
  readonly upgrade?: Upgrade | undefined;
}

/** Brings an open database to the current format, and returns the identity that it then has. */
export type Upgrade = (
  options: StoreOptions,
  environment: Environment,
  found: StoredIdentity,
) => Promise<StoredIdentity>;

/**
 * Opens or creates a node's data directory, and checks it. Flushes one real write, so that a broken disk is found
 * before the node votes.
 * @throws RaftctlError E_USAGE (unusable folder), E_REFUSED (unsafe file system), E_DATA_DIR_LOCKED, E_IDENTITY,
 * E_WRONG_STATE_MACHINE, E_CORRUPT, E_DISK
 */
export async function openStore(options: StoreOptions): Promise<LmdbStore> {
  const { dataDir } = options;
  await prepareFolder(dataDir);
  const lock = await DirectoryLock.acquire(dataDir, options.fileSystem);
  try {
    await warnOfFileSystem(dataDir, options.logger, options.fileSystem);
    await refuseByNotes(dataDir, options.nodeId);
    // A killed command may have left a whole database there. If it cannot be removed, it only takes space.
    for (const name of [COMPACT_FOLDER, RESTORE_FOLDER]) await removeAll(join(dataDir, name)).catch(() => undefined);
    return await openUnderLock(options, lock);
  } catch (thrown) {
    await lock.release();
    throw thrown;
  }
}

/** Like `openStore`, if the directory is already locked. The store releases `lock`, if given, when it closes. */
export async function openUnderLock(options: StoreOptions, lock?: DirectoryLock): Promise<LmdbStore> {
  const { dataDir, nodeId, logger, clock = Date.now } = options;
  const snapshotFolder = join(dataDir, SNAPSHOT_FOLDER);
  const failure = new DiskFailure();
  let environment: Environment | undefined;
  let check: DatabaseCheck | undefined;
  try {
    await prepareFolder(snapshotFolder);
    const found = await establishIdentity(options);
    if (found.clusterId === '') await removeIncompleteDatabase(options);
    // The background check keeps LMDB from reusing pages, so an upgrade would multiply the size of the file.
    else if (needsUpgrade(found)) await checkDataFile(dataDir);
    else check = await DatabaseCheck.open(dataDir, failure);
    environment = openEnvironment(dataDir);
    check?.guard(environment);
    await syncPath(dataDir);
    checkOwner(dataDir, found, environment);

    const journalId = await replayJournal(dataDir, environment, { nodeId, startedMs: clock() });
    const current = (await options.upgrade?.(options, environment, found)) ?? found;
    assert(!needsUpgrade(current), 'an old directory needs an upgrade');
    const stored = readStoredState(environment);
    const identity = await completeIdentity(dataDir, current, stored);
    const log = openLog(environment, stored);
    logger.info('the log is verified', { first: log.firstIndex, last: log.lastIndex, verified: log.verifyTail() });

    const settings = await readSettings(dataDir);
    const space = new DiskSpace(dataDir, logger, options.freeBytes);
    await space.refresh();
    const catalog = await SnapshotCatalog.load(snapshotFolder, identity.clusterId, logger, failure);
    const journal = await Journal.open(dataDir, journalId, environment);
    const commits = new CommitQueue(environment, journal, logger, options.later, failure);
    const sweeper = new Sweeper(commits, logger);
    const parts = { dataDir, lock, environment, check, failure, log, commits, sweeper, catalog, space, logger, clock };
    check?.begin(logger);
    return new LmdbStore(parts, stored, identity, settings);
  } catch (thrown) {
    await check?.close();
    await environment?.close();
    throw diskError(`${dataDir} cannot be opened`, thrown);
  }
}

/**
 * Reads or creates the identity. It is written before the database, so a database without one has an unknown owner. A
 * member of a cluster without a database has lost its data.
 */
async function establishIdentity(options: StoreOptions): Promise<StoredIdentity> {
  const { dataDir, nodeId, stateMachine, clock = Date.now } = options;
  const found = await readIdentity(dataDir);
  const hasData = await hasDatabase(dataDir);
  if (found === undefined) {
    if (hasData) throw new RaftctlError('E_IDENTITY', `${dataDir} has a database, but no ${IDENTITY_FILE}`);
    const createdAt = new Date(clock()).toISOString();
    const fresh = { nodeId, clusterId: '', incarnation: FIRST_INCARNATION, stateMachine, createdAt };
    return writeIdentity(dataDir, { ...fresh, instance: newInstance() });
  }
  if (found.nodeId !== nodeId) {
    throw new RaftctlError('E_IDENTITY', `${dataDir} belongs to node ${found.nodeId}, this is node ${nodeId}`);
  }
  if (found.stateMachine !== stateMachine) {
    throw new RaftctlError('E_WRONG_STATE_MACHINE', `${dataDir} holds a ${found.stateMachine}, not a ${stateMachine}`);
  }
  if (!hasData && found.clusterId !== '') throw lostDatabase(nodeId, `${join(dataDir, DATA_FILE)} is missing or empty`);
  return found.instance === '' ? writeIdentity(dataDir, { ...found, instance: newInstance() }) : found;
}

function needsUpgrade({ formatVersion, upgradingFrom }: StoredIdentity): boolean {
  return (formatVersion ?? upgradingFrom) !== undefined;
}

/** A power cut during the first start can leave half a database. A node without a cluster can safely start over. */
async function removeIncompleteDatabase({ dataDir, logger }: StoreOptions): Promise<void> {
  if (!(await hasDatabase(dataDir))) return;
  try {
    await checkDataFile(dataDir);
  } catch (thrown) {
    logger.warn('the database was never completed and is created again', { reason: messageOf(thrown) });
    await rm(join(dataDir, DATA_FILE));
    await syncPath(dataDir);
  }
}

/** The database names its owner too, because it may have been copied next to another node's identity. */
function checkOwner(dataDir: string, { nodeId, clusterId }: StoredIdentity, environment: Environment): void {
  const path = join(dataDir, DATA_FILE);
  const owner = bootRecord.read(environment)?.nodeId;
  if (owner === undefined && clusterId !== '') throw lostDatabase(nodeId, `${path} holds no data`);
  if (owner === undefined || owner === nodeId) return;
  throw new RaftctlError('E_IDENTITY', `${path} belongs to node ${owner}, this is node ${nodeId}`);
}

/** Completes a bootstrap that wrote the database but not the identity. Otherwise both must name the same cluster. */
async function completeIdentity(dataDir: string, found: StoredIdentity, stored: StoredState): Promise<StoredIdentity> {
  const clusterId = stored.bootstrapSpec?.clusterId ?? found.clusterId;
  if (clusterId === found.clusterId) return found;
  if (found.clusterId === '') return writeIdentity(dataDir, { ...found, clusterId });
  const message = `${dataDir} has a database of cluster ${clusterId} and an identity of ${found.clusterId}`;
  throw new RaftctlError('E_IDENTITY', message);
}
