import { assert } from '../../base/assert.js';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { DATA_FORMAT, formatMismatch, sameReleaseHint } from '../../base/peer-facts.js';
import type { SnapshotMetadata } from '../../gen/raft/v1/raft.js';
import type { SnapshotInfo } from '../../gen/raftctl/v1/cluster.js';
import type { SnapshotFileHeader } from '../../gen/raftctl/v1/storage.js';
import type {
  LogStore,
  RecordRun,
  SnapshotSink,
  SnapshotSource,
  SnapshotStore,
  SnapshotStream,
  StateRecord,
} from '../../node/ports.js';
import { confStateEqual } from '../../raft/conf-change.js';
import { emptyConfState } from '../../raft/messages.js';
import { storeClosed } from '../damage.js';
import { type Environment, idleKeyspace, type KeyspaceNumber } from '../database/environment.js';
import { appliedRecord, readStoredState } from '../database/meta-records.js';
import type { HeldTransaction, Table } from '../database/table.js';
import type { DiskFailure } from '../directory/disk-failure.js';
import type { DiskSpace } from '../directory/disk-space.js';
import { checkSameCluster } from '../directory/identity.js';
import type { CommitQueue } from '../journal/commit-queue.js';
import type { Sweeper } from '../journal/sweeper.js';
import { SNAPSHOT_IDLE_MS } from '../limits.js';
import { scanKeyspace } from '../scan/scan.js';
import type { SnapshotCatalog } from './catalog.js';
import { loadWithinSpace } from './load-within-space.js';
import { KeyspaceLoader } from './loader.js';
import { type HeldSnapshot, OutgoingSnapshot } from './outgoing.js';
import { IncomingSnapshot } from './receive.js';

/** The parts of a store that its snapshots use. */
export interface SnapshotParts {
  readonly environment: Environment;
  readonly commits: CommitQueue;
  readonly sweeper: Sweeper;
  readonly catalog: SnapshotCatalog;
  readonly failure: DiskFailure;
  readonly space: DiskSpace;
  readonly logger: Logger;
  /** Milliseconds since 1970-01-01 UTC. */
  readonly clock: () => number;
}

/** Creates, lists and receives the snapshots of a node. */
export class NodeSnapshots implements SnapshotStore {
  writtenBytes = 0;
  #creating: { readonly index: number; readonly done: Promise<SnapshotInfo> } | undefined;
  #next: Promise<SnapshotInfo> | undefined;
  #incoming: IncomingSnapshot | undefined;
  /** Header of the received snapshot that is complete in the idle keyspace. */
  #staged: SnapshotFileHeader | undefined;
  #closed = false;
  /** Set while a snapshot waits for the end of an unfinished entry. */
  #entryEnded: PromiseWithResolvers<void> | undefined;
  /** When a file was last written or opened. */
  #usedMs = 0;
  #removing: Promise<void> | undefined;
  #onStart: () => (created: SnapshotInfo) => void = () => () => {};
  /** The core asks for a snapshot several times a second. A repeated failure is logged only once. */
  #loggedFailure: string | undefined;

  constructor(
    private readonly parts: SnapshotParts,
    private readonly store: Pick<LogStore, 'identity' | 'applied' | 'flushedApplied'> & { keyspace: KeyspaceNumber },
  ) {}

  list(): readonly SnapshotInfo[] {
    return this.parts.catalog.list();
  }

  get stateBytes(): number {
    return this.#closed ? 0 : this.parts.environment.states[this.store.keyspace].bytes;
  }

  open(index: number): SnapshotSource | undefined {
    this.#usedMs = this.parts.clock();
    return this.#removing === undefined ? this.parts.catalog.open(index) : undefined;
  }

  removeIdle(): void {
    const { catalog, clock, failure } = this.parts;
    // The wall clock may have gone back.
    const isIdle = this.#creating === undefined && Math.abs(clock() - this.#usedMs) >= SNAPSHOT_IDLE_MS;
    if (!isIdle || this.#closed) return;
    this.#removing ??= failure
      .watch(catalog.prune(0))
      // The node has been told of the failure.
      .catch(() => undefined)
      .finally(() => {
        this.#removing = undefined;
      });
  }

  /** Callers share a running snapshot. If the state has changed since it began, they share the next one. */
  create(): Promise<SnapshotInfo> {
    if (this.#creating === undefined) return this.#next ?? this.#start();
    if (this.#creating.index >= this.store.flushedApplied) return this.#creating.done;
    this.#next ??= Promise.allSettled([this.#creating.done]).then(() => {
      this.#next = undefined;
      return this.#start();
    });
    return this.#next;
  }

  async stream(): Promise<SnapshotStream> {
    const { catalog, failure } = this.parts;
    return new OutgoingSnapshot(await failure.watch(this.#holdSnapshot()), this.stateBytes, catalog.folder, failure);
  }

  onCreate(onStart: () => (created: SnapshotInfo) => void): void {
    this.#onStart = onStart;
  }

  /** Called when the store's applied mark has changed. */
  onApplied(): void {
    if (this.store.applied.progress === undefined) this.#entryEnded?.resolve();
  }

  /** Starts a snapshot unless one is running. */
  createInBackground(): void {
    if (this.#creating !== undefined) return;
    this.create().then(
      () => {
        this.#loggedFailure = undefined;
      },
      (thrown: unknown) => {
        const code = thrown instanceof RaftctlError ? thrown.code : messageOf(thrown);
        if (code === this.#loggedFailure) return;
        this.#loggedFailure = code;
        this.parts.logger.warn('the snapshot that a peer needs was not taken', { reason: messageOf(thrown) });
      },
    );
  }

  async receive(metadata: SnapshotMetadata): Promise<SnapshotSink> {
    const previous = this.#incoming;
    await previous?.abort();
    if (this.#closed) throw storeClosed();
    if (this.#incoming !== previous) {
      throw new RaftctlError('E_CONFLICT', 'another snapshot is being received', { retryable: true });
    }
    this.#incoming = new IncomingSnapshot(metadata.index, {
      check: (header) => this.#checkHeader(header, metadata),
      clear: () => this.#clearIdleKeyspace(),
      discard: () => this.parts.sweeper.sweepInBackground({ table: this.#idleTable }),
      complete: (header) => {
        this.#staged = header;
      },
    });
    return this.#incoming;
  }

  async stage(header: SnapshotFileHeader, chunks: AsyncIterable<readonly StateRecord[]>): Promise<void> {
    this.#checkHeader(header, header);
    const loader = await this.#clearIdleKeyspace();
    await loadWithinSpace(loader, chunks, this.parts);
    this.#staged = header;
  }

  /** Returns the header of the staged snapshot. The caller must switch to the idle keyspace at once. */
  takeStaged({ index, term }: SnapshotMetadata): SnapshotFileHeader {
    const staged = this.#staged;
    const isStaged = staged?.index === index && staged.term === term;
    assert(isStaged, `the snapshot of index ${index} and term ${term} is installed, but not staged`);
    this.#staged = undefined;
    return staged;
  }

  /** Stops all running work and closes the files. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#entryEnded?.resolve();
    await this.#incoming?.abort();
    await this.#next?.catch(() => undefined);
    await this.#creating?.done.catch(() => undefined);
    await this.#removing;
    await this.parts.catalog.close();
  }

  async #start(): Promise<SnapshotInfo> {
    const onCreated = this.#onStart();
    const done = this.parts.failure.watch(this.#writeFile()).finally(() => {
      this.#creating = undefined;
      this.writtenBytes = 0;
      this.#usedMs = this.parts.clock();
    });
    this.#creating = { index: this.store.flushedApplied, done };
    onCreated(await done);
    return done;
  }

  async #writeFile(): Promise<SnapshotInfo> {
    const { catalog } = this.parts;
    const { header, held, runs } = await this.#holdSnapshot((bytes) => {
      this.writtenBytes += bytes;
    });
    try {
      const existing = catalog.list().find(({ index, term }) => index === header.index && term === header.term);
      return existing ?? (await catalog.add(header, runs));
    } finally {
      held.release();
    }
  }

  /** Reads the applied index and all records in one read transaction, so that they match while writes continue. */
  async #holdSnapshot(onRun?: (bytes: number) => void): Promise<HeldSnapshot> {
    const { environment, clock } = this.parts;
    const held = await this.#holdWholeState();
    const { nodeId, clusterId, incarnation, stateMachine } = this.store.identity;
    try {
      const { applied, keyspace, bootstrapSpec: bootstrap } = readStoredState(environment, held);
      if (applied.index === 0) throw new RaftctlError('E_NOT_BOOTSTRAPPED', `node ${nodeId} has no state yet`);
      const header = { ...applied, clusterId, incarnation, stateMachine, createdMs: clock(), bootstrap };
      return { header, held, runs: this.#runsOf(environment.states[keyspace], held, onRun) };
    } catch (thrown) {
      held.release();
      throw thrown;
    }
  }

  /** Holds the database between two entries. Only this node could finish one that is applied in part. */
  async #holdWholeState(): Promise<HeldTransaction> {
    const { environment, commits } = this.parts;
    for (;;) {
      await Promise.all([commits.settled(), this.#removing]);
      if (this.#closed) throw storeClosed();
      const held = environment.hold();
      if (appliedRecord.read(environment, held)?.progress === undefined) return held;
      held.release();
      this.#entryEnded = Promise.withResolvers();
      this.onApplied();
      await this.#entryEnded.promise;
    }
  }

  async *#runsOf(table: Table, held: HeldTransaction, onRun?: (bytes: number) => void): AsyncGenerator<RecordRun> {
    const { environment } = this.parts;
    for await (const run of scanKeyspace({ environment, table, held, layout: 'chunk', changes: [] })) {
      if (this.#closed) throw storeClosed();
      yield run;
      onRun?.(run.bytes.length);
    }
    // Flushing a file takes long, and the database need not grow meanwhile.
    held.release();
  }

  #checkHeader(header: SnapshotFileHeader, announced: SnapshotMetadata): void {
    const { identity, applied } = this.store;
    const { index, term, confState = emptyConfState() } = header;
    checkSameCluster(identity, header, 'the snapshot');
    const mismatch = formatMismatch('the snapshot', header.formatVersion, 'this node', DATA_FORMAT);
    if (mismatch !== undefined) throw new RaftctlError('E_VERSION_SKEW', mismatch, { hint: sameReleaseHint });
    const hasSameMembers = confStateEqual(confState, announced.confState ?? emptyConfState());
    if (index !== announced.index || term !== announced.term || !hasSameMembers) {
      throw new RaftctlError('E_CORRUPT', 'the snapshot file differs from its announcement in index, term or members', {
        facts: [`file: index ${index}, term ${term}`, `announced: index ${announced.index}, term ${announced.term}`],
      });
    }
    if (index <= applied.index) {
      throw new RaftctlError('E_REFUSED', `the snapshot of index ${index} is too old: applied up to ${applied.index}`);
    }
  }

  get #idleTable(): Table {
    return this.parts.environment.states[idleKeyspace(this.store.keyspace)];
  }

  async #clearIdleKeyspace(): Promise<KeyspaceLoader> {
    const { commits, sweeper } = this.parts;
    this.#staged = undefined;
    // An earlier install queues its own sweep when it settles. That sweep must not run after the new records arrive.
    await commits.settled();
    const table = this.#idleTable;
    await sweeper.sweep({ table });
    return new KeyspaceLoader(commits, table);
  }
}
