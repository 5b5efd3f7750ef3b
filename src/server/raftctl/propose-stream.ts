import { RaftctlError } from '../../base/errors.js';
import type {
  AppliedProposals,
  FailedProposals,
  ProposalServiceService,
  ProposeStreamResponse,
} from '../../gen/raftctl/v1/proposal.js';
import type { NodeApi, Proposal, ProposalResult } from '../../node/api.js';
import { instanceKey } from '../callers/audit-trail.js';
import type { Call } from '../calls/call.js';
import type { Dispatcher } from '../calls/dispatcher.js';
import { toErrorDetail } from '../calls/error-status.js';
import { type Handlers, stream, unary } from '../calls/handler.js';
import { decodeRequest, readConsistency } from '../calls/request-checks.js';
import { checkProposal, decodeProposalBatch, type ProposalBatch } from './proposal-batch.js';

/** Each proposal of a stream has the default timeout and the admission of a single call. */
type Rules = Pick<Dispatcher, 'limits' | 'refusalOfWrites'>;

/** Proposals and queries as bytes, for any state machine. */
export function proposalService(node: NodeApi, rules: Rules): Handlers<ProposalServiceService> {
  return {
    propose: unary('changes', (request) => {
      checkProposal(request);
      return node.propose(request);
    }),
    proposeStream: stream('changes', (_, call) => new ProposeStream(call, node, rules).run()),
    forward: stream('changes', (_, call) => new ProposeStream(call, node, rules, true).run()),
    query: unary('reads', ({ query, consistency }, call) => node.query(query, readConsistency(consistency), call)),
  };
}

/** A certificate outlives the removal of its node. Without TLS, the data directory keeps other clusters out. */
export function requireMember({ caller, stream }: Pick<Call, 'caller' | 'stream'>, node: NodeApi): void {
  const [instance = ''] = stream.metadata.get(instanceKey);
  const member = node.listMembers().members.find((one) => one.instance === instance);
  if (member !== undefined && (caller.via === 'nothing' || caller.nodeId === member.id)) return;
  throw new RaftctlError('E_PERMISSION', 'only members may forward requests', { hint: 'raftctl member list' });
}

/** A stream is not read while it has this many proposals in flight, bytes in flight, or unsent responses. */
export const outstandingMax = 8192;
const outstandingBytesMax = 8 * 1024 * 1024;
const unsentResponsesMax = 16;
/** Bytes of results that the caller has not read. A small proposal can have a large result. */
export const unreadBytesMax = 32 * 1024 * 1024;

/** Serves one stream of proposals, with back-pressure. The outcomes of one turn of the node share a response. */
class ProposeStream {
  readonly #outcomes = new OutcomeRuns();
  readonly #finished = Promise.withResolvers<void>();
  #outstanding = 0;
  #outstandingBytes = 0;
  #unsentResponses = 0;
  #unreadBytes = 0;
  #isFlushScheduled = false;
  /** The first failure that the caller retries. No ordered proposal may overtake that retry. */
  #retried: RaftctlError | undefined;

  constructor(
    private readonly call: Call<ProposeStreamResponse>,
    private readonly node: NodeApi,
    private readonly rules: Rules,
    /** Whether the caller is another node. Its stream ends if it is not a member. */
    private readonly isForwarded = false,
  ) {}

  /** Resolves when the caller has ended its side and every proposal is answered. */
  run(): Promise<void> {
    const { stream, signal } = this.call;
    stream.on('data', (message: Buffer) => {
      if (signal.aborted || this.call.isFinished) return;
      try {
        this.#receive(decodeRequest(decodeProposalBatch, message));
      } catch (thrown) {
        this.#finished.reject(thrown);
      }
    });
    stream.on('end', () => this.#advance());
    // The outcomes that are known by then are sent first.
    signal.addEventListener('abort', () => setImmediate(() => this.#abort(signal.reason)));
    return this.#finished.promise;
  }

  /** Proposals in flight may still be applied. The caller must not take the error for a refusal of them. */
  #abort(reason: RaftctlError): void {
    this.#finished.reject(this.#outstanding > 0 ? reason.with({ changed: 'unknown' }) : reason);
  }

  #receive({ firstTag, commands, ordered = false }: ProposalBatch): void {
    let run: Proposal[] = [];
    for (const [position, command] of commands.entries()) {
      if (command instanceof RaftctlError) {
        this.#propose(firstTag + position - run.length, run, ordered);
        run = [];
        this.#report(firstTag + position, command);
      } else {
        run.push(command);
      }
    }
    this.#propose(firstTag + commands.length - run.length, run, ordered);
    this.#advance();
  }

  #propose(firstTag: number, commands: readonly Proposal[], isOrdered: boolean): void {
    if (commands.length === 0) return;
    if (this.isForwarded) requireMember(this.call, this.node);
    // The origin has admitted forwarded proposals, and back-pressure alone slows an ordered stream.
    const refusal = isOrdered ? this.#retried : this.isForwarded ? undefined : this.rules.refusalOfWrites();
    if (refusal !== undefined) {
      for (const position of commands.keys()) this.#report(firstTag + position, refusal);
      return;
    }
    const timeoutMs = this.rules.limits.unaryDefaultMs;
    const bytes = commands.reduce((sum, { payload }) => sum + payload.length, 0);
    const isSettled = commands.map(() => false);
    let waiting = commands.length;
    const settle = (outcome: ProposalResult | RaftctlError, position: number) => {
      if (isSettled[position]) return;
      isSettled[position] = true;
      this.#outstanding--;
      if (--waiting === 0) {
        clearTimeout(timer);
        this.#outstandingBytes -= bytes;
      }
      this.#report(firstTag + position, outcome);
    };
    const timer = setTimeout(() => {
      const error = outcomeUnknown(`the proposal has no outcome after ${timeoutMs} ms`);
      for (const position of isSettled.keys()) settle(error, position);
    }, timeoutMs).unref();
    this.#outstanding += waiting;
    this.#outstandingBytes += bytes;
    this.node.proposeMany(commands, settle, { isForwarded: this.isForwarded, isOrdered });
  }

  #report(tag: number, outcome: ProposalResult | RaftctlError): void {
    if (outcome instanceof RaftctlError) {
      if (outcome.retryable || outcome.code === 'E_OUTCOME_UNKNOWN') this.#retried ??= outcome;
      this.#outcomes.failed(tag, outcome);
    } else if (this.#unreadBytes + outcome.result.length > unreadBytesMax) {
      this.#outcomes.failed(tag, outcomeUnknown(`the result was dropped: ${unreadBytesMax} bytes are still unread`));
    } else {
      this.#unreadBytes += outcome.result.length;
      this.#outcomes.applied(tag, outcome);
    }
    if (this.#outcomes.isFull) this.#flush();
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    queueMicrotask(() => {
      this.#isFlushScheduled = false;
      this.#flush();
      this.#advance();
    });
  }

  #flush(): void {
    const { resultBytes } = this.#outcomes;
    const response = this.#outcomes.take();
    if (response === undefined) return;
    this.#unsentResponses++;
    this.call.send(response).then(() => {
      this.#unsentResponses--;
      this.#unreadBytes -= resultBytes;
      this.#advance();
    }, this.#finished.reject);
  }

  #advance(): void {
    const { stream } = this.call;
    const isIdle = this.#outstanding === 0 && this.#unsentResponses === 0 && !this.#isFlushScheduled;
    const isFull = this.#outstanding >= outstandingMax || this.#outstandingBytes >= outstandingBytesMax;
    if (stream.readableEnded && isIdle) this.#finished.resolve();
    else if (isFull || this.#unsentResponses >= unsentResponsesMax) stream.pause();
    else stream.resume();
  }
}

const outcomeUnknown = (why: string) => new RaftctlError('E_OUTCOME_UNKNOWN', why, { changed: 'unknown' });

/** A response is sent at these limits, to stay below the maximum message size. */
const resultBytesMax = 256 * 1024;
const refusalsMax = 256;

/** Collects outcomes for one response. Consecutive similar outcomes are encoded as one run. */
class OutcomeRuns {
  #applied: AppliedProposals[] = [];
  #failed: FailedProposals[] = [];
  #lastError: RaftctlError | undefined;
  #resultBytes = 0;

  get resultBytes(): number {
    return this.#resultBytes;
  }

  get isFull(): boolean {
    return this.#resultBytes >= resultBytesMax || this.#failed.length >= refusalsMax;
  }

  applied(tag: number, outcome: ProposalResult): void {
    const { index, term, result, duplicate } = outcome;
    this.#resultBytes += result.length;
    const run = this.#applied.at(-1);
    if (run !== undefined && continuesRun(run, tag, outcome)) run.results.push(result);
    else this.#applied.push({ firstTag: tag, firstIndex: index, term, results: [result], duplicate });
  }

  failed(tag: number, error: RaftctlError): void {
    const run = this.#failed.at(-1);
    if (run !== undefined && isSame(this.#lastError, error) && run.firstTag + run.count === tag) run.count++;
    else this.#failed.push({ firstTag: tag, count: 1, error: toErrorDetail(error) });
    this.#lastError = error;
  }

  /** Returns the collected outcomes, if any, and starts again. */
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

function isSame(one: RaftctlError | undefined, other: RaftctlError): boolean {
  if (one === other) return true;
  return one?.code === other.code && one.message === other.message && one.leaderHint === other.leaderHint;
}

/** The second outcome decides whether a run shares one entry or has consecutive entries. */
function continuesRun(run: AppliedProposals, tag: number, { index, term, duplicate }: ProposalResult): boolean {
  const { length } = run.results;
  if (run.firstTag + length !== tag || run.term !== term || run.duplicate !== duplicate) return false;
  if (length === 1 && index === run.firstIndex) run.oneEntry = true;
  return index === (run.oneEntry === true ? run.firstIndex : run.firstIndex + length);
}
