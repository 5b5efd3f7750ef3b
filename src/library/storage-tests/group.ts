import assert from 'node:assert/strict';
import {
  type ConfState,
  decodeConfChange,
  EMPTY,
  type Entry,
  emptyConfState,
  isConfChangeEntry,
  type Message,
  RaftError,
  RawNode,
  type Ready,
  type Snapshot,
  type Storage,
  type StorageWrite,
  seededRandom,
  snapshotIndex,
} from '../../raft/index.js';

/** A `Storage` with the writes that the tests need, as in `MemStorage`. Each may return a promise. */
export interface WritableStorage extends Storage {
  /** Stores a Ready. A snapshot replaces log and configuration. Entries replace those from their first index on. */
  write(ready: StorageWrite): unknown;
  /** Stores the configuration. */
  setConfState(confState: ConfState): unknown;
  /** Stores a snapshot of the state at `index`, and keeps the log. */
  createSnapshot(index: number, confState: ConfState, data: Uint8Array): unknown;
  /** Discards entries up to and including `index`. */
  compact(index: number): unknown;
}

/** How the tests get storages. */
export interface StorageHarness<S extends WritableStorage = WritableStorage> {
  /** A new, empty storage. Several are in use at once. */
  create(): S | Promise<S>;
  /** Closes a storage and opens its data again, as after a restart. */
  reopen(storage: S): S | Promise<S>;
  /** Cleans up at the end of a case. */
  close?(storage: S): unknown;
}

/** Cases by name. */
export type Cases = Readonly<Record<string, (harness: StorageHarness) => Promise<void>>>;

export const toBytes = (text: string) => new TextEncoder().encode(text);
export const toText = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

/** A node whose state is the concatenation of its commands. `state` and `applied` survive a restart. */
class Member {
  state = '';
  applied = 0;
  node: RawNode;
  /** Writes until it crashes and restarts. */
  writesLeft = Number.POSITIVE_INFINITY;
  storesAppliedFirst = false;

  constructor(
    readonly id: number,
    public storage: WritableStorage,
  ) {
    this.node = this.#newNode();
  }

  #newNode(): RawNode {
    const { id, applied } = this;
    return new RawNode({ id, applied, electionTick: 10, random: seededRandom(id) }, this.storage);
  }

  async restart(harness: StorageHarness): Promise<void> {
    this.storage = await harness.reopen(this.storage);
    const isBehind = this.applied + 1 < this.storage.firstIndex();
    if (isBehind && this.storage.initialState().snapshot === undefined)
      this.#restore(this.storage.snapshot(0, this.id));
    this.node = this.#newNode();
  }

  /** Handles a Ready, and yields after each write. */
  *handle(ready: Ready, outbox: Message[]): Generator<unknown> {
    const { snapshot, entries, hs } = ready;
    outbox.push(...ready.messages);
    if (snapshot !== undefined) yield this.storage.write({ snapshot, entries: [] });
    if (entries.length > 0) yield this.storage.write({ entries });
    if (hs !== undefined) yield this.storage.write({ entries: [], hs });
    outbox.push(...ready.persistedMessages);
    if (snapshot !== undefined) yield this.#restore(snapshot);
    const light = this.node.advanceAppend(ready);
    outbox.push(...light.messages);
    for (const entry of [...ready.committedEntries, ...light.committedEntries]) {
      if (this.storesAppliedFirst) yield this.#apply(entry);
      if (isConfChangeEntry(entry)) yield this.storage.setConfState(this.node.applyConfChange(decodeConfChange(entry)));
      if (!this.storesAppliedFirst) yield this.#apply(entry);
    }
    this.node.advanceApply();
  }

  #apply(entry: Entry): void {
    assert.equal(entry.index, ++this.applied, `node ${this.id} applies entry ${entry.index} out of order`);
    if (!isConfChangeEntry(entry)) this.state += toText(entry.data);
  }

  #restore(snapshot: Snapshot): void {
    this.state = toText(snapshot.data);
    this.applied = snapshotIndex(snapshot);
  }

  async snapshotAndCompact(): Promise<void> {
    await this.storage.createSnapshot(this.applied, this.node.raft.tracker.toConfState(), toBytes(this.state));
    await this.storage.compact(this.applied);
  }
}

/** Limit on the rounds of messages that one input causes. */
const ROUNDS_MAX = 200;

/** Nodes on the storage under test. Node 1 leads. */
export class Group {
  readonly #members = new Map<number, Member>();
  /** Whether the network delivers a message. */
  delivers: (message: Message) => boolean = () => true;

  private constructor(readonly harness: StorageHarness) {}

  static async ofThree(harness: StorageHarness): Promise<Group> {
    const group = new Group(harness);
    const voters = [1, 2, 3];
    for (const id of voters) await group.start(id, voters);
    group.member(1).node.campaign();
    await group.settle();
    return group;
  }

  async start(id: number, voters: number[] = []): Promise<void> {
    const storage = await this.harness.create();
    if (voters.length > 0) await storage.setConfState({ ...emptyConfState(), voters });
    this.#members.set(id, new Member(id, storage));
  }

  member(id: number): Member {
    return this.#members.get(id) ?? assert.fail(`there is no node ${id}`);
  }

  async propose(command: string): Promise<void> {
    this.member(1).node.propose(EMPTY, toBytes(command));
    await this.settle();
  }

  async tick(ticks: number): Promise<void> {
    for (let i = 0; i < ticks; i++) {
      for (const { node } of this.#members.values()) node.tick();
      await this.settle();
    }
  }

  /** Repairs the network. After `ticks`, all nodes must have this state and these voters. */
  async expectAgreement(state: string, voters = [1, 2, 3], ticks = 8): Promise<void> {
    this.delivers = () => true;
    await this.tick(ticks);
    for (const [id, member] of this.#members) {
      const actual = { id, state: member.state, ...member.node.raft.tracker.toConfState() };
      assert.deepEqual(actual, { id, state, ...emptyConfState(), voters });
    }
  }

  async settle(): Promise<void> {
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const busy = [...this.#members.values()].filter(({ node }) => node.hasReady());
      if (busy.length === 0) return;
      const outbox: Message[] = [];
      for (const member of busy) await this.#work(member, outbox);
      for (const message of outbox) if (this.delivers(message)) this.#deliver(message);
    }
    assert.fail('the nodes never become idle');
  }

  async #work(member: Member, outbox: Message[]): Promise<void> {
    for (const write of member.handle(member.node.ready(), outbox)) {
      await write;
      if (--member.writesLeft === 0) return member.restart(this.harness);
    }
  }

  #deliver(message: Message): void {
    try {
      this.#members.get(message.to)?.node.step(message);
    } catch (thrown) {
      if (!(thrown instanceof RaftError) || thrown.kind !== 'step-peer-not-found') throw thrown;
    }
  }
}
