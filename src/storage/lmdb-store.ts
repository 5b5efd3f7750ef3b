import { assert } from '../base/assert.js';
import { RaftctlError, rethrowAfterChanges } from '../base/errors.js';
import { FIRST_INCARNATION } from '../base/peer-facts.js';
import type { Entry, HardState, Snapshot, SnapshotMetadata } from '../gen/raft/v1/raft.js';
import type { BootstrapSpec, StorageStatus } from '../gen/raftctl/v1/cluster.js';
import type {
  AppliedMark,
  FreePages,
  LogStore,
  NodeIdentity,
  NodeSettings,
  StateRecord,
  StateTxn,
  StateView,
  TurnWrites,
} from '../node/ports.js';
import { configuredIds } from '../raft/conf-change.js';
import { SnapshotTemporarilyUnavailableError } from '../raft/errors.js';
import { emptyConfState } from '../raft/messages.js';
import type { GetEntriesContext, RaftState } from '../raft/storage.js';
import { storeClosed } from './damage.js';
import { type DatabaseStats, idleKeyspace, type KeyspaceNumber, type WriteBatch } from './database/environment.js';
import {
  appliedRecord,
  appliedState,
  bootstrapRecord,
  boundsRecord,
  hardStateRecord,
  type StoredState,
} from './database/meta-records.js';
import { keyBytes } from './database/sealed-record.js';
import type { Table } from './database/table.js';
import { checkSameCluster, type StoredIdentity, writeIdentity, writeSettings } from './directory/identity.js';
import type { DirectoryLock } from './directory/lock.js';
import type { EntryLog, Leftover } from './log/entry-log.js';
import { indexOfKey, logKey } from './log/log-record.js';
import type { DatabaseCheck } from './page-check/page-check.js';
import { scanKeyspace } from './scan/scan.js';
import { NodeSnapshots, type SnapshotParts } from './snapshots/node-snapshots.js';
import { ApplyTxn } from './state/apply-txn.js';
import { KeyspaceReader } from './state/keyspace-reader.js';
import { Overlay } from './state/overlay.js';

/** The opened and verified parts of a data directory. */
interface LmdbStoreParts extends SnapshotParts {
  readonly dataDir: string;
  /** Undefined if the database needs no background check. */
  readonly check: DatabaseCheck | undefined;
  readonly log: EntryLog;
  /** Undefined if the caller holds the lock. */
  readonly lock: DirectoryLock | undefined;
}

/** The disk of a node, on LMDB. `openStore` creates it, and `LogStore` documents its members. */
export class LmdbStore implements LogStore {
  readonly snapshots: NodeSnapshots;
  bootstrapSpec: BootstrapSpec | undefined;
  applied: AppliedMark;
  flushedApplied: number;
  /** The live keyspace. */
  keyspace: KeyspaceNumber;
  /** Index up to which the database has the state. */
  #settledApplied: number;
  #hardState: HardState;
  #filesWritten: Promise<void> = Promise.resolve();
  #writes = 0;
  #closing: Promise<void> | undefined;
  #stats: DatabaseStats = { dbBytes: 0, mapBytes: 0, readers: 0 };
  readonly #log: EntryLog;
  readonly #overlay = new Overlay();
  readonly #applyTxn = new ApplyTxn(this.#overlay, new KeyspaceReader(() => this.#liveTable));

  constructor(
    private readonly parts: LmdbStoreParts,
    stored: StoredState,
    public identity: StoredIdentity,
    public settings: NodeSettings,
  ) {
    this.#log = parts.log;
    this.bootstrapSpec = stored.bootstrapSpec;
    this.#hardState = stored.hardState;
    this.applied = stored.applied;
    this.flushedApplied = stored.applied.index;
    this.#settledApplied = stored.applied.index;
    this.keyspace = stored.keyspace;
    this.snapshots = new NodeSnapshots(parts, this);
    // The previous process may have stopped in the middle of a sweep.
    this.#sweepLog({ from: 0, to: this.firstIndex() - 1 });
    this.#sweepLog({ from: this.lastIndex() + 1, to: Number.MAX_SAFE_INTEGER });
    this.#sweepIdleKeyspace(this.keyspace);
  }

  serve(address: string): void {
    this.parts.lock?.tellAddress(address);
  }

  onFailure(tell: (reason: Error) => void): void {
    this.parts.failure.onFailure(tell);
  }

  get logBytes(): number {
    return this.#log.bytes;
  }

  initialState(): RaftState {
    return { hardState: this.#hardState, confState: this.applied.confState };
  }

  firstIndex(): number {
    return this.#log.firstIndex;
  }

  lastIndex(): number {
    return this.#log.lastIndex;
  }

  term(index: number): number {
    return this.#log.term(index);
  }

  entries(low: number, high: number, maxBytes: number, _context: GetEntriesContext): Entry[] {
    return this.#log.entries(low, high, maxBytes);
  }

  snapshot(requestIndex: number, to: number): Snapshot {
    const newest = this.snapshots.list()[0];
    // A snapshot from before the first log entry leaves a gap. A peer also refuses one that does not list it.
    const useful = Math.max(requestIndex, this.#log.firstIndex - 1);
    if (newest !== undefined && newest.index >= useful && configuredIds(newest.confState).has(to)) {
      const { index, term, confState } = newest;
      return { data: new Uint8Array(), metadata: { index, term, confState } };
    }
    this.snapshots.createInBackground();
    throw new SnapshotTemporarilyUnavailableError();
  }

  beginApply(): StateTxn {
    return this.#applyTxn;
  }

  view(): StateView {
    return this.#applyTxn;
  }

  hold(): ReturnType<LogStore['hold']> {
    const { environment } = this.parts;
    const [table, held, overlay] = [this.#liveTable, environment.hold(), this.#overlay.copy()];
    return {
      view: new ApplyTxn(overlay, new KeyspaceReader(() => table, held)),
      hashed: () => scanKeyspace({ environment, table, held, layout: 'hash', changes: overlay.changes() }),
      release: () => held.release(),
    };
  }

  write(turn: TurnWrites): Promise<void> {
    const write = ++this.#writes;
    const leftovers: Leftover[] = [];
    const onSettled = () => {
      this.#log.onSettled(write);
      for (const leftover of leftovers) this.#sweepLog(leftover);
      if (turn.snapshot !== undefined) this.#sweepIdleKeyspace(keyspace);
    };
    const flushed = this.parts.commits.commit((batch) => {
      if (turn.snapshot !== undefined) leftovers.push(this.#install(batch, turn.snapshot));
      if (turn.entries.length > 0) leftovers.push(this.#append(batch, turn.entries, write));
      if (turn.hardState !== undefined) this.#setHardState(batch, turn.hardState);
      if (turn.applied !== undefined) this.#setApplied(turn.applied);
      assert(!this.#overlay.hasOpenWrites, 'apply has written to the state, but does not say up to which entry');
    }, onSettled);
    if (turn.applied !== undefined) {
      this.parts.commits.addOnSettle((batch) => this.#writeState(batch), this.#overlay.dueKeys);
    }
    const { index } = this.applied;
    const keyspace = this.keyspace;
    return flushed.then(() => {
      this.flushedApplied = index;
    });
  }

  async bootstrap(spec: BootstrapSpec, state: readonly StateRecord[]): Promise<void> {
    const existing = this.bootstrapSpec;
    const { nodeId, clusterId } = this.identity;
    const isOther = [existing?.clusterId ?? '', clusterId].some((id) => id !== '' && id !== spec.clusterId);
    if (isOther || (existing === undefined && this.lastIndex() > 0)) {
      const own = clusterId || existing?.clusterId;
      throw new RaftctlError('E_ALREADY_BOOTSTRAPPED', `node ${nodeId} already belongs to cluster ${own}`);
    }
    if (existing === undefined) await this.#writeBootstrap(spec, state);
    if (clusterId !== '') return;
    // After a crash at this point, the next start completes the identity.
    await this.noteFindings({ clusterId: spec.clusterId, incarnation: FIRST_INCARNATION }).catch(rethrowAfterChanges);
  }

  async adopt(clusterId: string, stateMachine: string, incarnation = FIRST_INCARNATION): Promise<void> {
    checkSameCluster(this.identity, { clusterId, stateMachine }, 'the peer');
    if (this.identity.clusterId === '') await this.noteFindings({ clusterId, incarnation });
  }

  noteFindings(found: Partial<NodeIdentity>): Promise<void> {
    return this.#writeFile(async () => {
      this.identity = await writeIdentity(this.parts.dataDir, { ...this.identity, ...found });
    });
  }

  saveSettings(change: Partial<NodeSettings>): Promise<void> {
    return this.#writeFile(async () => {
      const settings = { ...this.settings, ...change };
      await writeSettings(this.parts.dataDir, settings);
      this.settings = settings;
    });
  }

  async compact(index: number): Promise<void> {
    assert(index <= this.applied.index, `cannot compact up to ${index}: applied is ${this.applied.index}`);
    // After a crash, the state is rebuilt from the database and the later log entries. Those must still exist.
    if (index > this.#settledApplied) await this.settled();
    if (index < this.firstIndex()) return;
    const leftover = this.#log.compact(index);
    await this.parts.commits.commit((batch) => boundsRecord.write(batch, this.parts.environment, this.#log.bounds));
    this.#sweepLog(leftover);
  }

  settled(): Promise<void> {
    return this.parts.commits.settled();
  }

  status(): StorageStatus {
    const { dataDir, environment, space } = this.parts;
    try {
      this.#stats = environment.stats;
    } catch {
      // The database is closed or damaged. Keep the last values: reads and writes report the error.
    }
    return { dataDir, ...this.#stats, diskFreeBytes: space.freeBytes() };
  }

  freeBytes(): number | undefined {
    return this.parts.space.freeBytes();
  }

  get freePages(): FreePages {
    return this.parts.environment.freePages;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { commits, sweeper, environment, check, lock } = this.parts;
    // Concurrently, because an incoming snapshot may be waiting for a long sweep.
    await Promise.all([this.snapshots.close(), sweeper.close()]);
    await check?.close();
    const isSettled = await commits.close().then(
      () => true,
      () => false,
    );
    this.status();
    await commits.journal.close(isSettled).finally(() => environment.close());
    await this.#filesWritten;
    await lock?.release();
  }

  /** Writes one small file at a time, so that none undoes another, and none after the lock is released. */
  #writeFile(write: () => Promise<void>): Promise<void> {
    if (this.#closing !== undefined) return Promise.reject(storeClosed());
    const written = this.#filesWritten.then(() => this.parts.failure.watch(write()));
    this.#filesWritten = written.catch(() => {});
    return written;
  }

  get #liveTable(): Table {
    return this.parts.environment.states[this.keyspace];
  }

  /** Replaces log and state by the staged snapshot. */
  #install(batch: WriteBatch, metadata: SnapshotMetadata): Leftover {
    assert(!this.#overlay.hasOpenWrites, 'a turn that installs a snapshot applies nothing before it');
    const { index, term, configIndex, confState, bootstrap } = this.snapshots.takeStaged(metadata);
    this.#overlay.clear();
    this.keyspace = idleKeyspace(this.keyspace);
    this.#setHardState(batch, { ...this.#hardState, commit: Math.max(this.#hardState.commit, index) });
    const applied = { index, term, configIndex, confState: confState ?? this.applied.confState };
    return this.#restartAt(batch, applied, bootstrap);
  }

  /** Starts an empty log after `applied`, for a bootstrap or a snapshot. */
  #restartAt(batch: WriteBatch, applied: AppliedMark, spec: BootstrapSpec | undefined): Leftover {
    const { environment } = this.parts;
    this.applied = applied;
    this.snapshots.onApplied();
    appliedRecord.write(batch, environment, { ...applied, keyspace: this.keyspace });
    if (this.bootstrapSpec === undefined && spec !== undefined) {
      this.bootstrapSpec = spec;
      bootstrapRecord.write(batch, environment, spec);
    }
    const leftover = this.#log.restart(applied.index, applied.term);
    boundsRecord.write(batch, environment, this.#log.bounds);
    return leftover;
  }

  #append(batch: WriteBatch, entries: readonly Entry[], write: number): Leftover {
    const { environment } = this.parts;
    const { records, leftover } = this.#log.append(entries, write);
    for (const { index, bytes, checksum } of records) {
      batch.put(environment.log, logKey(index), bytes, checksum);
      this.parts.space.onQueued(bytes.length);
    }
    boundsRecord.write(batch, environment, this.#log.bounds);
    return leftover;
  }

  #setHardState(batch: WriteBatch, hardState: HardState): void {
    this.#hardState = hardState;
    hardStateRecord.write(batch, this.parts.environment, hardState);
  }

  #setApplied(applied: AppliedMark): void {
    assert(applied.index >= this.applied.index, `applied goes back from ${this.applied.index} to ${applied.index}`);
    this.applied = applied;
    this.parts.space.onQueued(this.#overlay.mark());
    this.snapshots.onApplied();
  }

  /** Writes the applied state to the database. It skips the journal, because it can be rebuilt from the log. */
  #writeState(batch: WriteBatch): () => void {
    const { environment } = this.parts;
    const { index } = this.applied;
    for (const { text, marked: value } of this.#overlay.seal()) {
      const key = keyBytes(text);
      if (value === undefined) batch.remove(this.#liveTable, key);
      else batch.putSealed(this.#liveTable, key, value);
    }
    appliedRecord.write(batch, environment, appliedState(this.applied, this.keyspace));
    return () => {
      this.#overlay.onSettled();
      this.#settledApplied = index;
    };
  }

  async #writeBootstrap(spec: BootstrapSpec, state: readonly StateRecord[]): Promise<void> {
    const index = 1;
    const term = 1;
    const confState = { ...emptyConfState(), voters: spec.voters, learners: spec.learners };
    await this.parts.commits.commit((batch) => {
      // A node that was adopted earlier may have voted. Its term and vote must stay.
      this.#setHardState(batch, { ...this.#hardState, term: Math.max(this.#hardState.term, term), commit: index });
      for (const { key, value } of state) batch.putSealed(this.#liveTable, key, value);
      this.#restartAt(batch, { index, term, confState, configIndex: index }, spec);
    });
    // These records bypass the overlay, so they can be read only once the database has them.
    await this.settled();
    this.flushedApplied = index;
  }

  /** Deletes leftover entries from the database, unless the log has reused their indexes by then. */
  #sweepLog({ from, to }: Leftover): void {
    if (from > to) return;
    this.parts.sweeper.sweepInBackground({
      table: this.parts.environment.log,
      start: logKey(from),
      end: logKey(to + 1),
      isLive: (key) => this.#log.holds(indexOfKey(key)),
    });
  }

  #sweepIdleKeyspace(live: KeyspaceNumber): void {
    this.parts.sweeper.sweepInBackground({ table: this.parts.environment.states[idleKeyspace(live)] });
  }
}
