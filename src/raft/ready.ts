import type { Entry, HardState, Message, Snapshot } from '../gen/raft/v1/raft.js';
import { copyEntry, copyMessage } from './copies.js';
import { NO_LIMIT } from './counts.js';
import { FatalRaftError } from './errors.js';
import { AwaitedChanges } from './guarded-changes.js';
import { appliedTo } from './membership.js';
import { isConfChangeEntry, snapshotIndex } from './messages.js';
import type { Raft, SoftState } from './raft.js';
import type { ReadState } from './read-only.js';
import { step } from './step.js';
import { traceState } from './trace.js';

/**
 * The output of the core: work that the application must do.
 *
 * 1. Send `messages`. They need not wait for the write.
 * 2. Write `snapshot`, then `entries` (truncating the log at the first one), then `hs`. Flush if `mustSync`.
 * 3. Send `persistedMessages` only after that write is durable.
 * 4. Apply `snapshot`, then `committedEntries`.
 */
export interface Ready {
  /** 1, 2, … */
  readonly number: number;
  /** Leader and role, if they have changed. */
  readonly ss: SoftState | undefined;
  /** Term, vote and commit, if they have changed or `committedEntries` has a guarded configuration change. */
  readonly hs: HardState | undefined;
  /** Reads that may be answered once their index is applied. */
  readonly readStates: readonly ReadState[];
  readonly entries: readonly Entry[];
  /** Replaces log and state. Comes before `entries`, never with `committedEntries`. See also `RaftState.snapshot`. */
  readonly snapshot: Snapshot | undefined;
  /** In order, each exactly once until the node restarts. Skip normal entries without data. */
  readonly committedEntries: readonly Entry[];
  /** A leader's messages, which may be sent in parallel with its own write (Thesis §10.2.1). */
  readonly messages: readonly Message[];
  /** Votes, acknowledgements, and all messages of a node that is not the leader. */
  readonly persistedMessages: readonly Message[];
  /** False if at most the commit index has changed. That needs a flush only before a guarded configuration change. */
  readonly mustSync: boolean;
}

/** Work that results from `advance` or `advanceAppend` and need not wait for the next `Ready`. */
export interface LightReady {
  /** The commit index, if it has changed. Storing it lets a restart apply entries sooner. */
  readonly commitIndex: number | undefined;
  readonly committedEntries: readonly Entry[];
  /** A leader's messages. */
  readonly messages: readonly Message[];
}

/** A `Ready` that is not durable yet. Indexes and term are 0 if it has no snapshot or no entries. */
interface ReadyRecord {
  readonly number: number;
  readonly snapshotIndex: number;
  readonly firstEntry: number;
  readonly lastEntry: number;
  readonly lastTerm: number;
  /** Votes and acknowledgements of this node to itself. */
  readonly toSelf: readonly Message[];
}

/**
 * Creates Readys and tracks them through three stages: handed out (`take`), readable from storage (`accept`) and
 * durable (`persist`). At most one is in the first stage. Any number may be in the second.
 *
 * Empty lists are not replaced, and one-element lists are literals. That saves allocations in every Ready.
 */
export class ReadyTracker {
  #number = 0;
  #softState: SoftState;
  #hardState: HardState;
  /** Index up to which committed entries were handed out. */
  commitSince: number;
  #open: Ready | undefined;
  /** Readys that have an effect once they are durable, oldest first. */
  #records: ReadyRecord[] = [];
  /**
   * Set if another Ready is due. It holds the committed entries of the last LightReady until the application reads them
   * (`Config.guardEntries`). It is empty at a start that must hand out the stored snapshot.
   */
  #unread: Entry[] | undefined;

  constructor(private readonly raft: Raft) {
    this.#softState = raft.softState;
    this.#hardState = raft.hardState;
    this.commitSince = raft.raftLog.applied;
    if (raft.snapshotToRestore !== undefined) this.#unread = [];
  }

  /** Leader and role, if they have changed since the last Ready. */
  softStateChange(): SoftState | undefined {
    const { leaderId, role } = this.raft;
    if (leaderId === this.#softState.leaderId && role === this.#softState.raftState) return undefined;
    return this.raft.softState;
  }

  /** Term, vote and commit, if they have changed since the last Ready. */
  hardStateChange(): HardState | undefined {
    const { raft } = this;
    const { term, vote, commit } = this.#hardState;
    return raft.term === term && raft.vote === vote && raft.raftLog.committed === commit ? undefined : raft.hardState;
  }

  hasCommitted(): boolean {
    return this.raft.raftLog.hasNextEntriesSince(this.commitSince) || this.#unread !== undefined;
  }

  /** Moves all pending work from the node into a Ready. */
  take(): Ready {
    const { raft } = this;
    this.#refuseAfterFailure();
    if (this.#open !== undefined)
      throw new FatalRaftError(`ready() was called before Ready ${this.#open.number} was advanced`);
    const { snapshot } = raft.raftLog.unstable;
    const { snapshotToRestore } = raft;
    let committedEntries = snapshotToRestore === undefined ? this.#takeCommitted('ready') : [];
    if (snapshot !== undefined) {
      // The snapshot also replaces a state that was applied ahead of the log (`maxApplyUnpersistedLogLimit`).
      this.commitSince = snapshotIndex(snapshot);
      raft.raftLog.applied = Math.min(raft.raftLog.applied, this.commitSince);
    } else if (this.#unread !== undefined) {
      committedEntries = [...this.#unread.splice(0), ...committedEntries];
    }
    this.#unread = undefined;
    raft.snapshotToRestore = undefined;
    const entries = raft.raftLog.unstable.all();
    const messages = takeMessages(raft);
    const afterAppend = takeAfterAppend(raft);
    const leads = raft.role === 'leader';
    const hasChange = guardedChangeIn(raft, committedEntries) >= 0;
    const ready: Ready = {
      number: ++this.#number,
      ss: this.softStateChange(),
      hs: hasChange ? raft.hardState : this.hardStateChange(),
      readStates: takeReadStates(raft),
      entries,
      snapshot: snapshot ?? snapshotToRestore,
      committedEntries,
      messages: leads ? messages : [],
      persistedMessages: leads ? afterAppend.toOthers : joined(messages, afterAppend.toOthers),
      mustSync:
        hasChange ||
        entries.length > 0 ||
        snapshot !== undefined ||
        raft.term !== this.#hardState.term ||
        raft.vote !== this.#hardState.vote,
    };
    if (entries.length > 0 || snapshot !== undefined || afterAppend.toSelf.length > 0) {
      const record = recordOf(ready, snapshot, afterAppend.toSelf);
      if (this.#records.length === 0) this.#records = [record];
      else this.#records.push(record);
    }
    this.#open = ready;
    traceState(raft, 'Ready');
    return ready;
  }

  /** Records that storage can read the contents of the Ready. */
  accept(ready: Ready): void {
    const open = this.#open?.number ?? 'none';
    if (open !== ready.number) throw new FatalRaftError(`Ready ${ready.number} is advanced, but ${open} is open`);
    this.#open = undefined;
    if (ready.ss !== undefined) this.#softState = ready.ss;
    if (ready.hs !== undefined) this.#hardState = ready.hs;
    const record = this.#records.at(-1);
    if (record === undefined || record.number !== ready.number) return;
    const { raftLog } = this.raft;
    if (record.snapshotIndex !== 0) raftLog.stableSnapshot(record.snapshotIndex);
    if (record.lastEntry !== 0) raftLog.unstable.stableEntries(record.lastEntry, record.lastTerm);
  }

  /** Records that Readys up to `number` are durable. The node's own votes and acknowledgements now count. */
  persist(number: number): void {
    const accepted = this.#open === undefined ? this.#number : this.#number - 1;
    if (!(number <= accepted)) throw new FatalRaftError(`Ready ${number} is reported durable, but was not advanced`);
    const done = this.#takeRecords(number);
    if (done.length === 0) return;
    let bound = NO_LIMIT;
    for (const { firstEntry } of this.#records) if (firstEntry !== 0 && firstEntry < bound) bound = firstEntry;
    for (const record of done) {
      if (record.snapshotIndex !== 0) {
        this.raft.raftLog.persistSnapshot(record.snapshotIndex);
        appliedTo(this.raft, record.snapshotIndex);
        this.#checkWritten(record);
      }
      if (record.lastEntry !== 0) this.raft.raftLog.maybePersist(record.lastEntry, record.lastTerm, bound);
      if (this.raft.raftLog.persisted < record.lastEntry) this.#checkWritten(record);
    }
    for (const { toSelf } of done) {
      for (const message of toSelf) step(this.raft, message);
    }
  }

  /** @throws FatalRaftError if storage lacks the contents of the newest Ready. Older ones may have been replaced. */
  #checkWritten({ number, lastEntry, snapshotIndex }: ReadyRecord): void {
    const { raftLog } = this.raft;
    if (number < this.#number || raftLog.store.lastIndex() >= Math.max(lastEntry, snapshotIndex)) return;
    raftLog.failure = new FatalRaftError(
      `Ready ${number} was advanced before its snapshot and entries were in storage`,
    );
    throw raftLog.failure;
  }

  /** Removes and returns the records up to `number`, which are usually all. */
  #takeRecords(number: number): readonly ReadyRecord[] {
    const records = this.#records;
    if (records.length === 0) return records;
    const waiting = records.findIndex((record) => record.number > number);
    if (waiting >= 0) return records.splice(0, waiting);
    this.#records = [];
    return records;
  }

  /** Takes the work that has come up since the last Ready and needs no write. */
  takeLight(): LightReady {
    const { raft } = this;
    this.#refuseAfterFailure();
    const committedEntries = this.#takeCommitted('light');
    const { committed } = raft.raftLog;
    const { term, vote, commit } = this.#hardState;
    if (committed !== commit) this.#hardState = { term, vote, commit: committed };
    const light = {
      commitIndex: committed === commit ? undefined : committed,
      committedEntries,
      // Other roles must persist before they send, so their messages wait for a Ready.
      messages: raft.role === 'leader' ? takeMessages(raft) : [],
    };
    return raft.config.guardEntries && committedEntries.length > 0 ? this.#watched(light, committedEntries) : light;
  }

  /** `Advance` of etcd/raft returns nothing, so programs often ignore the result. That must not lose entries. */
  #watched({ commitIndex, messages }: LightReady, entries: Entry[]): LightReady {
    this.#unread = entries;
    const read = () => {
      if (this.#unread === entries) this.#unread = undefined;
      return entries;
    };
    return {
      commitIndex,
      messages,
      get committedEntries() {
        return read();
      },
    };
  }

  /** Keeps the half-done effects of a storage failure from leaving the node. */
  #refuseAfterFailure(): void {
    const { failure } = this.raft.raftLog;
    if (failure !== undefined) throw failure;
  }

  #takeCommitted(taker: 'ready' | 'light'): Entry[] {
    const { raft } = this;
    let entries = raft.raftLog.nextEntriesSince(this.commitSince, raft.maxCommittedSizePerReady);
    const change = taker === 'light' ? guardedChangeIn(raft, entries) : -1;
    if (change >= 0) entries = entries.slice(0, change);
    const last = entries.at(-1);
    if (last === undefined) return entries;
    this.commitSince = last.index;
    if (raft.role === 'leader') raft.handedOut.push({ index: last.index, bytes: countedBytes(raft, entries) });
    if (raft.config.guardConfChanges) awaitChanges(raft, entries);
    return raft.config.guardEntries ? entries.map(copyEntry) : entries;
  }
}

/**
 * The position of the first guarded configuration change, or -1. Such a change goes only into a Ready that flushes its
 * commit index. Otherwise a restart would replay only the earlier changes, and wait for members that are gone.
 */
function guardedChangeIn(raft: Raft, entries: readonly Entry[]): number {
  return raft.config.guardConfChanges ? entries.findIndex(isConfChangeEntry) : -1;
}

function awaitChanges(raft: Raft, entries: readonly Entry[]): void {
  for (const entry of entries) {
    if (!isConfChangeEntry(entry)) continue;
    raft.awaitedChanges ??= new AwaitedChanges();
    raft.awaitedChanges.add(entry);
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

function takeMessages(raft: Raft): Message[] {
  const { messages } = raft;
  if (messages.length === 0) return [];
  raft.messages = [];
  return raft.config.guardEntries ? messages.map(copyMessage) : messages;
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
  // Usually a leader's all go to itself, and a follower's all go to others.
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

function recordOf({ entries, number }: Ready, snapshot: Snapshot | undefined, toSelf: readonly Message[]): ReadyRecord {
  const last = entries.at(-1);
  return {
    number,
    snapshotIndex: snapshot === undefined ? 0 : snapshotIndex(snapshot),
    firstEntry: last === undefined ? 0 : last.index + 1 - entries.length,
    lastEntry: last?.index ?? 0,
    lastTerm: last?.term ?? 0,
    toSelf,
  };
}
