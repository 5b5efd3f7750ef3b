import type { ConfState } from '../../gen/raft/v1/raft.js';
import { JointConfig } from '../quorum.js';

/**
 * The members of a group and their roles. Immutable. All sets are in ascending order.
 *
 * Invariants, kept by `Changer`: no learner is a voter of either half; `learnersNext` is a subset of the outgoing half;
 * `autoLeave` is false unless the configuration is joint.
 */
export class Configuration {
  readonly voters: JointConfig;
  /** Members without a vote. */
  readonly learners: ReadonlySet<number>;
  /** Outgoing voters that become learners when the joint configuration is left. */
  readonly learnersNext: ReadonlySet<number>;
  /** The leader leaves the joint configuration by itself as soon as it is applied. */
  readonly autoLeave: boolean;

  constructor(
    voters = new JointConfig(),
    learners: Iterable<number> = [],
    learnersNext: Iterable<number> = [],
    autoLeave = false,
  ) {
    this.voters = voters;
    this.learners = ascending(learners);
    this.learnersNext = ascending(learnersNext);
    this.autoLeave = autoLeave;
  }

  /** Whether decisions need a majority of both halves. */
  isJoint(): boolean {
    return this.voters.isJoint();
  }

  /** Voters of either half and learners, ascending. */
  members(): ReadonlySet<number> {
    return ascending([...this.voters.ids(), ...this.learners]);
  }

  /** The form stored in snapshots, with sorted lists. */
  toConfState(): ConfState {
    return {
      voters: [...this.voters.incoming.ids],
      votersOutgoing: [...this.voters.outgoing.ids],
      learners: [...this.learners],
      learnersNext: [...this.learnersNext],
      autoLeave: this.autoLeave,
    };
  }

  /** `voters=(1 2)&&(1) learners=(3) learners_next=(4) autoleave` */
  toString(): string {
    const words = [`voters=${this.voters}`];
    if (this.learners.size > 0) words.push(`learners=(${[...this.learners].join(' ')})`);
    if (this.learnersNext.size > 0) words.push(`learners_next=(${[...this.learnersNext].join(' ')})`);
    if (this.autoLeave) words.push('autoleave');
    return words.join(' ');
  }
}

function ascending(ids: Iterable<number>): ReadonlySet<number> {
  return new Set([...ids].sort((left, right) => left - right));
}
