import { type Entry, EntryType, MemStorage, RawNode } from 'raftctl/raft';

const toBytes = (text: string) => new TextEncoder().encode(text);
const toText = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

/** The smallest group: one voter, in memory, with a table as its state machine. `five-node-cluster.ts` adds peers. */
export class SingleNode {
  readonly table = new Map<string, string>();
  readonly #storage = MemStorage.withConfState({ voters: [1] });
  readonly #node = new RawNode({ id: 1 }, this.#storage);
  /** Callbacks by proposal id. The id is part of the entry: match results by id, never by order. */
  readonly #waiting = new Map<string, () => void>();
  #proposals = 0;

  constructor() {
    // There is no other candidate, so there is no need to wait for a timeout.
    this.#node.campaign();
    this.#work();
  }

  /** Puts a value under a key; `done` is called once that is committed and applied. */
  put(key: string, value: string, done: () => void): void {
    const id = String(++this.#proposals);
    this.#node.propose(toBytes(id), toBytes(JSON.stringify([key, value])));
    this.#waiting.set(id, done);
    this.#work();
  }

  /** Handles every Ready in this order: write, report it durable, apply. */
  #work(): void {
    while (this.#node.hasReady()) {
      const ready = this.#node.ready();
      this.#storage.write(ready);
      const light = this.#node.advanceAppend(ready);
      for (const entry of [...ready.committedEntries, ...light.committedEntries]) this.#apply(entry);
      this.#node.advanceApply();
    }
  }

  #apply({ entryType, data, context }: Entry): void {
    // Skip a new leader's empty entry.
    if (entryType !== EntryType.NORMAL || data.length === 0) return;
    const [key, value] = JSON.parse(toText(data)) as [string, string];
    this.table.set(key, value);
    const id = toText(context);
    this.#waiting.get(id)?.();
    this.#waiting.delete(id);
  }
}
