import type { Random } from '../../src/base/random.js';
import { type ConfState, type Entry, EntryType, type Message, type Snapshot } from '../../src/gen/raft/v1/raft.js';
import { decodeConfChange } from '../../src/raft/conf-change.js';
import { RaftError, type RaftErrorKind } from '../../src/raft/errors.js';
import { isConfChangeEntry } from '../../src/raft/messages.js';
import { RawNode } from '../../src/raft/raw-node.js';
import type { ReadState } from '../../src/raft/read-only.js';
import type { Ready } from '../../src/raft/ready.js';
import { Disk } from './disk.js';
import { type AppliedState, appliedStateOf, metadataOf } from './disk-image.js';
import { payloadOf } from './ledger.js';
import { configOf, type Settings } from './settings.js';
import { hashOf } from './trace.js';

/** Errors that no healthy node throws: no disk here ever loses what was flushed. */
const failures: ReadonlySet<RaftErrorKind> = new Set(['fatal', 'lost-entries', 'commit-conflict']);

/** Log entries kept before a snapshot. */
const KEEP_ENTRIES = 3;

/** A write that is not durable yet. */
interface Unflushed {
  /** The number of its Ready. Undefined for a local snapshot. */
  readonly number: number | undefined;
  /** Messages to send after the flush. */
  readonly messages: readonly Message[];
}

/** Receives the events of a node. Each method may throw to end the run. */
export interface Observer {
  send(message: Message): void;
  /** Called before entries are appended. They follow the snapshot if there is one, otherwise the visible log. */
  stores(node: SimNode, entries: readonly Entry[], snapshot: Snapshot | undefined): void;
  /** Called when the core may have changed, before its Ready is handled. */
  moved(node: SimNode): void;
  applies(node: SimNode, entry: Entry): void;
  reaches(node: SimNode, state: AppliedState): void;
  mayRead(node: SimNode, read: ReadState): void;
}

/** A minimal node around the core, with a simulated disk and state machine. `alive` is undefined while it is down. */
export class SimNode {
  readonly disk: Disk;
  alive: RawNode | undefined;
  /** Oldest first, one for each pending batch of the disk. */
  #unflushed: Unflushed[] = [];
  /** Committed entries that wait for `applyQueued`, oldest first. */
  #queued: Entry[] = [];

  constructor(
    readonly id: number,
    readonly settings: Settings,
    readonly random: Random,
    readonly observer: Observer,
    start: Snapshot,
  ) {
    this.disk = new Disk(start);
  }

  get queuedCount(): number {
    return this.#queued.length;
  }

  /** Starts from what is on the disk. */
  start(): void {
    const { applied } = this.disk.visible;
    this.alive = new RawNode(configOf(this.settings, this.id, applied.index, this.random), this.disk);
    this.work();
  }

  /** Cuts the power. The first `survivors` pending writes reach the disk. */
  crash(survivors: number): void {
    this.alive = undefined;
    this.#unflushed = [];
    this.#queued = [];
    this.disk.crash(survivors);
  }

  /** Gives the core one input and handles its output. Ignores refusals, except the kinds in `failures`. */
  input(act: (node: RawNode) => void): void {
    if (this.alive === undefined) return;
    try {
      act(this.alive);
    } catch (error) {
      if (!(error instanceof RaftError) || failures.has(error.kind)) throw error;
    }
    this.work();
  }

  /** The disk has written the oldest batches. */
  flush(count: number): void {
    this.disk.flush(count);
    const done = this.#unflushed.splice(0, count);
    const newest = done.findLast(({ number }) => number !== undefined)?.number;
    if (newest === undefined || this.alive === undefined || !this.settings.asynchronous) return;
    this.alive.onPersistReady(newest);
    for (const { messages } of done) this.#send(messages);
    this.work();
  }

  /** The state machine applies the oldest queued entries. */
  applyQueued(count: number): void {
    this.input((node) => {
      this.#applyAndWrite(node, this.#queued.splice(0, count));
      node.advanceApplyTo(this.disk.visible.applied.index);
    });
  }

  /** Takes a snapshot of the applied state and compacts the log. */
  compact(): void {
    this.disk.snapshotWanted = false;
    const { applied, snapshot } = this.disk.visible;
    if (this.alive === undefined || applied.index <= metadataOf(snapshot).index) return;
    const { index, confState } = applied;
    const metadata = { index, term: this.disk.term(index), confState };
    const own = { data: new TextEncoder().encode(applied.hash), metadata };
    this.disk.write({ compactTo: { snapshot: own, keep: KEEP_ENTRIES } });
    this.#unflushed.push({ number: undefined, messages: [] });
  }

  /** Handles all pending Readys. */
  work(): void {
    while (this.alive?.hasReady()) {
      const node = this.alive;
      const ready = node.ready();
      this.observer.moved(this);
      for (const read of ready.readStates) this.observer.mayRead(this, read);
      if (this.settings.asynchronous) this.#carryAsynchronously(node, ready);
      else this.#carryAndWait(node, ready);
    }
    if (this.disk.snapshotWanted) this.compact();
    if (this.alive !== undefined) this.observer.moved(this);
  }

  /** The write of this Ready and the next input overlap. */
  #carryAsynchronously(node: RawNode, ready: Ready): void {
    this.#send(ready.messages);
    this.#write(node, ready);
    this.#unflushed.push({ number: ready.number, messages: ready.persistedMessages });
    node.advanceAppendAsync(ready);
    node.advanceApplyTo(this.disk.visible.applied.index);
  }

  /** Nothing else happens before the write is durable. */
  #carryAndWait(node: RawNode, ready: Ready): void {
    this.#send(ready.messages);
    this.#write(node, ready);
    this.disk.flush(this.disk.pendingCount);
    this.#unflushed = [];
    this.#send(ready.persistedMessages);
    const light = this.settings.queuesEntries ? node.advanceAppend(ready) : node.advance(ready);
    this.observer.moved(this);
    this.#send(light.messages);
    const entries = this.#queue(light.committedEntries);
    if (entries.length === 0) return;
    this.#applyAndWrite(node, entries);
    node.advanceApply();
  }

  /** Queues the entries if the state machine is slow. Returns those that must be applied now. */
  #queue(entries: readonly Entry[]): readonly Entry[] {
    if (!this.settings.queuesEntries) return entries;
    this.#queued.push(...entries);
    return [];
  }

  /** Empties the queue before a snapshot. With guarded changes, the application may still report the older changes. */
  #supersedeQueue(node: RawNode): void {
    const changes = this.#queued.splice(0).filter(isConfChangeEntry);
    if (!this.settings.config.guardConfChanges || this.random() < 0.5) return;
    for (const entry of changes) node.applyConfChange(decodeConfChange(entry));
  }

  #applyAndWrite(node: RawNode, entries: readonly Entry[]): void {
    this.disk.write({ applied: this.#apply(node, this.disk.visible.applied, entries) });
    this.#unflushed.push({ number: undefined, messages: [] });
  }

  /** Writes the Ready and the state machine's changes in one batch. */
  #write(node: RawNode, { hs, snapshot, entries, committedEntries }: Ready): void {
    const start = snapshot === undefined ? this.disk.visible.applied : appliedStateOf(snapshot);
    if (snapshot !== undefined) {
      this.#supersedeQueue(node);
      this.observer.reaches(this, { ...start, confState: node.raft.tracker.conf.toConfState() });
    }
    const applied = this.#apply(node, start, this.#queue(committedEntries));
    this.observer.stores(this, entries, snapshot);
    this.disk.write({ hardState: hs, snapshot, entries, applied });
  }

  /** Applies entries in order, including configuration changes. */
  #apply(node: RawNode, start: AppliedState, entries: readonly Entry[]): AppliedState {
    let state = start;
    for (const entry of entries) {
      this.observer.applies(this, entry);
      const confState =
        entry.entryType === EntryType.NORMAL ? state.confState : this.#change(node, entry, state.confState);
      state = { index: entry.index, hash: hashOf(`${state.hash} ${entry.term} ${payloadOf(entry)}`), confState };
      this.observer.reaches(this, state);
    }
    return state;
  }

  /** A change that does not fit the configuration any more is the same no-op on every node. */
  #change(node: RawNode, entry: Entry, before: ConfState): ConfState {
    try {
      return node.applyConfChange(decodeConfChange(entry));
    } catch (error) {
      if (error instanceof RaftError && error.kind === 'conf-change') return before;
      throw error;
    }
  }

  #send(messages: readonly Message[]): void {
    for (const message of messages) this.observer.send(message);
  }
}
