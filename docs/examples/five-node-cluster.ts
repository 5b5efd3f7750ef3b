import {
  decodeConfChange,
  type Entry,
  EntryType,
  MemStorage,
  type Message,
  RaftError,
  RawNode,
  seededRandom,
} from 'raftctl/raft';

const toBytes = (text: string) => new TextEncoder().encode(text);
const toText = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

/** The outcome of a proposal. `unknown`: its node lost leadership first, but it may still be committed. */
export type Outcome = 'applied' | 'unknown';

/** One node: a core, its storage, and a table as its state machine. */
class Member {
  readonly table = new Map<string, string>();
  readonly node: RawNode;
  readonly #waiting = new Map<string, (outcome: Outcome) => void>();
  #proposals = 0;

  constructor(
    readonly id: number,
    readonly storage: MemStorage,
    private readonly send: (message: Message) => void,
  ) {
    // Each node has its own seed, so that timeouts differ. The table starts empty, so the whole log is applied.
    this.node = new RawNode({ id, random: seededRandom(id) }, storage);
  }

  /** @throws ProposalDroppedError if this node does not lead */
  put(key: string, value: string, done: (outcome: Outcome) => void): void {
    const id = `${this.id}/${++this.#proposals}`;
    this.node.propose(toBytes(id), toBytes(JSON.stringify([key, value])));
    this.#waiting.set(id, done);
  }

  /** Handles every Ready. */
  work(): void {
    while (this.node.hasReady()) {
      const ready = this.node.ready();
      if (ready.ss !== undefined && ready.ss.raftState !== 'leader') this.#giveUp();
      // A leader's messages need not wait for its own disk.
      ready.messages.forEach(this.send);
      this.storage.write(ready);
      // Votes and acknowledgements must wait until the write is durable.
      ready.persistedMessages.forEach(this.send);
      const light = this.node.advanceAppend(ready);
      light.messages.forEach(this.send);
      for (const entry of [...ready.committedEntries, ...light.committedEntries]) this.#apply(entry);
      this.node.advanceApply();
    }
  }

  #apply(entry: Entry): void {
    if (entry.entryType !== EntryType.NORMAL) {
      this.storage.setConfState(this.node.applyConfChange(decodeConfChange(entry)));
    } else if (entry.data.length > 0) {
      const [key, value] = JSON.parse(toText(entry.data)) as [string, string];
      this.table.set(key, value);
      const id = toText(entry.context);
      this.#waiting.get(id)?.('applied');
      this.#waiting.delete(id);
    }
  }

  /** Callers must ask the next leader. */
  #giveUp(): void {
    for (const done of this.#waiting.values()) done('unknown');
    this.#waiting.clear();
  }
}

/** Five nodes in one process. The network drops messages to a node that is down. */
export class FiveNodeCluster {
  readonly #members = new Map<number, Member>();
  readonly #storages = new Map<number, MemStorage>();
  #flying: Message[] = [];

  constructor() {
    const voters = [1, 2, 3, 4, 5];
    for (const id of voters) {
      this.#storages.set(id, MemStorage.withConfState({ voters }));
      this.start(id);
    }
  }

  /** Starts a node from what is in its storage. */
  start(id: number): void {
    const storage = this.#storages.get(id);
    if (storage === undefined) throw new Error(`there is no node ${id}`);
    this.#members.set(id, new Member(id, storage, (message) => this.#flying.push(message)));
  }

  /** Takes a node down; its storage stays. */
  stop(id: number): void {
    this.#members.delete(id);
  }

  /** The id of the leader of the newest term, if there is one. */
  get leader(): number | undefined {
    const leaders = [...this.#members.values()].filter(({ node }) => node.raft.role === 'leader');
    return leaders.sort((left, right) => right.node.raft.term - left.node.raft.term)[0]?.id;
  }

  /** Ticks every node and delivers the resulting messages. */
  tick(): void {
    for (const { node } of this.#members.values()) node.tick();
    this.#settle();
  }

  /** Ticks until there is a leader. */
  elect(ticksMax = 1000): number {
    for (let ticks = 0; ticks < ticksMax; ticks++) {
      const { leader } = this;
      if (leader !== undefined) return leader;
      this.tick();
    }
    throw new Error(`no leader after ${ticksMax} ticks`);
  }

  /** Puts a value through the leader. */
  put(key: string, value: string, done: (outcome: Outcome) => void): void {
    this.#member(this.elect()).put(key, value, done);
    this.#settle();
  }

  /** The contents of a node's table. */
  table(id: number): ReadonlyMap<string, string> {
    return this.#member(id).table;
  }

  #member(id: number): Member {
    const member = this.#members.get(id);
    if (member === undefined) throw new Error(`node ${id} is down`);
    return member;
  }

  /** Delivers messages until the queue is empty. */
  #settle(): void {
    for (;;) {
      for (const member of this.#members.values()) member.work();
      const arriving = this.#flying;
      if (arriving.length === 0) return;
      this.#flying = [];
      for (const message of arriving) this.#deliver(message);
    }
  }

  #deliver(message: Message): void {
    try {
      this.#members.get(message.to)?.node.step(message);
    } catch (error) {
      // A refused message changes nothing, and the sender retries.
      if (!(error instanceof RaftError) || !['step-peer-not-found', 'proposal-dropped'].includes(error.kind))
        throw error;
    }
  }
}
