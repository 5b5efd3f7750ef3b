import type { NodeContext } from '../context.js';
import { firstIndexOf, hasNeverFollowed } from '../health/founders.js';

/**
 * An election timeout is there to find out whether a leader exists. Two nodes know that none does, and campaign at once:
 * the only voter, and the lowest voter of a cluster that was just bootstrapped, restored or recovered.
 */
export class FirstElection {
  /** The pre-votes that are left. A peer may be connected before it is ready to vote. */
  #attempts: number;
  #lastTick = -1;

  constructor(private readonly context: NodeContext) {
    this.#attempts = context.options.config.electionTicks;
  }

  /** Runs in each turn, before the core's messages leave. */
  beforeReady(): void {
    const { context } = this;
    const { core, applied, ticks, options } = context;
    if (this.#attempts === 0 || !context.isBootstrapped) return;
    if (core.raft.leaderId !== 0) {
      this.#attempts = 0;
      return;
    }
    const isFirst = hasNeverFollowed(options.store)
      ? options.id === Math.min(...applied.confState.voters)
      : this.#isAlone;
    if (!isFirst || ticks === this.#lastTick || !core.raft.promotable || context.abstains) return;
    // A voter that is not bootstrapped yet would be sent a snapshot. The usual timeout does not wait for it.
    const isMissing = (id: number) => id !== options.id && !context.linkTo(id)?.commit;
    if (core.raft.role === 'candidate' || applied.confState.voters.some(isMissing)) return;
    this.#lastTick = ticks;
    this.#attempts--;
    core.campaign();
  }

  /** The only voter, and also in the last term. Otherwise a leader that was removed in it may still have a lease. */
  get #isAlone(): boolean {
    const { applied, options } = this.context;
    const { store, id } = options;
    const { voters, votersOutgoing } = applied.confState;
    if (voters.length !== 1 || voters[0] !== id || votersOutgoing.length > 0) return false;
    if (applied.configIndex <= firstIndexOf(store)) return true;
    return store.term(Math.max(applied.configIndex, store.firstIndex() - 1)) < applied.term;
  }
}
