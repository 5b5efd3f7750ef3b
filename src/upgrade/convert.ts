import { mkdtemp, readdir, rename } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DATA_FORMAT } from '../base/peer-facts.js';
import { HistoryEvent } from '../gen/raftctl/v1/history.js';
import { KvRecord } from '../gen/raftctl/v1/kv.js';
import { BatchResults } from '../gen/raftctl/v1/proposal.js';
import type { SnapshotFileHeader } from '../gen/raftctl/v1/storage.js';
import type { StateRecord, StateTxn } from '../node/ports.js';
import { encodeEvent } from '../node/state/history-records.js';
import { concatBytes, KeyspacePrefix, scopedTxn, u64Bytes } from '../node/state/keyspace.js';
import { markOldFormat, readOldFormat, readRevision } from '../node/state/revision.js';
import { UNKNOWN_DIGEST } from '../node/state/sessions.js';
import { diskError } from '../storage/damage.js';
import { type Environment, idleKeyspace, openEnvironment, WriteBatch } from '../storage/database/environment.js';
import { appliedRecord, boundsRecord, readStoredState } from '../storage/database/meta-records.js';
import { keyBytes } from '../storage/database/sealed-record.js';
import type { Table } from '../storage/database/table.js';
import { writeIdentity } from '../storage/directory/identity.js';
import { removeAll, syncPath } from '../storage/directory/small-files.js';
import { SWEEP_KEYS_PER_TURN } from '../storage/limits.js';
import { openLog } from '../storage/log/entry-log.js';
import type { Upgrade } from '../storage/open-store.js';
import { COMPLETE, SNAPSHOT_FOLDER } from '../storage/snapshots/catalog.js';
import { ApplyTxn } from '../storage/state/apply-txn.js';
import { chunksOf, KeyspaceReader } from '../storage/state/keyspace-reader.js';
import { Overlay } from '../storage/state/overlay.js';
import { OldKeys } from './old-keys.js';

/** Format 1 has no revision, and does not know the versions of deleted keys. No key was written this often. */
const FORMAT_1_REVISION = 1_000_000_000_000;
/** The index of the first entry after the bootstrap. */
const FIRST_ENTRY = 2;
/** The second byte of the keys whose values have changed. */
const OldTable = { event: 1, result: 3, batch: 4 } as const;

type Source = Pick<SnapshotFileHeader, 'formatVersion' | 'stateMachine'>;
type Chunks = Iterable<StateRecord[]> | AsyncIterable<StateRecord[]>;

/**
 * Converts the state into the idle keyspace, and then switches to it. The old release can use the directory until the
 * identity changes, just before the switch. After a crash at any point, the next start finishes the work.
 */
export const upgradeDirectory: Upgrade = async ({ dataDir, logger }, environment, found) => {
  const { formatVersion: named, upgradingFrom, ...identity } = found;
  const from = upgradingFrom ?? named;
  if (from === undefined) return found;
  logger.warn('upgrading the data format; see docs/upgrade.md', { from, to: DATA_FORMAT });
  const stored = readStoredState(environment);
  const live = new KeyspaceReader(() => environment.states[stored.keyspace]);
  if (stored.applied.index > 0 && readOldFormat(live) === undefined) {
    const keyspace = idleKeyspace(stored.keyspace);
    const target = new Target(
      environment,
      environment.states[keyspace],
      `check the space in ${dataDir}, and start again: the upgrade is safe to repeat`,
    );
    await target.clear();
    await target.convert(chunksOf(live), { formatVersion: from, stateMachine: identity.stateMachine });
    await writeIdentity(dataDir, { ...identity, upgradingFrom: from });
    // A founder that is bootstrapped only now would not know that the entries are old. This makes it get a snapshot.
    // So does every laggard of format 3, because early builds of that format trimmed the history in another way.
    const dropped = Math.min(stored.applied.index, from === 3 ? Infinity : FIRST_ENTRY);
    const log = openLog(environment, stored);
    if (log.holds(dropped)) log.compact(dropped);
    const batch = new WriteBatch();
    boundsRecord.write(batch, environment, log.bounds);
    appliedRecord.write(batch, environment, { ...stored.applied, keyspace });
    await target.write(batch);
  }
  // Peers need the new layout. The old files may be the only backup, so they stay.
  const folder = join(dataDir, SNAPSHOT_FOLDER);
  for (const name of await readdir(folder)) {
    if (name.endsWith(COMPLETE)) await rename(join(folder, name), join(folder, `${name}.old`));
  }
  await syncPath(folder);
  return writeIdentity(dataDir, identity);
};

/** Yields the records of an old snapshot in the current format. A temporary database sorts them. */
export async function* upgradeSnapshot(chunks: Chunks, source: Source): AsyncGenerator<StateRecord[]> {
  const hint = 'set TMPDIR to a writable folder with more space';
  const folder = await mkdtemp(join(tmpdir(), 'raftctl-upgrade-')).catch((thrown: unknown) => {
    throw diskError('the old data cannot be converted', thrown, { hint });
  });
  await using environment = openEnvironment(folder);
  // The open files stay usable, and even a killed process leaves no data behind.
  await removeAll(folder);
  const target = new Target(environment, environment.states[0], hint);
  await target.convert(chunks, source);
  yield* chunksOf(target.view);
}

/** The table that receives the converted state. Only one chunk is in memory at a time. */
class Target {
  readonly view = new KeyspaceReader(() => this.table);

  /** @param hint for a failed write */
  constructor(
    private readonly environment: Environment,
    private readonly table: Table,
    private readonly hint: string,
  ) {}

  async clear(): Promise<void> {
    for (;;) {
      const batch = new WriteBatch();
      for (const key of this.table.keys({ limit: SWEEP_KEYS_PER_TURN })) batch.remove(this.table, key);
      if (batch.writes.length === 0) return;
      await this.write(batch);
    }
  }

  async convert(chunks: Chunks, { formatVersion, stateMachine }: Source): Promise<void> {
    const isKv = stateMachine === 'kv';
    for await (const chunk of chunks) {
      await this.#change((txn, keys) => {
        for (const { key, value } of chunk) {
          if (isKv && key[0] === KeyspacePrefix.machine) keys.add(key.subarray(1), KvRecord.decode(value));
          else txn.put(key, convertValue(key, value, formatVersion));
        }
      });
    }
    await this.#change((txn, keys) => {
      const revision = formatVersion === 1 ? FORMAT_1_REVISION : readRevision(txn);
      markOldFormat(txn, revision, formatVersion);
      if (isKv) keys.advancePast(revision);
    });
  }

  write(batch: WriteBatch): Promise<void> {
    return this.environment.write(batch.writes).catch((thrown: unknown) => {
      throw diskError('the old data cannot be converted', thrown, { hint: this.hint });
    });
  }

  #change(change: (txn: StateTxn, keys: OldKeys) => void): Promise<void> {
    const overlay = new Overlay();
    const txn = new ApplyTxn(overlay, this.view);
    change(txn, new OldKeys(scopedTxn(txn, KeyspacePrefix.machine)));
    overlay.mark();
    const batch = new WriteBatch();
    for (const { text, marked: value } of overlay.seal()) {
      const key = keyBytes(text);
      if (value !== undefined) batch.putSealed(this.table, key, value);
    }
    return this.write(batch);
  }
}

/** Events get their group, and the results of sessions a digest. */
function convertValue([prefix, table]: Uint8Array, value: Uint8Array, format: number): Uint8Array {
  if (format < 3 && prefix === KeyspacePrefix.history && table === OldTable.event) {
    return encodeEvent(HistoryEvent.decode(value));
  }
  if (format > 1 || prefix !== KeyspacePrefix.sessions) return value;
  if (table === OldTable.result)
    return concatBytes(value.subarray(0, 16), u64Bytes(UNKNOWN_DIGEST), value.subarray(16));
  if (table !== OldTable.batch) return value;
  const batch = BatchResults.decode(value);
  return BatchResults.encode({ ...batch, digests: batch.results.map(() => UNKNOWN_DIGEST) }).finish();
}
