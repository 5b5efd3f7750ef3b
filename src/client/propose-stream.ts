import { RaftctlError } from '../base/errors.js';
import { SESSION_RESULTS_MAX } from '../base/limits.js';
import { counted } from '../base/words.js';
import { Command, type CommandKind, type ProposeResponse, type Session } from '../gen/raftctl/v1/proposal.js';
import { type Sessions, Ticket } from '../proposals/sessions.js';
import { type Outcome, Window, type Write } from '../proposals/window.js';
import { isTransient, timeoutError } from '../rpc/status-error.js';
import { callLeader, sessionWrite } from './routing/calls.js';
import type { Connection } from './routing/connection.js';
import type { ClientContext } from './routing/context.js';
import { NodeStream } from './routing/node-stream.js';

/** One proposal of a batch. */
export interface BatchItem {
  readonly kind: CommandKind;
  readonly payload: Uint8Array;
}

/** The outcome of one proposal. `position` is its index in the input. */
export type BatchOutcome =
  | { readonly position: number; readonly ok: ProposeResponse }
  | { readonly position: number; readonly failed: RaftctlError };

/** The input is not read while this much payload has no outcome. So a message that is too large for a node is the last. */
const readAheadBytesMax = 4 * 1024 * 1024;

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
    yield* batch.takeOutcomes();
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

interface Item extends Write {
  readonly position: number;
}

/** Feeds a window from the input, and collects its outcomes. It outlives the streams that carry the proposals. */
class Batch {
  readonly #window = new Window<Item, NodeStream>({
    route: () => (this.#stream?.failure || this.#refusal ? undefined : this.#stream),
    onOutcome: (item, outcome, stream) => this.#onOutcome(item, outcome, stream),
    defer: setImmediate,
  });
  /** The proposals whose outcome the caller does not have yet, and those of them whose outcome has arrived. */
  readonly #waiting = new Set<Item>();
  readonly #answered = new Map<Item, BatchOutcome>();
  #waitingBytes = 0;
  #taken = 0;
  /** Replaced only after the batch. If its rest got a new session, a second run would apply that rest again. */
  #expired: Session | undefined;
  #isExhausted = false;
  #isClosed = false;
  #stream: NodeStream | undefined;
  /** A transient error of a proposal, which requires a new stream. */
  #refusal: RaftctlError | undefined;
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
        const outcomes = this.takeOutcomes();
        if (outcomes.length > 0 || this.finished) return outcomes;
        const refusal = this.#refusal;
        // After a refusal, wait for the other answers. An overloaded leader may have taken a part of the window.
        const isSettled = this.#window.inFlight === 0 && !stream.hasLostProposals;
        if (refusal && (refusal.changed !== 'no' || isSettled)) throw refusal;
        if (stream.failure) throw stream.failure;
        if (!(await this.#waitForActivity(deadlineMs))) throw timeoutError(node.address, 'unknown');
      }
    } catch (thrown) {
      this.abandon();
      throw thrown;
    }
  }

  /** Only now may the cluster discard these results. */
  takeOutcomes(): BatchOutcome[] {
    const outcomes = [...this.#answered.values()];
    for (const item of this.#answered.keys()) this.#complete(item);
    if (this.#hasCapacity) this.#capacity.resolve();
    return outcomes;
  }

  /** Leaves the stream. Returns the number of unanswered proposals that may have been applied. */
  abandon(): number {
    this.#stream?.leave();
    this.#stream = undefined;
    this.#refusal = undefined;
    return [...this.#waiting].filter((item) => item.ticket.isDoubtful && !this.#answered.has(item)).length;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#capacity.resolve();
    this.abandon();
    // Abandoned proposals must not keep the cluster from discarding later results.
    for (const item of this.#waiting) this.#complete(item);
    if (this.#expired !== undefined) this.sessions.onExpired(this.#expired);
    this.#onActivity();
  }

  get #hasCapacity(): boolean {
    return this.#waiting.size < SESSION_RESULTS_MAX && this.#waitingBytes < readAheadBytesMax;
  }

  #add({ kind, payload }: BatchItem): void {
    const ticket = new Ticket(this.sessions, () => Command.encode({ kind, payload }).finish(), true);
    const item = { kind, payload, ticket, position: this.#taken++ };
    this.#waiting.add(item);
    this.#waitingBytes += payload.length;
    this.#window.add(item);
    if (this.#waiting.size === 1) this.#onActivity();
  }

  #open(node: Connection): NodeStream {
    this.abandon();
    this.#stream = new NodeStream(node, () => this.#onActivity(), true);
    this.#window.schedule();
    return this.#stream;
  }

  /** A proposal with a transient error, or on a broken stream, returns to the window. */
  #onOutcome(item: Item, outcome: Outcome, stream: NodeStream): void {
    const { position, ticket } = item;
    if ('result' in outcome) {
      this.#answered.set(item, { position, ok: outcome });
    } else if (stream.failure || isTransient(outcome)) {
      if (!stream.failure && this.#refusal?.changed !== 'unknown') this.#refusal = outcome;
      this.#window.add(item);
    } else {
      if (outcome.code === 'E_SESSION_EXPIRED') this.#expired = ticket.session;
      this.#answered.set(item, {
        position,
        failed: ticket.isDoubtful ? outcome.with({ changed: 'unknown' }) : outcome,
      });
    }
    this.#onActivity();
  }

  #complete(item: Item): void {
    this.#waiting.delete(item);
    this.#answered.delete(item);
    this.#window.remove(item);
    this.#waitingBytes -= item.payload.length;
    item.ticket.done();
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
