import { createHash } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Entry } from '../../gen/raft/v1/raft.js';
import type { RecordRun } from '../../node/ports.js';
import { damagedData } from '../damage.js';
import { type Environment, openEnvironment } from '../database/environment.js';
import { readStoredState, type StoredState } from '../database/meta-records.js';
import { settleJournal } from '../journal/replay.js';
import { type EntryLog, openLog } from '../log/entry-log.js';
import { logKey } from '../log/log-record.js';
import { checkDataFile, hasDatabase } from '../page-check/page-check.js';
import { scanKeyspace } from '../scan/scan.js';
import { COMPLETE, SNAPSHOT_FOLDER } from '../snapshots/catalog.js';
import { KeyspaceReader } from '../state/keyspace-reader.js';

/**
 * Opens a database read-only for the duration of `use`, after replaying the journal of a killed node. The caller holds
 * the lock of the directory.
 * @throws RaftctlError E_CORRUPT
 */
export async function readOffline<T>(dataDir: string, use: (reading: OfflineReading) => T | Promise<T>): Promise<T> {
  if (!(await hasDatabase(dataDir)))
    throw damagedData(`${dataDir} has an identity, but its database is missing or empty`);
  await checkDataFile(dataDir, 'pages');
  await settleJournal(dataDir);
  await using environment = openEnvironment(dataDir, 'reading');
  return await use(new OfflineReading(dataDir, environment));
}

/** The content of a stopped node's data directory. All reads are verified, and throw RaftctlError E_CORRUPT. */
export class OfflineReading {
  /** The applied state. */
  readonly view = new KeyspaceReader(() => this.environment.states[this.stored.keyspace]);
  #stored: StoredState | undefined;
  #log: EntryLog | undefined;

  constructor(
    readonly dataDir: string,
    readonly environment: Environment,
  ) {}

  /** Hard state, log bounds and applied index. */
  get stored(): StoredState {
    this.#stored ??= readStoredState(this.environment);
    return this.#stored;
  }

  /** The log entries in [from, to]. */
  *entries(from = 0, to = Number.MAX_SAFE_INTEGER): Generator<Entry> {
    const { truncatedIndex, lastIndex } = this.stored.bounds;
    for (let index = Math.max(from, truncatedIndex + 1); index <= Math.min(to, lastIndex); index++) {
      yield this.entry(index);
    }
  }

  entry(index: number): Entry {
    this.#log ??= openLog(this.environment, this.stored);
    return this.#log.entry(index);
  }

  /** The stored bytes of an entry, not verified. */
  record(index: number): Uint8Array | undefined {
    return this.environment.log.get(logKey(index));
  }

  /** SHA-256 of the log: its start, and its records with their chained checksums. */
  logDigest(): string {
    const { truncatedIndex, truncatedTerm } = this.stored.bounds;
    const digest = createHash('sha256').update(`${truncatedIndex} ${truncatedTerm}\n`);
    for (const { index } of this.entries()) digest.update(this.record(index) ?? '');
    return digest.digest('hex');
  }

  /** SHA-256 of the applied state: keys and values, each with its length. */
  stateDigest(): string {
    const digest = createHash('sha256');
    for (const { key, value } of this.view.range({ start: new Uint8Array() })) {
      digest.update(`${key.length} ${value.length}\n`).update(key).update(value);
    }
    return digest.digest('hex');
  }

  /** The applied state, as the state hash takes it. */
  async *hashed(): AsyncGenerator<RecordRun> {
    const { environment } = this;
    const [table, held] = [environment.states[this.stored.keyspace], environment.hold()];
    yield* scanKeyspace({ environment, table, held, layout: 'hash', changes: [] });
  }

  async snapshotPaths(): Promise<string[]> {
    const folder = join(this.dataDir, SNAPSHOT_FOLDER);
    const names = await readdir(folder).catch(() => []);
    return names.filter((name) => name.endsWith(COMPLETE)).map((name) => join(folder, name));
  }
}
