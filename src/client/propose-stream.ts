import type { ClientDuplexStream, ServiceError } from '@grpc/grpc-js';
import { RaftctlError } from '../base/errors.js';
import { counted } from '../base/words.js';
import { ErrorDetail } from '../gen/raftctl/v1/errors.js';
import type {
  ProposeResponse,
  ProposeStreamRequest,
  ProposeStreamResponse,
  Session,
} from '../gen/raftctl/v1/proposal.js';
import { Command, type CommandKind, ProposalServiceService as Proposals } from '../gen/raftctl/v1/proposal.js';
import { callLeader, isTransient, sessionWrite } from './routing/calls.js';
import type { Connection } from './routing/connection.js';
import type { ClientContext } from './routing/context.js';
import type { Sessions } from './routing/sessions.js';
import { disconnectError, fromDetail, timeoutError } from './routing/status-error.js';

/** One proposal of a batch. */
export interface BatchItem {
  readonly kind: CommandKind;
  readonly payload: Uint8Array;
}

/** The outcome of one proposal. `position` is its index in the input. */
export type BatchOutcome =
  | { readonly position: number; readonly ok: ProposeResponse }
  | { readonly position: number; readonly failed: RaftctlError };

/** The window size. The cluster keeps this many results per session, so the whole window can be resent. */
const windowMax = 1024;
/** The maximum payload in flight. */
const windowBytesMax = 4 * 1024 * 1024;
/** The maximum payload of a message with several proposals. */
const messageBytesMax = 256 * 1024;

/**
 * Pipelines proposals over one stream, and yields outcomes as they arrive. If the stream breaks or the leader changes,
 * it resends the unanswered proposals with the same sessions, so none is applied twice. They are applied in the order
 * of the input.
 * @throws RaftctlError if it cannot continue; with `changed: 'unknown'` if a proposal without an outcome may be applied
 */
export async function* proposeStream(
  context: ClientContext,
  items: Iterable<BatchItem> | AsyncIterable<BatchItem>,
): AsyncGenerator<BatchOutcome> {
  const sessions = context.sessions.lend();
  const batch = new Batch(sessions);
  const write = sessionWrite(context, sessions);
  const filled = batch.fill(items);
  // An error of the input is thrown below, after the outcomes of the earlier items.
  filled.catch(() => {});
  const close = () => batch.close();
  context.signal?.addEventListener('abort', close);
  // Lets Ctrl-C show the request id between two polls too.
  const unfinished = { hint: write.hint };
  try {
    while (await batch.hasWork()) {
      context.unanswered.add(unfinished);
      yield* await callLeader(context, (node, deadlineMs) => batch.poll(node, deadlineMs), write);
    }
    await filled;
  } catch (thrown) {
    const doubtful = batch.abandon();
    if (doubtful === 0 || !(thrown instanceof RaftctlError) || thrown.changed !== 'no') throw thrown;
    const message = `${counted(doubtful, 'proposal')} got no answer, and may or may not be applied`;
    const facts = [`then: ${thrown.message}`, ...thrown.facts];
    throw new RaftctlError('E_OUTCOME_UNKNOWN', message, { ...unfinished, facts, changed: 'unknown', cause: thrown });
  } finally {
    context.unanswered.delete(unfinished);
    context.signal?.removeEventListener('abort', close);
    close();
    context.sessions.giveBack(sessions);
  }
}

/** One `ProposeStream` call. */
interface OpenStream {
  readonly node: Connection;
  readonly call: ClientDuplexStream<ProposeStreamRequest, ProposeStreamResponse>;
  /** Received, but not processed yet. */
  readonly responses: ProposeStreamResponse[];
  hasResponded: boolean;
  /** The positions that had a transient error, and certainly no effect. */
  readonly refused: Set<number>;
  /** Why the stream has ended. */
  failure?: RaftctlError;
  /** A transient error of a proposal, which requires a new stream. */
  refusal?: RaftctlError;
}

/** A sliding window of proposals. It outlives the streams that carry them. */
class Batch {
  /** Unanswered proposals by position. The position is also the tag on the wire. */
  readonly #waiting = new Map<number, Command>();
  #waitingBytes = 0;
  /** The first positions that are not yet answered, sent on the current stream, and read from the input. */
  #answered = 0;
  #sent = 0;
  #taken = 0;
  /** The unanswered positions that an earlier stream may have applied. */
  readonly #doubtful = new Set<number>();
  /** Replaced only after the batch. If its rest got a new session, a second run would apply that rest again. */
  #expired: Session | undefined;
  #isExhausted = false;
  #isClosed = false;
  #willSend = false;
  #stream: OpenStream | undefined;
  #capacity = Promise.withResolvers<void>();
  #onActivity = () => {};

  constructor(private readonly sessions: Sessions) {}

  get finished(): boolean {
    return this.#isClosed || (this.#isExhausted && this.#waiting.size === 0);
  }

  /** Waits for an unanswered proposal, so that idle input does not count as a silent leader. False at the end. */
  async hasWork(): Promise<boolean> {
    while (!this.finished && this.#waiting.size === 0) {
      await new Promise<void>((resolve) => {
        this.#onActivity = resolve;
      });
    }
    return !this.finished;
  }

  /** Reads the input as the window allows. Proposals from one turn of the event loop are sent together. */
  async fill(items: Iterable<BatchItem> | AsyncIterable<BatchItem>): Promise<void> {
    try {
      for await (const item of items) {
        while (!this.#hasCapacity && !this.#isClosed) {
          this.#capacity = Promise.withResolvers();
          await this.#capacity.promise;
        }
        if (this.#isClosed) return;
        this.#add(item);
      }
    } finally {
      this.#isExhausted = true;
      this.#onActivity();
    }
  }

  /** Waits for the next outcomes. Throws if the stream fails; the next poll then resends on a new stream. */
  async poll(node: Connection, deadlineMs: number): Promise<readonly BatchOutcome[]> {
    try {
      for (;;) {
        if (this.#isClosed) return [];
        const stream = this.#stream?.node === node ? this.#stream : this.#open(node);
        const outcomes = this.#settle(stream);
        if (outcomes.length > 0 || this.finished) return outcomes;
        const { refusal, failure } = stream;
        // After a refusal, wait for the other answers. An overloaded leader may have taken a part of the window.
        if (refusal && (refusal.changed !== 'no' || this.#inFlight(stream).length === 0)) throw refusal;
        if (failure) throw failure;
        if (!(await this.#waitForActivity(deadlineMs))) throw timeoutError(node.address, 'unknown');
      }
    } catch (thrown) {
      this.abandon();
      throw thrown;
    }
  }

  /** Cancels the stream. Returns the number of unanswered proposals that may have been applied. */
  abandon(): number {
    for (const position of this.#stream ? this.#inFlight(this.#stream) : []) this.#doubtful.add(position);
    this.#stream?.call.cancel();
    this.#stream = undefined;
    return this.#doubtful.size;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#capacity.resolve();
    if (this.#waiting.size > 0) this.abandon();
    else this.#stream?.call.end();
    // Abandoned proposals must not keep the cluster from discarding later results.
    for (let position = this.#answered; position < this.#taken; position++) this.#complete(position, false);
    if (this.#expired !== undefined) this.sessions.onExpired(this.#expired);
    this.#onActivity();
  }

  get #hasCapacity(): boolean {
    return this.#taken - this.#answered < windowMax && this.#waitingBytes < windowBytesMax;
  }

  #add({ kind, payload }: BatchItem): void {
    const session = this.sessions.open(() => Command.encode({ kind, payload, session: undefined }).finish());
    this.#waiting.set(this.#taken++, { kind, payload, session });
    this.#waitingBytes += payload.length;
    if (this.#waiting.size === 1) this.#onActivity();
    if (this.#willSend) return;
    this.#willSend = true;
    setImmediate(() => {
      this.#willSend = false;
      this.#send();
    });
  }

  #open(node: Connection): OpenStream {
    this.abandon();
    const call = node.duplex(Proposals.proposeStream);
    const stream: OpenStream = { node, call, responses: [], hasResponded: false, refused: new Set() };
    stream.call.on('data', (response: ProposeStreamResponse) => {
      stream.hasResponded = true;
      stream.responses.push(response);
      this.#onActivity();
    });
    stream.call.on('error', (error: ServiceError) => {
      stream.failure = node.failure(error, Proposals.proposeStream.path);
      this.#onActivity();
    });
    stream.call.on('end', () => {
      stream.failure ??= disconnectError(`${node.address} ended the stream`);
      this.#onActivity();
    });
    this.#stream = stream;
    this.#sent = this.#answered;
    this.#send();
    return stream;
  }

  /** The positions that this stream may still apply. */
  #inFlight({ failure, hasResponded, refused }: OpenStream): number[] {
    const sent = Array.from({ length: this.#sent - this.#answered }, (_, at) => this.#answered + at);
    const open = sent.filter((position) => this.#waiting.has(position) && !refused.has(position));
    if (failure?.changed !== 'no') return open;
    // A node stops reading at an oversized message. Any other error before the first response refuses the whole call.
    if (failure.code === 'E_TOO_LARGE') return open.slice(0, -1);
    return hasResponded ? open : [];
  }

  /** Sends all unsent proposals. The tags of a message are consecutive, so a gap starts a new message. */
  #send(): void {
    while (this.#stream && !this.#stream.failure && !this.#stream.refusal && this.#sent < this.#taken) {
      const firstTag = this.#sent;
      const commands: Command[] = [];
      let bytes = 0;
      for (let next = this.#waiting.get(firstTag); next; next = this.#waiting.get(firstTag + commands.length)) {
        bytes += next.payload.length;
        if (commands.length > 0 && bytes > messageBytesMax) break;
        commands.push(next);
      }
      this.#sent += Math.max(1, commands.length);
      if (commands.length > 0) this.#stream.call.write({ firstTag, commands, ordered: true });
    }
  }

  /** Turns responses into outcomes. A proposal with a transient error stays in the window. */
  #settle(stream: OpenStream): readonly BatchOutcome[] {
    const outcomes: BatchOutcome[] = [];
    for (const { applied, failed } of stream.responses.splice(0)) {
      for (const { firstTag, firstIndex, term, results, duplicate, oneEntry } of applied) {
        for (const [at, result] of results.entries()) {
          const position = firstTag + at;
          const index = oneEntry ? firstIndex : firstIndex + at;
          const ok = { index, term, result, duplicate: duplicate && !this.#doubtful.has(position) };
          if (this.#complete(position, true)) outcomes.push({ position, ok });
        }
      }
      for (const { firstTag, count, error } of failed) {
        const failure = fromDetail(error ?? ErrorDetail.create());
        const [start, end] = [Math.max(firstTag, this.#answered), Math.min(firstTag + count, this.#taken)];
        if (isTransient(failure)) {
          if (stream.refusal?.changed !== 'unknown') stream.refusal = failure;
          if (failure.changed === 'no') for (let at = start; at < end; at++) stream.refused.add(at);
          continue;
        }
        for (let position = start; position < end; position++) {
          if (failure.code === 'E_SESSION_EXPIRED') this.#expired = this.#waiting.get(position)?.session;
          const failed = this.#doubtful.has(position) ? failure.with({ changed: 'unknown' }) : failure;
          if (this.#complete(position, false)) outcomes.push({ position, failed });
        }
      }
    }
    if (this.#hasCapacity) this.#capacity.resolve();
    return outcomes;
  }

  /** Removes a proposal from the window. Returns false if it was not there. */
  #complete(position: number, isApplied: boolean): boolean {
    const command = this.#waiting.get(position);
    if (command === undefined) return false;
    this.#waiting.delete(position);
    this.#doubtful.delete(position);
    this.#waitingBytes -= command.payload.length;
    while (this.#answered < this.#taken && !this.#waiting.has(this.#answered)) this.#answered++;
    if (command.session !== undefined) this.sessions.done(command.session, isApplied);
    return true;
  }

  /** Resolves to false at the deadline. */
  #waitForActivity(deadlineMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(false), deadlineMs - performance.now());
      this.#onActivity = () => {
        clearTimeout(timer);
        resolve(true);
      };
    });
  }
}
