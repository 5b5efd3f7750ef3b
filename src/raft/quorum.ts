import { majority } from '../base/majority.js';
import { NO_LIMIT } from './counts.js';

/** The state of an election. */
export type VoteResult = 'pending' | 'lost' | 'won';

/** Votes by voter: true if granted, false if rejected, missing if it has not answered. */
export type Votes = ReadonlyMap<number, boolean>;

/** Looks up how far each voter has acknowledged the log. */
export interface AckedIndexer {
  /** Highest index that the voter has acknowledged; undefined if unknown. */
  ackedIndex(id: number): number | undefined;
}

/** Also looks up commit groups, for group commit (raft-rs). */
export interface GroupAckedIndexer extends AckedIndexer {
  /** Commit group of the voter; 0: none. */
  commitGroup(id: number): number;
}

/** The commit index under group commit. */
export interface GroupCommittedIndex {
  readonly index: number;
  /** Whether two groups have the entry. False if the voters do not have two groups. */
  readonly usedGroupCommit: boolean;
}

/** An immutable set of voters that decides by majority. The empty set, as an outgoing half, agrees to everything. */
export class MajorityConfig {
  /** Ascending, no duplicates. */
  readonly ids: readonly number[];
  /** Sort buffer, so that `committedIndex` does not allocate. */
  readonly #acked: Float64Array;

  constructor(ids: Iterable<number> = []) {
    this.ids = [...new Set(ids)].sort((left, right) => left - right);
    this.#acked = new Float64Array(this.ids.length);
  }

  /** The number of voters. */
  get size(): number {
    return this.ids.length;
  }

  /** Whether it is one of these voters. */
  has(id: number): boolean {
    return this.ids.includes(id);
  }

  /** Highest index that a majority has acknowledged; NO_LIMIT for the empty set. An unknown index counts as 0. */
  committedIndex(acked: AckedIndexer): number {
    const count = this.ids.length;
    if (count === 0) return NO_LIMIT;
    const sorted = this.#acked;
    for (let i = 0; i < count; i++) {
      const index = acked.ackedIndex(this.ids[i]!) ?? 0;
      let at = i;
      for (; at > 0 && sorted[at - 1]! > index; at--) sorted[at] = sorted[at - 1]!;
      sorted[at] = index;
    }
    return sorted[count - majority(count)]!;
  }

  /**
   * Like `committedIndex`, but voters of two commit groups, such as data centres, must have the entry (raft-rs). If all
   * voters are in one group, a majority is enough. If there is no second group and some voter has none, all must have
   * the entry: an incomplete assignment delays commits instead of weakening them.
   */
  groupCommittedIndex(acked: GroupAckedIndexer): GroupCommittedIndex {
    if (this.size === 0) return { index: NO_LIMIT, usedGroupCommit: true };
    const voters = this.ids.map((id) => ({ index: acked.ackedIndex(id) ?? 0, group: acked.commitGroup(id) }));
    voters.sort((left, right) => right.index - left.index);
    const last = voters[majority(voters.length) - 1]!;
    const grouped = voters.filter(({ group }) => group !== 0);
    const other = grouped.find(({ group }) => group !== (last.group || grouped[0]?.group));
    if (other !== undefined) return { index: Math.min(other.index, last.index), usedGroupCommit: true };
    return { index: grouped.length === voters.length ? last.index : voters.at(-1)!.index, usedGroupCommit: false };
  }

  /** Won once a majority has granted its vote; lost once that is impossible. */
  voteResult(votes: Votes): VoteResult {
    if (this.ids.length === 0) return 'won';
    let granted = 0;
    let missing = 0;
    for (const id of this.ids) {
      const vote = votes.get(id);
      if (vote === undefined) missing++;
      else if (vote) granted++;
    }
    const needed = majority(this.ids.length);
    if (granted >= needed) return 'won';
    return granted + missing >= needed ? 'pending' : 'lost';
  }

  /** `(1 2 3)` */
  toString(): string {
    return `(${this.ids.join(' ')})`;
  }
}

const NO_VOTERS = new MajorityConfig();

/** Two immutable sets of voters that must both agree (Thesis §4.3). */
export class JointConfig {
  readonly #ids: readonly number[];

  constructor(
    /** The new voters; the only set if not joint. */
    readonly incoming: MajorityConfig = NO_VOTERS,
    /** The old voters; empty if not joint. */
    readonly outgoing: MajorityConfig = NO_VOTERS,
  ) {
    this.#ids = new MajorityConfig([...incoming.ids, ...outgoing.ids]).ids;
  }

  /** Voters of either half, ascending. */
  ids(): readonly number[] {
    return this.#ids;
  }

  /** Whether it is a voter of either half. */
  contains(id: number): boolean {
    return this.#ids.includes(id);
  }

  /** Whether both sets count. */
  isJoint(): boolean {
    return this.outgoing.size > 0;
  }

  /** Whether one voter decides alone. */
  isSingleton(): boolean {
    return !this.isJoint() && this.incoming.size === 1;
  }

  /** Highest index that a majority of both halves has acknowledged; NO_LIMIT if there is no voter at all. */
  committedIndex(acked: AckedIndexer): number {
    return Math.min(this.incoming.committedIndex(acked), this.outgoing.committedIndex(acked));
  }

  /** The lower group-commit index of the two halves. `usedGroupCommit` holds only if it does for both. */
  groupCommittedIndex(acked: GroupAckedIndexer): GroupCommittedIndex {
    const incoming = this.incoming.groupCommittedIndex(acked);
    const outgoing = this.outgoing.groupCommittedIndex(acked);
    return {
      index: Math.min(incoming.index, outgoing.index),
      usedGroupCommit: incoming.usedGroupCommit && outgoing.usedGroupCommit,
    };
  }

  /** Won if both halves are won, lost if either is lost. */
  voteResult(votes: Votes): VoteResult {
    const incoming = this.incoming.voteResult(votes);
    const outgoing = this.outgoing.voteResult(votes);
    if (incoming === outgoing) return incoming;
    return incoming === 'lost' || outgoing === 'lost' ? 'lost' : 'pending';
  }

  /** `(1 2)` or, while joint, `(1 2)&&(1)` */
  toString(): string {
    return this.isJoint() ? `${this.incoming}&&${this.outgoing}` : this.incoming.toString();
  }
}
