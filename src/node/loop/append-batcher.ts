import { type Message, MessageType } from '../../gen/raft/v1/raft.js';
import { payloadSize } from '../../raft/messages.js';
import type { RawNode } from '../../raft/raw-node.js';

/** A larger append gains nothing from waiting. */
export const heldBytesMax = 64 * 1024;

type Raft = RawNode['raft'];

/**
 * Holds back and merges the leader's appends to *spare* followers: those that the last commit did not wait for. Such a
 * follower then needs one message and one flush for many writes.
 *
 * The other nodes made the last commit, so they are a quorum, and they get each entry at once. If one of them stalls,
 * a spare follower takes its place after the next `release`. To Raft, all this is only a delay in the network.
 */
export class AppendBatcher {
  /** At most one append for each follower, with the size of its payloads. */
  private readonly held = new Map<number, { readonly append: Message; bytes: number }>();
  /** Followers that serve linearizable reads, with the ticks for which they still get each entry at once. */
  private readonly readers = new Map<number, number>();
  /** The followers that the last commit did not wait for, even if they have answered since. */
  private readonly late = new Set<number>();
  /** The commit index that `late` refers to. */
  private committed = 0;

  constructor(
    private readonly readerTicks: number,
    /** False if it matters which node leads next: a follower without the last entries cannot win an election. */
    private readonly mayHold: () => boolean,
  ) {}

  get isEmpty(): boolean {
    return this.held.size === 0;
  }

  /** The number of entries that are held back from a follower. */
  heldEntries(id: number): number {
    return this.held.get(id)?.append.entries.length ?? 0;
  }

  /** Returns the messages to send now. Only heartbeats overtake a held append. */
  filter(messages: readonly Message[], raft: Raft): Message[] {
    const due: Message[] = [];
    for (const message of messages) {
      const { to, msgType } = message;
      if (msgType === MessageType.READ_INDEX_RESP) this.readers.set(to, this.readerTicks);
      if (msgType === MessageType.APPEND && this.isSpare(to, raft) && this.hold(message)) continue;
      if (msgType !== MessageType.HEARTBEAT && this.held.has(to)) due.push(...this.take(to, raft));
      due.push(message);
    }
    return due;
  }

  /** Removes and returns all held appends. */
  release(raft: Raft): Message[] {
    return [...this.held.keys()].flatMap((id) => this.take(id, raft));
  }

  /** Call it after each acknowledgement and each flush, before the core gets the next one. */
  onProgress({ role, raftLog, tracker }: Raft): void {
    if (role !== 'leader' || raftLog.committed === this.committed) return;
    this.committed = raftLog.committed;
    this.late.clear();
    for (const [id, { matched }] of tracker.progress) if (matched < this.committed) this.late.add(id);
  }

  onTick(): void {
    // A follower that has caught up competes for the next commit again. It may be the faster one by now.
    this.late.clear();
    for (const [id, ticks] of this.readers) {
      if (ticks > 1) this.readers.set(id, ticks - 1);
      else this.readers.delete(id);
    }
  }

  /** Commits are broadcast if followers wait for them: for writes that they forwarded, or for a membership change. */
  private isSpare(id: number, raft: Raft): boolean {
    if (raft.shouldBcastCommit || raft.leadTransferee !== 0 || this.readers.has(id) || !this.mayHold()) return false;
    const progress = raft.tracker.get(id);
    return progress?.state === 'replicate' && (this.late.has(id) || progress.matched < raft.raftLog.committed);
  }

  /** Returns false if the append is too large, or does not continue the held one. */
  private hold(next: Message): boolean {
    const batch = this.held.get(next.to) ?? { append: { ...next, entries: [] }, bytes: 0 };
    const { term, index, entries }: Message = batch.append;
    const bytes = batch.bytes + payloadSize(next.entries);
    if (bytes > heldBytesMax || next.term !== term || next.index !== index + entries.length) return false;
    for (const entry of next.entries) entries.push(entry);
    batch.bytes = bytes;
    this.held.set(next.to, batch);
    return true;
  }

  private take(id: number, { term, raftLog }: Raft): Message[] {
    const append = this.held.get(id)?.append;
    if (append === undefined) return [];
    this.held.delete(id);
    // In a later term, other entries may have been committed at these indexes.
    if (append.term === term) append.commit = raftLog.committed;
    return [append];
  }
}
