import { createHash } from 'node:crypto';
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { RaftctlError } from '../../base/errors.js';
import type { Entry } from '../../gen/raft/v1/raft.js';
import type { SnapshotInfo } from '../../gen/raftctl/v1/cluster.js';
import type { StateRecord } from '../../node/ports.js';
import { damagedEntry } from '../damage.js';
import { type Environment, openEnvironment } from '../database/environment.js';
import { readStoredState, type StoredState } from '../database/meta-records.js';
import { CHECKSUM_BYTES, checksumOf } from '../database/sealed-record.js';
import { settleJournal } from '../journal/replay.js';
import { decodeLogRecord, isIntact, logKey } from '../log/log-record.js';
import { SNAPSHOT_FOLDER } from '../open-store.js';
import { checkDataFile, dataFileSize } from '../page-check/page-check.js';
import { COMPLETE } from '../snapshots/catalog.js';
import { summarise } from '../snapshots/snapshot-file.js';
import { KeyspaceReader } from '../state/keyspace-reader.js';

/** Records of the state that are read before other work, such as Ctrl-C, has its turn. */
const RECORDS_PER_TURN = 1000;

/** A snapshot file, by what it says of itself. */
export interface SnapshotFileFacts extends SnapshotInfo {
  readonly path: string;
}

/** The content of a data directory that no node uses. */
export class OfflineReading {
  /** The applied state. */
  readonly view = new KeyspaceReader(() => this.environment.states[this.stored.keyspace]);
  #stored: StoredState | undefined;

  constructor(
    readonly dataDir: string,
    readonly environment: Environment,
  ) {}

  /** Hard state, bounds of the log and applied state. @throws RaftctlError E_CORRUPT */
  get stored(): StoredState {
    this.#stored ??= readStoredState(this.environment);
    return this.#stored;
  }

  /**
   * Entries of the log from one index to another, by default all, each verified.
   * @throws RaftctlError E_CORRUPT with the index of what is damaged
   */
  *entries(from = 0, to = Number.MAX_SAFE_INTEGER): Generator<Entry> {
    const { truncatedIndex, lastIndex } = this.stored.bounds;
    for (let index = Math.max(from, truncatedIndex + 1); index <= Math.min(to, lastIndex); index++) {
      yield this.entry(index);
    }
  }

  /** One entry of the log, verified against the one before it. @throws RaftctlError E_CORRUPT */
  entry(index: number): Entry {
    const { lastIndex, lastChecksum } = this.stored.bounds;
    const record = this.record(index);
    if (record === undefined) throw damagedEntry(index, 'it is missing');
    if (!isIntact(this.#checksumBefore(index), index, record)) throw damagedEntry(index, 'its checksum does not match');
    if (index === lastIndex && checksumOf(record) !== lastChecksum) {
      throw damagedEntry(index, 'it is not the one that belongs here');
    }
    return decodeLogRecord(index, record);
  }

  /**
   * SHA-256 of the log: its bounds, and its records with the checksums that chain them. Two logs with the same one are the same.
   * @throws RaftctlError E_CORRUPT
   */
  logDigest(): string {
    const { truncatedIndex, truncatedTerm } = this.stored.bounds;
    const digest = createHash('sha256').update(`${truncatedIndex} ${truncatedTerm}\n`);
    for (const { index } of this.entries()) digest.update(this.record(index) ?? '');
    return digest.digest('hex');
  }

  /**
   * SHA-256 of the applied state: keys and values, each with its length.
   * @throws RaftctlError E_CORRUPT with the record that is damaged
   */
  stateDigest(): string {
    const digest = createHash('sha256');
    for (const { key, value } of this.view.following(undefined)) {
      digest.update(`${key.length} ${value.length}\n`).update(key).update(value);
    }
    return digest.digest('hex');
  }

  /** Hands out the whole applied state, in the order of its keys. @throws RaftctlError E_CORRUPT with the record that is damaged */
  async eachRecord(take: (record: StateRecord) => void): Promise<void> {
    for (let after: Uint8Array | undefined; ; await nextTurn()) {
      let records = 0;
      for (const record of this.view.following(after)) {
        take(record);
        after = record.key;
        if (++records === RECORDS_PER_TURN) break;
      }
      if (records < RECORDS_PER_TURN) return;
    }
  }

  /**
   * The complete snapshot files, newest first, by what their first and last frames say.
   * @throws RaftctlError E_CORRUPT naming the file
   */
  async snapshots(): Promise<SnapshotFileFacts[]> {
    const folder = join(this.dataDir, SNAPSHOT_FOLDER);
    const names = await readdir(folder).catch(() => []);
    const found: SnapshotFileFacts[] = [];
    for (const name of names.filter((file) => file.endsWith(COMPLETE))) {
      const path = join(folder, name);
      const handle = await open(path, 'r');
      try {
        found.push({ ...(await summarise(handle)).info, path });
      } catch (cause) {
        throw new RaftctlError('E_CORRUPT', `the snapshot file ${path} is damaged`, { cause });
      } finally {
        await handle.close();
      }
    }
    return found.sort((a, b) => b.index - a.index);
  }

  /** The record of an index as it lies on disk. */
  record(index: number): Uint8Array | undefined {
    return this.environment.log.get(logKey(index));
  }

  /** Checksum in the chain of the entry before `index`; that of a record which is missing is 0. */
  #checksumBefore(index: number): number {
    const { truncatedIndex, truncatedChecksum } = this.stored.bounds;
    if (index - 1 === truncatedIndex) return truncatedChecksum;
    const before = this.record(index - 1);
    return before === undefined || before.length < CHECKSUM_BYTES ? 0 : checksumOf(before);
  }
}

/**
 * Opens the database of a data directory to be read, and closes it after `use`. A killed node has left writes in its journal: the database has them from then on.
 * The caller holds the directory's lock.
 * @throws RaftctlError E_CORRUPT
 */
export async function readOffline<T>(dataDir: string, use: (reading: OfflineReading) => T | Promise<T>): Promise<T> {
  if (((await dataFileSize(dataDir)) ?? 0) === 0) {
    throw new RaftctlError('E_CORRUPT', `${dataDir} has an identity, but its database is missing or empty`);
  }
  await checkDataFile(dataDir, 'pages');
  await settleJournal(dataDir);
  const environment = openEnvironment(dataDir, 'reading');
  try {
    return await use(new OfflineReading(dataDir, environment));
  } finally {
    await environment.close();
  }
}
