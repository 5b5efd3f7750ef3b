import type { ConfState } from '../../gen/raft/v1/raft.js';
import { NO_LIMIT } from '../counts.js';
import type { GroupAckedIndexer, GroupCommittedIndex, VoteResult } from '../quorum.js';
import { Configuration } from './configuration.js';
import { Progress } from './progress.js';

/** A member that a configuration change adds or removes. */
export interface MapChange {
  readonly id: number;
  readonly type: 'add' | 'remove';
}

/** The vote count of an election. */
export interface VoteTally {
  readonly granted: number;
  readonly rejected: number;
  readonly result: VoteResult;
}

/**
 * The current configuration, the progress of its members, and the votes of the current election.
 *
 * Invariant: `progress` has exactly the members, in ascending id, so that messages are sent in a deterministic order.
 */
export class ProgressTracker implements GroupAckedIndexer {
  #progress = new Map<number, Progress>();
  #conf = new Configuration();
  readonly #votes = new Map<number, boolean>();
  #groupCommit = false;

  constructor(
    readonly maxInflightMsgs: number,
    readonly maxInflightBytes = NO_LIMIT,
  ) {}

  /** The configuration in effect. */
  get conf(): Configuration {
    return this.#conf;
  }

  /** Ascending by id. */
  get progress(): ReadonlyMap<number, Progress> {
    return this.#progress;
  }

  /** The progress of a member; undefined for other ids. */
  get(id: number): Progress | undefined {
    return this.#progress.get(id);
  }

  /** Forgets the configuration, every progress and every vote. */
  clear(): void {
    this.#progress.clear();
    this.#conf = new Configuration();
    this.#votes.clear();
  }

  /** The configuration as stored in snapshots, with sorted lists. */
  toConfState(): ConfState {
    return this.#conf.toConfState();
  }

  /** Whether one voter decides alone. */
  isSingleton(): boolean {
    return this.#conf.voters.isSingleton();
  }

  /** The highest index on a quorum. The caller must check its term before committing it (Paper §5.4.2). */
  maximalCommittedIndex(): number {
    return this.#groupCommit ? this.groupCommittedIndex().index : this.#conf.voters.committedIndex(this);
  }

  /** The commit index under group commit, whether or not that is enabled. */
  groupCommittedIndex(): GroupCommittedIndex {
    return this.#conf.voters.groupCommittedIndex(this);
  }

  /** Whether commits must be on two commit groups (raft-rs group commit). */
  enableGroupCommit(on: boolean): void {
    this.#groupCommit = on;
  }

  /** Whether group commit is on. */
  groupCommit(): boolean {
    return this.#groupCommit;
  }

  ackedIndex(id: number): number | undefined {
    return this.#progress.get(id)?.matched;
  }

  commitGroup(id: number): number {
    return this.#progress.get(id)?.commitGroupId ?? 0;
  }

  /** Begins a new election. */
  resetVotes(): void {
    this.#votes.clear();
  }

  /** Records a peer's vote. Only its first one counts. */
  recordVote(id: number, granted: boolean): void {
    if (!this.#votes.has(id)) this.#votes.set(id, granted);
  }

  /** Voters that have granted their vote so far, ascending. */
  grantedBy(): number[] {
    return this.#conf.voters.ids().filter((id) => this.#votes.get(id) === true);
  }

  /** Counts the votes of the voters. Learners may vote too, but do not count. */
  tallyVotes(): VoteTally {
    const rejected = this.#conf.voters.ids().filter((id) => this.#votes.get(id) === false).length;
    return { granted: this.grantedBy().length, rejected, result: this.voteResult(this.#votes) };
  }

  /** The result of an election with these votes. */
  voteResult(votes: ReadonlyMap<number, boolean>): VoteResult {
    return this.#conf.voters.voteResult(votes);
  }

  /** Whether the members of `ids` are a quorum. */
  hasQuorum(ids: ReadonlySet<number>): boolean {
    const votes = new Map<number, boolean>();
    for (const id of ids) votes.set(id, true);
    return this.voteResult(votes) === 'won';
  }

  /** Whether a quorum, counting `self`, was active since the last call. Marks all peers inactive. */
  quorumRecentlyActive(self: number): boolean {
    const active = new Set<number>();
    for (const [id, progress] of this.#progress) {
      if (id === self) progress.recentActive = true;
      if (progress.recentActive) active.add(id);
      if (id !== self) progress.recentActive = false;
    }
    return this.hasQuorum(active);
  }

  /** Switches to a configuration from `Changer`. New members start at `nextIdx`. */
  applyConf(conf: Configuration, changes: readonly MapChange[], nextIdx: number): void {
    this.#conf = conf;
    for (const { id, type } of changes) {
      this.#progress.delete(id);
      if (type === 'add') this.#progress.set(id, this.#newProgress(nextIdx));
    }
    this.#progress = new Map([...this.#progress].sort(([left], [right]) => left - right));
    for (const [id, progress] of this.#progress) progress.isLearner = conf.learners.has(id);
  }

  #newProgress(nextIdx: number): Progress {
    // An empty log has no entry 0 to send.
    const progress = new Progress(Math.max(nextIdx, 1), this.maxInflightMsgs, this.maxInflightBytes);
    // Otherwise check-quorum could depose the leader before the new member has responded.
    progress.recentActive = true;
    return progress;
  }
}
