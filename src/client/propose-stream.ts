import type { ClientDuplexStream, ServiceError } from '@grpc/grpc-js';
import { RaftctlError } from '../base/errors.js';
import { RenewedMap } from '../base/renewed-map.js';
import { ErrorDetail } from '../gen/raftctl/v1/errors.js';
import {
  Command,
  type CommandKind,
  ProposalServiceService as Proposals,
  type ProposeResponse,
  type ProposeStreamRequest,
  type ProposeStreamResponse,
} from '../gen/raftctl/v1/proposal.js';
import { type CallSpec, callLeader } from './calls.js';
import type { Connection } from './connection.js';
import type { Sessions } from './sessions.js';
import { toError } from './status-error.js';
import type { ClientContext } from './survey.js';

/** One proposal of a batch. */
export interface BatchItem {
  readonly kind: CommandKind;
  readonly payload: Uint8Array;
}

/** What became of one proposal of a batch; `position` counts from 0 in the order in which they were given. */
export type BatchOutcome =
  | { readonly position: number; readonly ok: ProposeResponse }
  | { readonly position: number; readonly failed: RaftctlError };

/**
 * From the first proposal that waits for its answer to the last one that is sent: a cluster remembers as many results of a session, so that each
 * may be sent again.
 */
const windowMax = 1024;
/** Bytes of the proposals that wait for their answers. */
const windowBytesMax = 4 * 1024 * 1024;
/** Bytes of one message, if there is more than one proposal in it. */
const messageBytesMax = 256 * 1024;

/**
 * Proposes many things over one stream without waiting for each; the outcomes come in the order in which they are known. Where the stream
 * breaks or the leader changes, all that is not answered is sent again with the same sessions, so nothing is applied twice.
 * @throws RaftctlError where the batch cannot go on; what was sent and not answered is then of unknown outcome
 */
export async function* proposeStream(
  context: ClientContext,
  sessions: Sessions,
  items: Iterable<BatchItem> | AsyncIterable<BatchItem>,
): AsyncGenerator<BatchOutcome> {
  const batch = new Batch(sessions);
  const spec: CallSpec<readonly BatchOutcome[]> = {
    effect: 'recognised',
    requestId: sessions.clientId,
    attempt: (connection, deadlineMs) => batch.turn(connection, deadlineMs),
  };
  const filled = batch.fill(items);
  // Whoever gives the items hears of his failure below, once those before it are answered.
  filled.catch(() => {});
  try {
    while (!batch.finished) yield* await callLeader(context, spec);
    await filled;
  } finally {
    batch.close();
  }
}

/** The state of a batch between the streams that carry it. */
class Batch {
  /** Proposals without an answer by their positions, which are their tags as well. */
  readonly #waiting = new RenewedMap<number, Command>();
  #waitingBytes = 0;
  /** All before these positions are answered; are sent on the present stream; are taken from the caller. */
  #answered = 0;
  #sent = 0;
  #taken = 0;
  #isExhausted = false;
  #isClosed = false;
  #willSend = false;
  #call: ProposalCall | undefined;
  /** Why something has to be sent again, once the other outcomes are told. */
  #refusal: RaftctlError | undefined;
  #onRoom = () => {};
  #onNews = () => {};

  constructor(private readonly sessions: Sessions) {}

  get finished(): boolean {
    return this.#isExhausted && this.#waiting.size === 0;
  }

  /** Takes the proposals in as there is room. Those that come within one turn of the event loop are sent together. */
  async fill(items: Iterable<BatchItem> | AsyncIterable<BatchItem>): Promise<void> {
    try {
      for await (const item of items) {
        while (!this.#hasRoom && !this.#isClosed) {
          await new Promise<void>((resolve) => {
            this.#onRoom = resolve;
          });
        }
        if (this.#isClosed) return;
        this.#add(item);
      }
    } finally {
      this.#isExhausted = true;
      this.#onNews();
    }
  }

  /** Waits for some outcomes. Throws the reason where the stream broke: the next turn sends again. */
  async turn(connection: Connection, deadlineMs: number): Promise<readonly BatchOutcome[]> {
    try {
      for (;;) {
        if (this.#refusal !== undefined) throw this.#refusal;
        const outcomes = this.#settle(this.#callTo(connection).take());
        if (outcomes.length > 0 || this.finished) return outcomes;
        if (this.#refusal !== undefined || (await this.#newsBefore(deadlineMs))) continue;
        if (this.#waiting.size === 0) return [];
        throw new RaftctlError('E_CONN_TIMEOUT', `no answer from ${connection.address} in time`, {
          changed: 'unknown',
          retryable: true,
        });
      }
    } catch (thrown) {
      this.#abandon();
      throw thrown;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#onRoom();
    if (this.#waiting.size > 0) this.#abandon();
    else this.#call?.end();
  }

  get #hasRoom(): boolean {
    return this.#taken - this.#answered < windowMax && this.#waitingBytes < windowBytesMax;
  }

  #add({ kind, payload }: BatchItem): void {
    const session = this.sessions.open(() => Command.encode({ kind, payload, session: undefined }).finish());
    this.#waiting.set(this.#taken++, { kind, payload, session });
    this.#waitingBytes += payload.length;
    if (this.#willSend) return;
    this.#willSend = true;
    setImmediate(() => {
      this.#willSend = false;
      this.#send();
    });
  }

  #callTo(connection: Connection): ProposalCall {
    if (this.#call?.connection === connection) return this.#call;
    this.#abandon();
    this.#call = new ProposalCall(connection, () => this.#onNews());
    this.#sent = this.#answered;
    this.#send();
    return this.#call;
  }

  #abandon(): void {
    this.#call?.abandon();
    this.#call = undefined;
    this.#refusal = undefined;
  }

  /** Sends what waits and is not sent yet. Tags count on within a message, so that one that is answered begins a new one. */
  #send(): void {
    let message: { firstTag: number; commands: Command[] } | undefined;
    let bytes = 0;
    if (this.#call === undefined) return;
    for (; this.#sent < this.#taken; this.#sent++) {
      const command = this.#waiting.get(this.#sent);
      bytes += command?.payload.length ?? 0;
      if (message !== undefined && (command === undefined || bytes > messageBytesMax)) {
        this.#call.send(message);
        message = undefined;
      }
      if (command === undefined) continue;
      if (message === undefined) {
        message = { firstTag: this.#sent, commands: [] };
        bytes = command.payload.length;
      }
      message.commands.push(command);
    }
    if (message !== undefined) this.#call.send(message);
  }

  /** Takes answers off the waiting ones; where one asks for a repetition, its proposal stays there. */
  #settle(responses: readonly ProposeStreamResponse[]): readonly BatchOutcome[] {
    const outcomes: BatchOutcome[] = [];
    for (const { applied, failed } of responses) {
      for (const { firstTag, firstIndex, term, results, duplicate, oneEntry } of applied) {
        for (const [at, result] of results.entries()) {
          const position = firstTag + at;
          if (!this.#end(position, true)) continue;
          outcomes.push({
            position,
            ok: { index: oneEntry === true ? firstIndex : firstIndex + at, term, result, duplicate },
          });
        }
      }
      for (const { firstTag, count, error } of failed) {
        const failure = toError(error ?? ErrorDetail.create());
        if (failure.retryable || failure.code === 'E_NOT_LEADER' || failure.code === 'E_OUTCOME_UNKNOWN') {
          this.#refusal = failure;
          continue;
        }
        const end = Math.min(firstTag + count, this.#taken);
        for (let position = firstTag; position < end; position++) {
          if (this.#end(position, false)) outcomes.push({ position, failed: failure });
        }
      }
    }
    if (this.#hasRoom) this.#onRoom();
    return outcomes;
  }

  /** False for one that does not wait. */
  #end(position: number, isApplied: boolean): boolean {
    const command = this.#waiting.get(position);
    if (command === undefined) return false;
    this.#waiting.delete(position);
    this.#waitingBytes -= command.payload.length;
    while (this.#answered < this.#taken && !this.#waiting.has(this.#answered)) this.#answered++;
    if (command.session !== undefined) this.sessions.done(command.session, isApplied);
    return true;
  }

  /** False where there was none. */
  #newsBefore(deadlineMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(false), deadlineMs - performance.now());
      this.#onNews = () => {
        clearTimeout(timer);
        resolve(true);
      };
    });
  }
}

/** One open call of `ProposeStream`: answers are collected until they are asked for. */
export class ProposalCall {
  readonly #call: ClientDuplexStream<ProposeStreamRequest, ProposeStreamResponse>;
  #answers: ProposeStreamResponse[] = [];
  #failure: RaftctlError | undefined;

  /** @param wake called when there is something to `take` */
  constructor(
    readonly connection: Connection,
    wake: () => void,
  ) {
    this.#call = connection.duplex(Proposals.proposeStream);
    this.#call.on('data', (answer: ProposeStreamResponse) => {
      this.#answers.push(answer);
      wake();
    });
    this.#call.on('error', (error: ServiceError) => {
      this.#failure = connection.failure(error, Proposals.proposeStream.path);
      wake();
    });
    this.#call.on('end', () => {
      this.#failure ??= new RaftctlError('E_CONN_REFUSED', `${connection.address} ended the stream`, {
        changed: 'unknown',
        retryable: true,
      });
      wake();
    });
  }

  /** Does not wait for room: who sends bounds by himself what is not answered yet. */
  send(request: ProposeStreamRequest): void {
    if (this.#failure === undefined) this.#call.write(request);
  }

  /** The answers that are there. @throws RaftctlError where there are none, and none will come */
  take(): readonly ProposeStreamResponse[] {
    const answers = this.#answers;
    this.#answers = [];
    if (answers.length === 0 && this.#failure !== undefined) throw this.#failure;
    return answers;
  }

  end(): void {
    this.#call.end();
  }

  abandon(): void {
    this.#call.on('error', () => {});
    this.#call.cancel();
  }
}
