import { assert } from '../../base/assert.js';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { ConfState, SnapshotMetadata } from '../../gen/raft/v1/raft.js';
import type { SnapshotInfo } from '../../gen/raftctl/v1/cluster.js';
import type { SnapshotFileHeader, SnapshotRecord } from '../../gen/raftctl/v1/storage.js';
import type { NodeIdentity, SnapshotSink, SnapshotSource, SnapshotStore, StateRecord } from '../../node/ports.js';
import type { Environment, KeyspaceNumber } from '../database/environment.js';
import { type CarriedRecord, CHECKSUM_BYTES, sealInto } from '../database/sealed-record.js';
import type { DiskFailure } from '../directory/disk-failure.js';
import type { CommitQueue } from '../journal/commit-queue.js';
import type { Sweeper } from '../journal/sweeper.js';
import { STAGED_BYTES } from '../limits.js';
import type { SnapshotCatalog } from './catalog.js';
import { createSnapshot } from './create.js';
import { IncomingSnapshot } from './receive.js';

/** A received snapshot whose records lie in the keyspace that is not live. */
export interface StagedSnapshot {
  readonly header: SnapshotFileHeader;
  readonly keyspace: KeyspaceNumber;
}

export interface NodeSnapshotsOptions {
  readonly environment: Environment;
  readonly commits: CommitQueue;
  readonly sweeper: Sweeper;
  readonly catalog: SnapshotCatalog;
  readonly nowMs: () => number;
  readonly identity: () => NodeIdentity;
  /** Keyspace and index that apply works on, flushed or not. */
  readonly live: () => { keyspace: KeyspaceNumber; index: number };
  /** As `LogStore.flushedApplied`. */
  readonly flushedIndex: () => number;
  readonly failure: DiskFailure;
  readonly logger: Logger;
}

/** The snapshots of a node: taken, kept, received and staged. */
export class NodeSnapshots implements SnapshotStore {
  #creating: { readonly index: number; readonly done: Promise<SnapshotInfo> } | undefined;
  #next: Promise<SnapshotInfo> | undefined;
  #incoming: IncomingSnapshot | undefined;
  #staged: StagedSnapshot | undefined;
  /** Chunks of a received snapshot that the database was not given yet. */
  #gathered: SealedChunk[] = [];
  #gatheredBytes = 0;
  /** Resolves when the database has what it was given. */
  #loaded = Promise.resolve();
  /** Buffers of chunks that the database has. */
  #spare: Buffer[] = [];
  #closed = false;
  #mayCreate: () => void = () => {};
  /** Why the last one in the background was not taken: who needs it asks several times a second, and is told once. */
  #missing: string | undefined;

  constructor(private readonly options: NodeSnapshotsOptions) {}

  list(): readonly SnapshotInfo[] {
    return this.options.catalog.list();
  }

  get stateBytes(): number {
    const { environment, live } = this.options;
    return this.#closed ? 0 : environment.states[live().keyspace].bytes;
  }

  open(index: number): SnapshotSource | undefined {
    return this.options.catalog.open(index);
  }

  /** One that runs already is shared, unless the state has moved on since it began: then the next one is, behind it. */
  create(): Promise<SnapshotInfo> {
    const index = this.options.flushedIndex();
    if (this.#creating === undefined) return this.#next ?? this.#create(index);
    if (this.#creating.index >= index) return this.#creating.done;
    this.#next ??= this.#creating.done
      .catch(() => undefined)
      .then(() => {
        this.#next = undefined;
        return this.#create(this.options.flushedIndex());
      });
    return this.#next;
  }

  guard(check: () => void): void {
    this.#mayCreate = check;
  }

  /** Takes one for whoever asks again later; does nothing while one is taken. */
  createInBackground(): void {
    if (this.#creating !== undefined) return;
    this.create().then(
      () => {
        this.#missing = undefined;
      },
      (thrown: unknown) => {
        const code = thrown instanceof RaftctlError ? thrown.code : messageOf(thrown);
        if (code === this.#missing) return;
        this.#missing = code;
        this.options.logger.warn('the snapshot that a peer needs was not taken', { reason: messageOf(thrown) });
      },
    );
  }

  async receive(metadata: SnapshotMetadata): Promise<SnapshotSink> {
    const before = this.#incoming;
    await before?.abort();
    if (this.#closed) throw new RaftctlError('E_STOPPED', 'the node stops');
    if (this.#incoming !== before) {
      throw new RaftctlError('E_CONFLICT', 'another snapshot is received instead', { retryable: true });
    }
    const incoming = new IncomingSnapshot(metadata, {
      check: (header) => this.#check(header, metadata),
      clear: () => this.#clearIdle(),
      load: (records) => this.#load(records),
      complete: async (header) => {
        await this.#loadGathered();
        await this.options.commits.settled();
        this.#spare = [];
        this.#staged = { header, keyspace: this.#idle() };
      },
    });
    this.#incoming = incoming;
    return incoming;
  }

  /** Gives out the staged snapshot, to be switched to now. */
  takeStaged({ index, term }: SnapshotMetadata): StagedSnapshot {
    const staged = this.#staged;
    assert(
      staged !== undefined && staged.header.index === index && staged.header.term === term,
      `the snapshot of index ${index} and term ${term} is installed, but not staged`,
    );
    this.#staged = undefined;
    return staged;
  }

  /** Ends what runs and lets go of the files. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#incoming?.abort();
    await this.#next?.catch(() => undefined);
    await this.#creating?.done.catch(() => undefined);
    await this.options.catalog.close();
  }

  async #create(index: number): Promise<SnapshotInfo> {
    this.#mayCreate();
    const { environment, commits, catalog, identity, nowMs, failure } = this.options;
    const isStopped = () => this.#closed;
    const created = commits
      .settled()
      .then(() => createSnapshot({ environment, catalog, identity: identity(), nowMs: nowMs(), isStopped }));
    const done = failure.watch(created).finally(() => {
      this.#creating = undefined;
    });
    this.#creating = { index, done };
    return done;
  }

  #idle(): KeyspaceNumber {
    return this.options.live().keyspace === 0 ? 1 : 0;
  }

  #check(header: SnapshotFileHeader, metadata: SnapshotMetadata): void {
    const { clusterId, stateMachine } = this.options.identity();
    // A fresh node joins a cluster by its snapshot.
    if (clusterId !== '' && header.clusterId !== clusterId) {
      throw new RaftctlError(
        'E_WRONG_CLUSTER',
        `the snapshot is of cluster ${header.clusterId}, this node is of ${clusterId}`,
      );
    }
    if (header.stateMachine !== stateMachine) {
      throw new RaftctlError(
        'E_WRONG_STATE_MACHINE',
        `the snapshot is of a ${header.stateMachine}, this node has a ${stateMachine}`,
      );
    }
    const same = header.index === metadata.index && header.term === metadata.term;
    if (!same || !sameConfState(header.confState, metadata.confState)) {
      const found = `index ${header.index}, term ${header.term}`;
      throw new RaftctlError(
        'E_CORRUPT',
        `the snapshot file is of ${found}; what was announced is of index ${metadata.index}, term ${metadata.term}, or of other members`,
      );
    }
    const { index } = this.options.live();
    if (header.index <= index) {
      throw new RaftctlError(
        'E_REFUSED',
        `the snapshot of index ${header.index} is of no use here: applied up to ${index}`,
      );
    }
  }

  /** The keyspace that is not live becomes empty; nothing that was staged there can be installed any more. */
  async #clearIdle(): Promise<void> {
    this.#staged = undefined;
    this.#gathered = [];
    this.#gatheredBytes = 0;
    this.#loaded = Promise.resolve();
    // What an install has left there is swept once the database knows of it: before this, not behind it.
    await this.options.commits.settled();
    return this.options.sweeper.sweep({ table: this.options.environment.states[this.#idle()] });
  }

  /** While one transaction is written the next chunks gather, and become one as well: a flush for each would take longer than the rest. */
  async #load(records: readonly SnapshotRecord[]): Promise<void> {
    const chunk = sealChunk(records, this.#spare.pop());
    this.#gathered.push(chunk);
    for (const { value } of chunk.records) this.#gatheredBytes += value.length;
    if (this.#gatheredBytes >= STAGED_BYTES) await this.#loadGathered();
  }

  /** Hands the database what has gathered, once it has what was handed to it before. */
  async #loadGathered(): Promise<void> {
    const table = this.options.environment.states[this.#idle()];
    const chunks = this.#gathered;
    this.#gathered = [];
    this.#gatheredBytes = 0;
    await this.#loaded;
    this.#loaded = this.options.commits.load((batch) => {
      for (const { records } of chunks) for (const { key, value } of records) batch.put(table, key, value);
    });
    this.#loaded.then(
      () => this.#spare.push(...chunks.map(({ buffer }) => buffer)),
      // Whoever hands over the next ones, or completes the snapshot, hears of it.
      () => undefined,
    );
  }
}

function sameConfState(a: ConfState | undefined, b: ConfState | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  const sameIds = (x: readonly number[], y: readonly number[]) =>
    x.length === y.length && new Set([...x, ...y]).size === x.length;
  return (
    sameIds(a.voters, b.voters) &&
    sameIds(a.learners, b.learners) &&
    sameIds(a.votersOutgoing, b.votersOutgoing) &&
    sameIds(a.learnersNext, b.learnersNext) &&
    a.autoLeave === b.autoLeave
  );
}

/** Records as they lie in the database, and the buffer that their values share. */
export interface SealedChunk {
  readonly records: readonly StateRecord[];
  /** The database's until it has them. */
  readonly buffer: Buffer;
}

/** @param spare a buffer that may be used again: V8 looks through its whole heap whenever some tens of megabytes were made anew */
export function sealChunk(records: readonly CarriedRecord[], spare: Buffer = Buffer.alloc(0)): SealedChunk {
  let bytes = 0;
  for (const { value } of records) bytes += CHECKSUM_BYTES + value.length;
  const buffer = spare.length < bytes ? Buffer.allocUnsafeSlow(bytes) : spare;
  let end = 0;
  const sealed = records.map((record) => {
    const start = end;
    end += CHECKSUM_BYTES + record.value.length;
    const value = buffer.subarray(start, end);
    sealInto(value, record);
    return { key: Uint8Array.prototype.slice.call(record.key), value };
  });
  return { records: sealed, buffer };
}
