import { type ConfState, type Entry, EntryType, type Message, MessageType } from '../../src/gen/raft/v1/raft.js';
import { confStateEqual } from '../../src/raft/conf-change.js';
import type { RaftLog } from '../../src/raft/raft-log.js';
import type { ReadState } from '../../src/raft/read-only.js';
import type { AppliedState } from './disk-image.js';

/** A broken Raft invariant. It ends the run. */
export class Violation extends Error {
  override readonly name = 'Violation';
}

/** @throws Violation */
export function hold(condition: boolean, rule: string, facts: () => string): asserts condition {
  if (!condition) throw new Violation(`${rule}: ${facts()}`);
}

interface Committed {
  readonly term: number;
  /** The term of the leader that committed the entry. */
  readonly committedIn: number;
  readonly payload: string;
}

/** The parts of a leader that the ledger checks. */
interface Leading {
  readonly term: number;
  readonly raftLog: Pick<RaftLog, 'firstIndex' | 'term'>;
}

/** An append-only record of facts from all nodes that must stay true. Each new fact is checked against it. */
export class Ledger {
  readonly #leaders = new Map<number, number>();
  readonly #votes = new Map<string, number>();
  readonly #entries = new Map<string, string>();
  readonly #committed = new Map<number, Committed>();
  readonly #stateHashes = new Map<number, string>();
  readonly #configurations = new Map<number, ConfState>();
  /** The commit index at the start of each read, by its context. */
  readonly #reads = new Map<string, number>();
  committedIndex = 0;

  /** I1, election safety: at most one leader per term. */
  leads(id: number, term: number): void {
    const other = this.#leaders.get(term) ?? id;
    hold(other === id, 'I1 election safety', () => `nodes ${other} and ${id} both lead term ${term}`);
    this.#leaders.set(term, id);
  }

  /** The leader of a term, if there was one. */
  leaderOf(term: number): number | undefined {
    return this.#leaders.get(term);
  }

  get leaderChanges(): number {
    return this.#leaders.size;
  }

  /** A vote that was sent is final, even across crashes. */
  sends(message: Message): void {
    if (message.msgType !== MessageType.REQUEST_VOTE_RESPONSE || message.reject) return;
    const key = `${message.from}@${message.term}`;
    const earlier = this.#votes.get(key) ?? message.to;
    hold(
      earlier === message.to,
      'I1 one vote a term',
      () => `node ${message.from} voted for ${earlier} and ${message.to} in ${message.term}`,
    );
    this.#votes.set(key, message.to);
  }

  /** The candidate to which a node has sent its vote, if any. */
  votedFor(id: number, term: number): number | undefined {
    return this.#votes.get(`${id}@${term}`);
  }

  /** I2, log matching: index and term determine the entry and the previous term, and so the whole prefix. */
  stores(id: number, entry: Entry, previousTerm: number): void {
    const key = `${entry.term}/${entry.index}`;
    const content = `${previousTerm} ${payloadOf(entry)}`;
    const known = this.#entries.get(key) ?? content;
    hold(known === content, 'I2 log matching', () => `${key} on node ${id} is "${content}", elsewhere "${known}"`);
    this.#entries.set(key, content);
  }

  /** Records the entry after `committedIndex` as committed. */
  commits(entry: Entry, committedIn: number): void {
    this.#committed.set(entry.index, { term: entry.term, committedIn, payload: payloadOf(entry) });
    this.committedIndex = entry.index;
  }

  /** Sets the index of the initial snapshot. */
  begins(index: number): void {
    this.committedIndex = index;
  }

  /** The term of a committed entry. Undefined if it was committed before the run. */
  committedTerm(index: number): number | undefined {
    return this.#committed.get(index)?.term;
  }

  /**
   * I3, leader completeness: a leader has all entries committed in earlier terms. A leader elected by delayed votes may
   * lack entries that a later term has committed.
   */
  isComplete(id: number, { term, raftLog }: Leading): void {
    for (let index = raftLog.firstIndex(); index <= this.committedIndex; index++) {
      const committed = this.#committed.get(index);
      if (committed === undefined || committed.committedIn >= term) continue;
      hold(
        raftLog.term(index) === committed.term,
        'I3 leader completeness',
        () => `leader ${id} of ${term} lacks ${committed.term}/${index}`,
      );
    }
  }

  /** I4, state machine safety: all nodes apply the same entry at an index, and nothing that is not committed. */
  applies(id: number, entry: Entry): void {
    const committed = this.#committed.get(entry.index);
    hold(
      committed !== undefined,
      'I4 only what is committed is applied',
      () => `node ${id} applies ${entry.term}/${entry.index}`,
    );
    hold(
      committed.term === entry.term && committed.payload === payloadOf(entry),
      'I4 state machine safety',
      () => `node ${id} applies ${entry.term}/${entry.index}, committed is ${committed.term}/${entry.index}`,
    );
  }

  readBegins(context: Uint8Array): void {
    this.#reads.set(String(context), this.committedIndex);
  }

  /** A read sees every entry that was committed before the read began. */
  mayRead(id: number, { index, requestContext }: ReadState): void {
    const needed = this.#reads.get(String(requestContext));
    hold(needed !== undefined && index >= needed, 'no stale read', () => `node ${id} reads ${index}, not ${needed}`);
  }

  /** I4 and I8: state and configuration at an applied index are the same on every node. */
  reaches(id: number, { index, hash, confState }: AppliedState): void {
    const known = this.#stateHashes.get(index) ?? hash;
    hold(known === hash, 'I4 equal state', () => `node ${id} at ${index}`);
    this.#stateHashes.set(index, hash);
    const configuration = this.#configurations.get(index) ?? confState;
    hold(confStateEqual(configuration, confState), 'I8 equal configuration', () => `node ${id} at ${index}`);
    this.#configurations.set(index, confState);
  }
}

/** The type and data of an entry, as text. */
export function payloadOf({ entryType, data }: Entry): string {
  return `${EntryType[entryType]} ${Array.from(data, (byte) => byte.toString(16).padStart(2, '0')).join('')}`;
}
