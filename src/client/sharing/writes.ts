import type { RaftctlError } from '../../base/errors.js';
import { CommandKind, type ProposeResponse } from '../../gen/raftctl/v1/proposal.js';
import type { Ticket } from '../../proposals/sessions.js';
import { type Outcome, Window, type Write } from '../../proposals/window.js';
import { timeoutError } from '../../rpc/status-error.js';
import type { Connection } from '../routing/connection.js';
import { limitAttempt } from '../routing/limit-attempt.js';
import { NodeStream } from '../routing/node-stream.js';

interface Attempt extends Write {
  readonly settle: (outcome: Outcome) => void;
}

/**
 * The concurrent writes of a client to one node, in batches on one stream. Each is one attempt of its call, which
 * retries by itself. The stream ends when no write waits, so it keeps neither a program nor a node running.
 */
export class SharedWrites {
  /** Why the node or the connection has last ended a stream. Cleared by the next stream. */
  loss: RaftctlError | undefined;
  readonly #window = new Window<Attempt>({
    route: () => (this.#stream ??= this.#open()),
    onOutcome: (attempt, outcome) => attempt.settle(outcome),
    defer: setImmediate,
  });
  #stream: NodeStream | undefined;
  #idleCheck: NodeJS.Immediate | undefined;

  constructor(private readonly node: Connection) {}

  /** Proposes a command of the state machine. If the wait ends before it is sent, it never is. */
  propose(payload: Uint8Array, ticket: Ticket, deadlineMs: number, signal?: AbortSignal): Promise<ProposeResponse> {
    return new Promise((resolve, reject) => {
      const settle = (outcome: Outcome) => {
        release();
        if ('result' in outcome) resolve(outcome);
        else reject(outcome);
        if (this.#window.isEmpty) this.#idleCheck ??= setImmediate(() => this.#endIfIdle());
      };
      const attempt = { kind: CommandKind.MACHINE, payload, ticket, settle };
      const giveUp = () => settle(timeoutError(this.node.address, this.#window.remove(attempt) ? 'unknown' : 'no'));
      const release = limitAttempt(this.node, deadlineMs, signal, giveUp);
      this.#window.add(attempt);
    });
  }

  #open(): NodeStream {
    this.loss = undefined;
    return new NodeStream(this.node, (failure) => this.#onLost(failure));
  }

  /** The unsent writes look for the leader again too. */
  #onLost(failure: RaftctlError): void {
    this.#stream = undefined;
    this.loss = failure;
    const unsent = failure.with({ changed: 'no' });
    for (const { settle } of this.#window.takeQueued()) settle(unsent);
  }

  /** The callers have had one turn to make their next writes. */
  #endIfIdle(): void {
    this.#idleCheck = undefined;
    if (!this.#window.isEmpty) return;
    this.#stream?.leave();
    this.#stream = undefined;
  }
}
