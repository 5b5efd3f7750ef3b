import { deferred } from '../../base/deferred.js';
import { RaftctlError } from '../../base/errors.js';
import {
  type AppliedProposals,
  type FailedProposals,
  type ProposalServiceServer,
  ProposalServiceService,
  type ProposeRequest,
  type ProposeResponse,
  type ProposeStreamResponse,
  type QueryRequest,
  type QueryResponse,
} from '../../gen/raftctl/v1/proposal.js';
import type { NodeApi, Proposal, ProposalResult } from '../../node/api.js';
import type { CallRunner, Duplex } from '../call-runner.js';
import { orCutOff } from '../cut-off.js';
import { toErrorDetail } from '../error-status.js';
import { readConsistency, UndecodableRequest } from '../request-checks.js';
import { checkProposal, decodeProposalBatch, type ProposalBatch } from './proposal-batch.js';

/** Proposals of one stream that wait for their answers, and their bytes; more are not read from the caller. */
export const outstandingMax = 8192;
export const outstandingBytesMax = 8 * 1024 * 1024;
/** Bytes of results that the caller has not taken yet. A small proposal may have a large one, so that the limits above do not bound them. */
export const untakenBytesMax = 32 * 1024 * 1024;
/** Between two looks for proposals that have waited too long, in milliseconds. */
const lookMs = 1000;

/** Proposals that were handed to the node together. */
interface Handed {
  readonly firstTag: number;
  readonly bytes: number;
  readonly untilMs: number;
  /** One byte each: whether it is answered. */
  readonly answered: Uint8Array;
  waiting: number;
}

/**
 * One stream of proposals: those of a message are handed to the node together, and answered when they are applied or refused, all that end in one turn of
 * the node in one message. Reads no further while too many wait or the caller does not take the answers, so that what is held for one caller is bounded.
 */
export class ProposeStream {
  readonly #handed = new Set<Handed>();
  readonly #outcomes = new OutcomeRuns();
  readonly #finished = deferred<void>();
  #outstanding = 0;
  #outstandingBytes = 0;
  #untakenBytes = 0;
  #willAnswer = false;
  #readerFull = false;
  #ended = false;
  /** Nobody listens any more. */
  #isOver = false;

  /** @param deadlineMs milliseconds until a proposal without an outcome is answered with E_OUTCOME_UNKNOWN; it may be a second more */
  constructor(
    private readonly call: Duplex<ProposalBatch, ProposeStreamResponse>,
    private readonly signal: AbortSignal,
    private readonly node: Pick<NodeApi, 'proposeMany'>,
    private readonly deadlineMs: number,
  ) {}

  /** Resolves when the caller has ended its side and every proposal is answered. */
  async run(): Promise<void> {
    this.call.on('data', (batch) => this.#take(batch));
    this.call.on('end', () => {
      this.#ended = true;
      this.#advance();
    });
    this.call.on('drain', () => {
      this.#readerFull = false;
      this.#advance();
    });
    const looking = setInterval(() => this.#endLate(), lookMs);
    try {
      await orCutOff(this.#finished.promise, this.signal);
    } finally {
      clearInterval(looking);
      this.#isOver = true;
    }
  }

  #take(batch: ProposalBatch | UndecodableRequest): void {
    if (batch instanceof UndecodableRequest) {
      this.#finished.reject(batch.refusal());
      return;
    }
    const { firstTag, commands } = batch;
    let run: Proposal[] = [];
    for (const [position, command] of commands.entries()) {
      if (!(command instanceof RaftctlError)) {
        run.push(command);
        continue;
      }
      this.#propose(firstTag + position - run.length, run);
      run = [];
      this.#outcomes.failed(firstTag + position, command);
      this.#answerInTime();
    }
    this.#propose(firstTag + commands.length - run.length, run);
    this.#advance();
  }

  #propose(firstTag: number, commands: readonly Proposal[]): void {
    if (commands.length === 0) return;
    let bytes = 0;
    for (const { payload } of commands) bytes += payload.length;
    const waiting = commands.length;
    const untilMs = performance.now() + this.deadlineMs;
    const handed: Handed = { firstTag, bytes, untilMs, answered: new Uint8Array(waiting), waiting };
    this.#handed.add(handed);
    this.#outstanding += waiting;
    this.#outstandingBytes += bytes;
    this.node.proposeMany(commands, (outcome, position) => this.#settle(handed, position, outcome));
  }

  #settle(handed: Handed, position: number, outcome: ProposalResult | RaftctlError): void {
    if (handed.answered[position] !== 0) return;
    handed.answered[position] = 1;
    handed.waiting--;
    this.#outstanding--;
    if (handed.waiting === 0) {
      this.#handed.delete(handed);
      this.#outstandingBytes -= handed.bytes;
    }
    const tag = handed.firstTag + position;
    if (outcome instanceof RaftctlError) this.#outcomes.failed(tag, outcome);
    else if (this.#untakenBytes + outcome.result.length > untakenBytesMax) this.#outcomes.failed(tag, untaken());
    else {
      this.#untakenBytes += outcome.result.length;
      this.#outcomes.applied(tag, outcome);
    }
    this.#answerInTime();
  }

  /** After the node's turn, in which others may end as well; at once where they are as many as one message takes. */
  #answerInTime(): void {
    if (this.#outcomes.isFull) this.#answer();
    if (this.#willAnswer) return;
    this.#willAnswer = true;
    queueMicrotask(() => {
      this.#willAnswer = false;
      this.#answer();
      this.#advance();
    });
  }

  #answer(): void {
    const { resultBytes } = this.#outcomes;
    const response = this.#outcomes.take();
    if (response === undefined || this.#isOver) return;
    const onTaken = () => {
      this.#untakenBytes -= resultBytes;
    };
    if (!this.call.write(response, onTaken)) this.#readerFull = true;
  }

  #advance(): void {
    const isFull = this.#outstanding >= outstandingMax || this.#outstandingBytes >= outstandingBytesMax;
    if (this.#ended && this.#outstanding === 0 && !this.#willAnswer) this.#finished.resolve();
    else if (this.#readerFull || isFull) this.call.pause();
    else this.call.resume();
  }

  #endLate(): void {
    const now = performance.now();
    for (const handed of this.#handed) {
      if (handed.untilMs > now) return;
      const unknown = new RaftctlError('E_OUTCOME_UNKNOWN', `the proposal has no outcome after ${this.deadlineMs} ms`, {
        changed: 'unknown',
      });
      for (let position = 0; position < handed.answered.length; position++) this.#settle(handed, position, unknown);
    }
  }
}

/** It is applied, but whoever proposed it does not hear what it has come to. He may ask again: his session remembers it in short. */
function untaken(): RaftctlError {
  return new RaftctlError(
    'E_OUTCOME_UNKNOWN',
    `results of ${untakenBytesMax} bytes wait to be taken, and there is no room for this one`,
    {
      changed: 'unknown',
    },
  );
}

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

/** The service as the proto file has it; the messages of a stream are decoded no further than must be. */
export const proposalDefinition = {
  ...ProposalServiceService,
  proposeStream: { ...ProposalServiceService.proposeStream, requestDeserialize: decodeProposalBatch },
};

/** Proposals and queries in whatever form the state machine has. */
export function proposalService(node: NodeApi, runner: CallRunner) {
  return {
    propose: runner.unary('changes', (request: ProposeRequest): Promise<ProposeResponse> => {
      checkProposal(request);
      return node.propose(request);
    }),
    proposeStream: runner.duplex('changes', (call: Duplex<ProposalBatch, ProposeStreamResponse>, { signal }) =>
      new ProposeStream(call, signal, node, runner.limits.unaryDefaultMs).run(),
    ),
    query: runner.unary('reads', (request: QueryRequest, context): Promise<QueryResponse> => {
      return node.query(request.query, readConsistency(request.consistency), context);
    }),
  } satisfies Record<keyof ProposalServiceServer & string, unknown>;
}
