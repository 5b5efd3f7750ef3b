import { assert } from '../base/assert.js';
import { RaftctlError } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import type { Entry, HardState, Snapshot, SnapshotMetadata } from '../gen/raft/v1/raft.js';
import type { BootstrapSpec, StorageStatus } from '../gen/raftctl/v1/cluster.js';
import type {
  AppliedMark,
  HeldState,
  LogStore,
  NodeIdentity,
  NodeSettings,
  StateRecord,
  StateTxn,
  StateView,
  TurnWrites,
} from '../node/ports.js';
import { configuredIds } from '../raft/conf-state.js';
import { SnapshotTemporarilyUnavailableError } from '../raft/errors.js';
import { emptyConfState } from '../raft/messages.js';
import type { GetEntriesContext, RaftState } from '../raft/storage.js';
import type { DatabaseStats, Environment, KeyspaceNumber, WriteBatch } from './database/environment.js';
import {
  appliedRecord,
  bootstrapRecord,
  boundsRecord,
  hardStateRecord,
  type StoredState,
} from './database/meta-records.js';
import { keyBytes, sealRecord } from './database/sealed-record.js';
import type { DiskFailure } from './directory/disk-failure.js';
import type { DiskSpace } from './directory/disk-space.js';
import { FIRST_INCARNATION, type StoredIdentity, writeIdentity, writeSettings } from './directory/identity.js';
import type { DirectoryLock } from './directory/lock.js';
import type { CommitQueue } from './journal/commit-queue.js';
import type { Journal } from './journal/journal.js';
import type { Sweeper } from './journal/sweeper.js';
import type { EntryLog, Leftover } from './log/entry-log.js';
import { indexOfKey, logKey } from './log/log-record.js';
import type { DatabaseCheck } from './page-check/page-check.js';
import type { SnapshotCatalog } from './snapshots/catalog.js';
import { NodeSnapshots } from './snapshots/node-snapshots.js';
import { ApplyTxn, HeldKeyspace } from './state/apply-txn.js';
import { KeyspaceReader } from './state/keyspace-reader.js';
import { Overlay } from './state/overlay.js';

/** What a store is put together from, once its directory is known to be sound. */
export interface LmdbStoreParts {
  readonly dataDir: string;
  readonly environment: Environment;
  /** What of the database is yet to be looked at; undefined where nothing is. */
  readonly check: DatabaseCheck | undefined;
  readonly identity: StoredIdentity;
  readonly settings: NodeSettings;
  readonly stored: StoredState;
  readonly log: EntryLog;
  readonly journal: Journal;
  readonly commits: CommitQueue;
  readonly sweeper: Sweeper;
  readonly catalog: SnapshotCatalog;
  /** Undefined where somebody else holds the directory. */
  readonly lock: DirectoryLock | undefined;
  readonly space: DiskSpace;
  readonly failure: DiskFailure;
  readonly logger: Logger;
  readonly nowMs: () => number;
}

/** The disk of a node, on LMDB. Made by `openStore`. */
export class LmdbStore implements LogStore {
  readonly snapshots: NodeSnapshots;
  #identity: StoredIdentity;
  #identityWritten: Promise<void> = Promise.resolve();
  #settings: NodeSettings;
  #bootstrapSpec: BootstrapSpec | undefined;
  #hardState: HardState;
  #applied: AppliedMark;
  #flushedApplied: number;
  /** Index up to which the database has the state. */
  #settledApplied: number;
  #keyspace: KeyspaceNumber;
  #writes = 0;
  #closing: Promise<void> | undefined;
  #stats: DatabaseStats = { dbBytes: 0, mapBytes: 0, readers: 0 };
  readonly #log: EntryLog;
  readonly #overlay = new Overlay();
  readonly #held = new Set<HeldKeyspace>();
  readonly #applyTxn: StateTxn;
  readonly serve = (address: string): void => this.parts.lock?.tellAddress(address);

  constructor(private readonly parts: LmdbStoreParts) {
    const { environment, commits, sweeper, catalog, stored, nowMs, failure } = parts;
    this.#identity = parts.identity;
    this.#settings = parts.settings;
    this.#log = parts.log;
    this.#bootstrapSpec = stored.bootstrapSpec;
    this.#hardState = stored.hardState;
    this.#applied = stored.applied;
    this.#flushedApplied = stored.applied.index;
    this.#settledApplied = stored.applied.index;
    this.#keyspace = stored.keyspace;
    this.#applyTxn = new ApplyTxn(this.#overlay, new KeyspaceReader(() => environment.states[this.#keyspace]));
    this.snapshots = new NodeSnapshots({
      ...{ environment, commits, sweeper, catalog, nowMs, failure, logger: parts.logger },
      identity: () => this.#identity,
      live: () => ({ keyspace: this.#keyspace, index: this.#applied.index }),
      flushedIndex: () => this.#flushedApplied,
    });
  }

  get identity(): NodeIdentity {
    return this.#identity;
  }

  get settings(): NodeSettings {
    return this.#settings;
  }

  get bootstrapSpec(): BootstrapSpec | undefined {
    return this.#bootstrapSpec;
  }

  get applied(): AppliedMark {
    return this.#applied;
  }

  get flushedApplied(): number {
    return this.#flushedApplied;
  }

  onFailure(tell: (reason: Error) => void): void {
    this.parts.failure.onFailure(tell);
  }

  get logBytes(): number {
    return this.#log.bytes;
  }

  initialState(): RaftState {
    return { hardState: this.#hardState, confState: this.#applied.confState };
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
    // One that ends before the log begins would leave its receiver with a gap; one from before it was a member it would refuse for ever.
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

  hold(): HeldState {
    const { environment } = this.parts;
    const table = environment.states[this.#keyspace];
    const held = new HeldKeyspace(environment, table, this.#overlay.copy(), (released) => this.#held.delete(released));
    this.#held.add(held);
    return held;
  }

  write(turn: TurnWrites): Promise<void> {
    const write = ++this.#writes;
    const leftovers: Leftover[] = [];
    const keep = (leftover: Leftover | undefined) => {
      if (leftover !== undefined) leftovers.push(leftover);
    };
    const onSettled = () => {
      this.#log.onSettled(write);
      for (const leftover of leftovers) this.#sweepLog(leftover);
      if (turn.snapshot !== undefined) this.#sweepKeyspace(keyspace);
    };
    const flushed = this.parts.commits.commit((batch) => {
      if (turn.snapshot !== undefined) keep(this.#install(batch, turn.snapshot));
      if (turn.entries.length > 0) keep(this.#append(batch, turn.entries, write));
      if (turn.hardState !== undefined) this.#setHardState(batch, turn.hardState);
      if (turn.applied !== undefined) this.#setApplied(turn.applied);
      assert(!this.#overlay.hasOpenWrites, 'apply has written to the state, but does not say up to which entry');
    }, onSettled);
    if (turn.applied !== undefined) this.parts.commits.follow((batch) => this.#writeState(batch));
    const { index } = this.#applied;
    const keyspace = this.#keyspace;
    return flushed.then(() => {
      this.#flushedApplied = index;
    });
  }

  async bootstrap(spec: BootstrapSpec, state: readonly StateRecord[]): Promise<void> {
    const existing = this.#bootstrapSpec;
    const { clusterId } = this.#identity;
    const isOther = [existing?.clusterId ?? '', clusterId].some((id) => id !== '' && id !== spec.clusterId);
    if (isOther || (existing === undefined && this.lastIndex() > 0)) {
      throw new RaftctlError(
        'E_ALREADY_BOOTSTRAPPED',
        `node ${this.#identity.nodeId} is of cluster ${clusterId || existing?.clusterId} already`,
      );
    }
    if (existing === undefined) await this.#writeBootstrap(spec, state);
    // Where this does not happen any more, the next start makes up for it.
    if (clusterId === '') await this.noteFindings({ clusterId: spec.clusterId, incarnation: FIRST_INCARNATION });
  }

  async adopt(clusterId: string, stateMachine: string, incarnation = FIRST_INCARNATION): Promise<void> {
    const own = this.#identity;
    if (stateMachine !== own.stateMachine) {
      throw new RaftctlError(
        'E_WRONG_STATE_MACHINE',
        `cluster ${clusterId} runs a ${stateMachine}, node ${own.nodeId} has a ${own.stateMachine}`,
      );
    }
    if (own.clusterId !== '' && own.clusterId !== clusterId) {
      throw new RaftctlError(
        'E_WRONG_CLUSTER',
        `node ${own.nodeId} is of cluster ${own.clusterId}, not of ${clusterId}`,
      );
    }
    if (own.clusterId === '') await this.noteFindings({ clusterId, incarnation });
  }

  noteFindings(found: Partial<NodeIdentity>): Promise<void> {
    // One after the other, so that none takes back what another one has written.
    const written = this.#identityWritten.then(async () => {
      const identity = { ...this.#identity, ...found };
      await this.parts.failure.watch(writeIdentity(this.parts.dataDir, identity));
      this.#identity = identity;
    });
    this.#identityWritten = written.catch(() => {});
    return written;
  }

  async saveSettings(settings: NodeSettings): Promise<void> {
    await this.parts.failure.watch(writeSettings(this.parts.dataDir, settings));
    this.#settings = settings;
  }

  async compact(index: number): Promise<void> {
    assert(index <= this.#applied.index, `cannot compact up to ${index}: applied is ${this.#applied.index}`);
    // After a crash the state is what the database has, and what the log has behind that.
    if (index > this.#settledApplied) await this.settled();
    if (index < this.firstIndex()) return;
    const leftover = this.#log.compact(index);
    await this.parts.commits.commit((batch) => boundsRecord.write(batch, this.parts.environment, this.#log.bounds));
    if (leftover !== undefined) this.#sweepLog(leftover);
  }

  settled(): Promise<void> {
    return this.parts.commits.settled();
  }

  status(): StorageStatus {
    const { dataDir, environment, space } = this.parts;
    try {
      this.#stats = environment.stats;
    } catch {
      // Closed, or damaged: then as it was before. Reads and writes say what is wrong.
    }
    return { dataDir, ...this.#stats, diskFreeBytes: space.freeBytes() ?? 0 };
  }

  freeBytes(): number | undefined {
    return this.parts.space.freeBytes();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { commits, journal, sweeper, environment, check, lock } = this.parts;
    for (const held of this.#held) held.release();
    // At once: a snapshot that comes in may be waiting for a long sweep.
    await Promise.all([this.snapshots.close(), sweeper.close()]);
    await check?.close();
    const isSettled = await commits.close(new RaftctlError('E_STOPPED', 'the store is closed')).then(
      () => true,
      () => false,
    );
    this.status();
    await environment.close();
    await journal.close(isSettled);
    await lock?.release();
  }

  #install(batch: WriteBatch, metadata: SnapshotMetadata): Leftover | undefined {
    const { environment } = this.parts;
    assert(!this.#overlay.hasOpenWrites, 'a turn that installs a snapshot applies nothing before it');
    const { header, keyspace } = this.snapshots.takeStaged(metadata);
    this.#overlay.clear();
    this.#keyspace = keyspace;
    const { index, term, configIndex } = header;
    this.#applied = { index, term, configIndex, confState: header.confState ?? this.#applied.confState };
    appliedRecord.write(batch, environment, { ...this.#applied, keyspace });
    if (this.#bootstrapSpec === undefined && header.bootstrap !== undefined) {
      this.#bootstrapSpec = header.bootstrap;
      bootstrapRecord.write(batch, environment, header.bootstrap);
    }
    const leftover = this.#log.restart(index, term);
    boundsRecord.write(batch, environment, this.#log.bounds);
    this.#setHardState(batch, { ...this.#hardState, commit: Math.max(this.#hardState.commit, index) });
    return leftover;
  }

  #append(batch: WriteBatch, entries: readonly Entry[], write: number): Leftover | undefined {
    const { environment } = this.parts;
    const { records, leftover } = this.#log.append(entries, write);
    for (const { index, bytes } of records) {
      batch.put(environment.log, logKey(index), bytes);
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
    assert(applied.index >= this.#applied.index, `applied goes back from ${this.#applied.index} to ${applied.index}`);
    this.#applied = applied;
    this.parts.space.onQueued(this.#overlay.mark());
  }

  /** The state follows from the log, which is durable: the database alone has it, as of the last turn that said up to where it is applied. */
  #writeState(batch: WriteBatch): () => void {
    const { environment } = this.parts;
    const { index } = this.#applied;
    const table = environment.states[this.#keyspace];
    for (const [text, { value }] of this.#overlay.seal()) {
      const key = keyBytes(text);
      if (value === undefined) batch.remove(table, key);
      else batch.put(table, key, sealRecord(key, value));
    }
    appliedRecord.write(batch, environment, { keyspace: this.#keyspace, ...this.#applied });
    return () => {
      this.#overlay.onSettled();
      this.#settledApplied = index;
    };
  }

  async #writeBootstrap(spec: BootstrapSpec, state: readonly StateRecord[]): Promise<void> {
    const { environment, commits } = this.parts;
    const index = 1;
    const term = 1;
    const confState = { ...emptyConfState(), voters: spec.voters, learners: spec.learners };
    await commits.commit((batch) => {
      this.#log.restart(index, term);
      boundsRecord.write(batch, environment, this.#log.bounds);
      const { hardState } = this.initialState();
      // A node that was adopted before may have voted: what it promised stays.
      this.#setHardState(batch, { ...hardState, term: Math.max(hardState.term, term), commit: index });
      for (const { key, value } of state) batch.put(environment.states[this.#keyspace], key, sealRecord(key, value));
      this.#applied = { index, term, confState, configIndex: index };
      appliedRecord.write(batch, environment, { ...this.#applied, keyspace: this.#keyspace });
      this.#bootstrapSpec = spec;
      bootstrapRecord.write(batch, environment, spec);
    });
    // The state is read from there: apply has not written it.
    await commits.settled();
    this.#flushedApplied = index;
  }

  /** Removes from disk what the log no longer holds, however the log goes on meanwhile. */
  #sweepLog({ from, to }: Leftover): void {
    this.parts.sweeper.sweepInBackground({
      table: this.parts.environment.log,
      start: logKey(from),
      end: logKey(to + 1),
      isLive: (key) => this.#log.holds(indexOfKey(key)),
    });
  }

  #sweepKeyspace(live: KeyspaceNumber): void {
    this.parts.sweeper.sweepInBackground({ table: this.parts.environment.states[live === 0 ? 1 : 0] });
  }
}
