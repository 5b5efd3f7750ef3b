import type { RaftctlError } from '../base/errors.js';
import type { AppliedProposals, FailedProposals, ProposeStreamResponse } from '../gen/raftctl/v1/proposal.js';
import type { ProposalResult } from '../node/api.js';
import { toErrorDetail } from './error-status.js';

/** What one message gathers: bytes of results, and refusals that differ. Whoever takes the outcomes then keeps below what one message may have. */
const resultBytesMax = 256 * 1024;
const refusalsMax = 256;

/** Gathers outcomes of proposals. Most that end together were proposed together: they are said as runs, which cost little each. */
export class OutcomeRuns {
  #applied: AppliedProposals[] = [];
  #failed: FailedProposals[] = [];
  #lastError: RaftctlError | undefined;
  #resultBytes = 0;

  get resultBytes(): number {
    return this.#resultBytes;
  }

  /** Whether it is time to take them. */
  get isFull(): boolean {
    return this.#resultBytes >= resultBytesMax || this.#failed.length >= refusalsMax;
  }

  applied(tag: number, outcome: ProposalResult): void {
    const { index, term, result, duplicate } = outcome;
    this.#resultBytes += result.length;
    const run = this.#applied.at(-1);
    if (run !== undefined && goesOn(run, tag, outcome)) run.results.push(result);
    else this.#applied.push({ firstTag: tag, firstIndex: index, term, results: [result], duplicate });
  }

  failed(tag: number, error: RaftctlError): void {
    const run = this.#failed.at(-1);
    if (run !== undefined && isSame(this.#lastError, error) && run.firstTag + run.count === tag) run.count++;
    else this.#failed.push({ firstTag: tag, count: 1, error: toErrorDetail(error) });
    this.#lastError = error;
  }

  /** Undefined where nothing was gathered since the last time. */
  take(): ProposeStreamResponse | undefined {
    if (this.#applied.length === 0 && this.#failed.length === 0) return undefined;
    const response = { applied: this.#applied, failed: this.#failed };
    this.#applied = [];
    this.#failed = [];
    this.#lastError = undefined;
    this.#resultBytes = 0;
    return response;
  }
}

/** Whether two proposals were refused for one reason: thousands may be, each with an error of its own. */
function isSame(one: RaftctlError | undefined, other: RaftctlError): boolean {
  if (one === other) return true;
  return one?.code === other.code && one.message === other.message && one.leaderHint === other.leaderHint;
}

/** Whether the next outcome belongs to a run; the second one says whether the run is of one entry or of many. */
function goesOn(run: AppliedProposals, tag: number, { index, term, duplicate }: ProposalResult): boolean {
  const { length } = run.results;
  if (run.firstTag + length !== tag || run.term !== term || run.duplicate !== duplicate) return false;
  if (length === 1 && index === run.firstIndex) run.oneEntry = true;
  return index === (run.oneEntry === true ? run.firstIndex : run.firstIndex + length);
}
