import type { Entry, HardState, Message } from '../gen/raft/v1/raft.js';
import { NO_LIMIT } from './counts.js';
import { FatalRaftError } from './errors.js';
import { snapshotIndex } from './messages.js';
import type { Raft, SoftState } from './raft.js';
import type { ReadState } from './read-only.js';
import type { LightReady, Ready, ReadyRecord } from './ready.js';
import { step } from './step.js';
import { traceState } from './trace.js';

/**
 * Remembers what was handed out: what the application knows already, which Readys it has taken over, and which of them are durable.
 *
 * A Ready goes through three stages: handed out (`take`), taken over (`accept`: storage can read what it holds), durable (`persist`).
 * One at most is handed out and not taken over; any number may be on its way to the disk.
 */
export class Handout {
  #number = 0;
  #softState: SoftState;
  #hardState: HardState;
  /** Index up to which committed entries were handed out. */
  commitSince: number;
  #open: Ready | undefined;
  /** Of the Readys of which something becomes true when they are durable. */
  #records: ReadyRecord[] = [];

  constructor(private readonly raft: Raft) {
    this.#softState = raft.softState;
    this.#hardState = raft.hardState;
    this.commitSince = raft.raftLog.applied;
  }

  /** Leader and role, where the application has not been told yet. */
  softStateChange(): SoftState | undefined {
    const { leaderId, role } = this.raft;
    if (leaderId === this.#softState.leaderId && role === this.#softState.raftState) return undefined;
    return this.raft.softState;
  }

  /** Term, vote and commit, where the application has not been told yet. */
  hardStateChange(): HardState | undefined {
    const { raft } = this;
    const known = this.#hardState;
    if (raft.term === known.term && raft.vote === known.vote && raft.raftLog.committed === known.commit)
      return undefined;
    return raft.hardState;
  }

  hasCommitted(): boolean {
    return this.raft.raftLog.hasNextEntriesSince(this.commitSince);
  }

  /** Everything that waits, as a Ready. Takes it from the node. */
  take(): Ready {
    const { raft } = this;
    this.#refuseAfterFailure();
    if (this.#open !== undefined)
      throw new FatalRaftError(`ready() was called before Ready ${this.#open.number} was advanced`);
    const committedEntries = this.#takeCommitted();
    const { snapshot } = raft.raftLog.unstable;
    if (snapshot !== undefined) this.commitSince = Math.max(this.commitSince, snapshotIndex(snapshot));
    const entries = raft.raftLog.unstable.all();
    const ss = this.softStateChange();
    const hs = this.hardStateChange();
    const messages = takeMessages(raft);
    const afterAppend = takeAfterAppend(raft);
    const leads = raft.role === 'leader';
    const ready: Ready = {
      number: ++this.#number,
      ss,
      hs,
      readStates: takeReadStates(raft),
      entries,
      snapshot,
      committedEntries,
      messages: leads ? messages : [],
      persistedMessages: leads ? afterAppend.toOthers : joined(messages, afterAppend.toOthers),
      mustSync:
        entries.length > 0 ||
        snapshot !== undefined ||
        raft.term !== this.#hardState.term ||
        raft.vote !== this.#hardState.vote,
    };
    if (entries.length > 0 || snapshot !== undefined || afterAppend.toSelf.length > 0) {
      const record = recordOf(ready, afterAppend.toSelf);
      if (this.#records.length === 0) this.#records = [record];
      else this.#records.push(record);
    }
    this.#open = ready;
    traceState(raft, 'Ready');
    return ready;
  }

  /** The application has taken over what a Ready holds: storage can read it from now on. */
  accept(ready: Ready): void {
    const open = this.#open;
    if (open === undefined || open.number !== ready.number) {
      throw new FatalRaftError(
        `Ready ${ready.number} is advanced, but ${open === undefined ? 'none' : open.number} is open`,
      );
    }
    this.#open = undefined;
    if (ready.ss !== undefined) this.#softState = ready.ss;
    if (ready.hs !== undefined) this.#hardState = ready.hs;
    const record = lastOf(this.#records);
    if (record === undefined || record.number !== ready.number) return;
    const { raftLog } = this.raft;
    if (record.snapshotIndex !== 0) raftLog.stableSnapshot(record.snapshotIndex);
    if (record.lastEntry !== 0) raftLog.unstable.stableEntries(record.lastEntry, record.lastTerm);
  }

  /** Number of the newest Ready that was taken over. */
  get acceptedNumber(): number {
    return this.#open === undefined ? this.#number : this.#number - 1;
  }

  /**
   * Readys up to `number` are durable. Their votes and acknowledgements to this node itself count from now on.
   * @param onSnapshot called with the index of a snapshot that has become durable
   */
  persist(number: number, onSnapshot: (index: number) => void): void {
    if (!(number <= this.acceptedNumber))
      throw new FatalRaftError(`Ready ${number} is reported durable, but was not taken over`);
    const done = this.#takeRecords(number);
    if (done.length === 0) return;
    let bound = NO_LIMIT;
    for (const { firstEntry } of this.#records) if (firstEntry !== 0 && firstEntry < bound) bound = firstEntry;
    for (const record of done) {
      if (record.snapshotIndex !== 0) {
        this.raft.raftLog.persistSnapshot(record.snapshotIndex);
        onSnapshot(record.snapshotIndex);
      }
      if (record.lastEntry !== 0) this.raft.raftLog.maybePersist(record.lastEntry, record.lastTerm, bound);
    }
    for (const { toSelf } of done) {
      for (const message of toSelf) step(this.raft, message);
    }
  }

  /** Records of the Readys up to `number`, oldest first; as a rule these are all there are. */
  #takeRecords(number: number): readonly ReadyRecord[] {
    const records = this.#records;
    if (records.length === 0) return records;
    const waiting = records.findIndex((record) => record.number > number);
    if (waiting >= 0) return records.splice(0, waiting);
    this.#records = [];
    return records;
  }

  /** What has come up since the last Ready was taken over and may be done at once. */
  takeLight(): LightReady {
    const { raft } = this;
    this.#refuseAfterFailure();
    const committedEntries = this.#takeCommitted();
    const { committed } = raft.raftLog;
    const { term, vote, commit } = this.#hardState;
    if (committed !== commit) this.#hardState = { term, vote, commit: committed };
    return {
      commitIndex: committed === commit ? undefined : committed,
      committedEntries,
      // What others than a leader send waits for a Ready, as it must be durable before it leaves.
      messages: raft.role === 'leader' ? takeMessages(raft) : [],
    };
  }

  /** Whatever a failure of storage has left half done stays inside. */
  #refuseAfterFailure(): void {
    const { failure } = this.raft.raftLog;
    if (failure !== undefined) throw failure;
  }

  #takeCommitted(): Entry[] {
    const { raft } = this;
    const entries = raft.raftLog.nextEntriesSince(this.commitSince, raft.maxCommittedSizePerReady);
    const last = lastOf(entries);
    if (last === undefined) return entries;
    this.commitSince = last.index;
    if (raft.role === 'leader') raft.handedOut.push({ index: last.index, bytes: countedBytes(raft, entries) });
    return entries;
  }
}

/** Bytes of the entries that count towards this leader's quota. */
function countedBytes(raft: Raft, entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) {
    if (entry.index > raft.uncommittedTail) bytes += entry.data.length;
  }
  return bytes;
}

// A list that is empty stays where it is: to write to a node that lives long costs more than to look at it.

function takeMessages(raft: Raft): Message[] {
  const { messages } = raft;
  if (messages.length === 0) return [];
  raft.messages = [];
  return messages;
}

function takeReadStates(raft: Raft): ReadState[] {
  const { readStates } = raft;
  if (readStates.length === 0) return [];
  raft.readStates = [];
  return readStates;
}

function takeAfterAppend(raft: Raft): { toOthers: Message[]; toSelf: Message[] } {
  const waiting = raft.messagesAfterAppend;
  if (waiting.length === 0) return { toOthers: [], toSelf: [] };
  raft.messagesAfterAppend = [];
  let toSelf = 0;
  for (const message of waiting) if (message.to === raft.id) toSelf++;
  // As a rule they all go one way: those of a leader to itself, those of a follower to others.
  if (toSelf === 0) return { toOthers: waiting, toSelf: [] };
  if (toSelf === waiting.length) return { toOthers: [], toSelf: waiting };
  return {
    toOthers: waiting.filter((message) => message.to !== raft.id),
    toSelf: waiting.filter((message) => message.to === raft.id),
  };
}

function joined(first: Message[], second: Message[]): Message[] {
  if (second.length === 0) return first;
  return first.length === 0 ? second : [...first, ...second];
}

/** Not by position -1 where there is none: a machine takes that for a name, and looks it up at the cost of a message. */
function lastOf<T>(list: readonly T[]): T | undefined {
  return list.length === 0 ? undefined : list[list.length - 1];
}

function recordOf(ready: Ready, toSelf: readonly Message[]): ReadyRecord {
  const { entries, snapshot, number } = ready;
  const last = lastOf(entries);
  return {
    number,
    snapshotIndex: snapshot === undefined ? 0 : snapshotIndex(snapshot),
    firstEntry: last === undefined ? 0 : last.index + 1 - entries.length,
    lastEntry: last?.index ?? 0,
    lastTerm: last?.term ?? 0,
    toSelf,
  };
}
