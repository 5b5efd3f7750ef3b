import type { RaftctlError } from '../base/errors.js';
import { MESSAGE_PROPOSALS_MAX } from '../base/limits.js';
import { ErrorDetail } from '../gen/raftctl/v1/errors.js';
import type { Command, ProposeStreamRequest, ProposeStreamResponse } from '../gen/raftctl/v1/proposal.js';
import { fromDetail } from '../wire/error-detail.js';
import type { Outcome, Route } from './window.js';

/** Payload bytes in one message. A larger proposal gets its own. */
const messageBytesMax = 256 * 1024;

/** A call of `ProposeStream` or `Forward`. */
interface Duplex {
  write(request: ProposeStreamRequest): unknown;
  on(event: 'data', listener: (response: ProposeStreamResponse) => void): unknown;
  end(): unknown;
  cancel(): void;
}

/** The caller's end of one stream of proposals. It never retries. Its owner watches for the end of the call. */
export class ProposalStream implements Route {
  hasResponded = false;
  /** Whether the leader has applied a proposal of this stream. */
  hasApplied = false;
  /** By tag, in ascending order. */
  readonly #listeners = new Map<number, (outcome: Outcome) => void>();
  #nextTag = 0;

  /** @param ordered see `ProposeStreamRequest` */
  constructor(
    private readonly call: Duplex,
    private readonly ordered?: true,
  ) {
    call.on('data', (response) => this.#receive(response));
  }

  get unanswered(): number {
    return this.#listeners.size;
  }

  proposeMany(proposals: readonly Command[], onOutcome: (outcome: Outcome, position: number) => void): void {
    let commands: Command[] = [];
    let bytes = 0;
    for (const [position, proposal] of proposals.entries()) {
      this.#listeners.set(this.#nextTag++, (outcome) => onOutcome(outcome, position));
      commands.push(proposal);
      bytes += proposal.payload.length;
      const next = proposals[position + 1];
      if (next && commands.length < MESSAGE_PROPOSALS_MAX && bytes + next.payload.length <= messageBytesMax) continue;
      this.call.write({ firstTag: this.#nextTag - commands.length, commands, ordered: this.ordered });
      commands = [];
      bytes = 0;
    }
  }

  /** Ends the call. The unanswered proposals get this error, or the last one that was sent gets `lastError`. */
  close(error: RaftctlError, lastError = error): void {
    if (this.unanswered === 0) this.call.end();
    else this.call.cancel();
    for (const tag of this.#listeners.keys()) this.#settle(tag, tag === this.#nextTag - 1 ? lastError : error);
  }

  #receive({ applied, failed }: ProposeStreamResponse): void {
    this.hasResponded = true;
    this.hasApplied ||= applied.length > 0;
    for (const { firstTag, firstIndex, term, results, duplicate, oneEntry } of applied) {
      for (const [at, result] of results.entries()) {
        this.#settle(firstTag + at, { index: oneEntry ? firstIndex : firstIndex + at, term, result, duplicate });
      }
    }
    for (const { firstTag, count, error: detail = ErrorDetail.create() } of failed) {
      const error = fromDetail(detail);
      // A dishonest count must not keep this loop busy.
      const [lowest = Infinity] = this.#listeners.keys();
      const end = Math.min(firstTag + count, this.#nextTag);
      for (let tag = Math.max(firstTag, lowest); tag < end; tag++) this.#settle(tag, error);
    }
  }

  #settle(tag: number, outcome: Outcome): void {
    const listener = this.#listeners.get(tag);
    this.#listeners.delete(tag);
    listener?.(outcome);
  }
}
