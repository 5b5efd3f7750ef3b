/** The number of elections that a node may miss. With pre-vote, a million elections take years. */
const TERM_STEP = 2 ** 20;

/** The highest valid term. It leaves more terms than a group will ever need. */
const TERM_MAX = Number.MAX_SAFE_INTEGER - 2 ** 40;

/** Whether elections can have led from term `known` to `term`. A new node, in term 0, may join in any term. */
export function isTermNear(term: number, known: number): boolean {
  return term <= TERM_MAX && (known === 0 || term <= known + TERM_STEP);
}

/**
 * The highest term that a node accepts from its peers. Without a limit, one message could move a group to the last safe
 * integer, and no election could follow.
 *
 * The limit is normally one step above the node's term. It rises only once per election timeout, so a burst of messages
 * gains no more than one does. It keeps rising while peers exceed it, so nodes with distant terms meet again. A refused
 * message never changes the term itself, so it cannot depose a leader.
 */
export class TermLimit {
  #limit = TERM_MAX;
  #ticks = 0;
  #wasExceeded = false;

  constructor(private readonly electionTick: number) {}

  /** Sets the limit one step above `term`. */
  reset(term: number): void {
    this.#limit = term === 0 ? TERM_MAX : term + TERM_STEP;
  }

  /** Whether a message of this term is acceptable. If not, the limit will rise at the end of the period. */
  admit(term: number): boolean {
    if (term > TERM_MAX) return false;
    if (term > this.#limit) this.#wasExceeded = true;
    return term <= this.#limit;
  }

  tick(term: number, hasLeader: boolean): void {
    if (++this.#ticks < this.electionTick) return;
    if (this.#wasExceeded) this.#limit += TERM_STEP;
    // Without a leader, peers may be silent for a whole period. A raised limit must survive that.
    else if (hasLeader || this.#limit < term + TERM_STEP) this.reset(term);
    this.#ticks = 0;
    this.#wasExceeded = false;
  }
}
