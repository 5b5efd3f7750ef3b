import assert from 'node:assert';
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';

/** A result or an error. */
interface Answer {
  readonly report?: object;
  readonly error?: string;
}

/** A child process that runs one job at a time, so that its work stays off the measured event loop. */
export class OrderProcess<Order extends object> {
  readonly #child: ChildProcess;
  readonly #ended: Promise<never>;

  /** @param program a compiled file that calls `carryOutOrders` */
  constructor(program: string) {
    this.#child = fork(program);
    this.#ended = once(this.#child, 'exit').then(() => {
      throw new Error(`${program} has ended`);
    });
    // The pending job reports the failure.
    this.#ended.catch(() => {});
  }

  get processId(): number {
    assert(this.#child.pid !== undefined, 'the process has started');
    return this.#child.pid;
  }

  /** Runs a job and returns its result. The result type is not checked. */
  async ask<Report extends object>(order: Order): Promise<Report> {
    const answered = once(this.#child, 'message') as Promise<[Answer & { readonly report?: Report }]>;
    this.#child.send(order);
    const [{ report, error }] = await Promise.race([answered, this.#ended]);
    if (report === undefined) throw new Error(error ?? 'no report');
    return report;
  }

  async stop(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    this.#child.kill('SIGKILL');
    await this.#ended.catch(() => {});
  }
}

/** The child's side: responds to each job with the result of `carryOut`. The process ends with the channel. */
export function carryOutOrders<Order extends object>(carryOut: (order: Order) => Promise<object>): void {
  process.on('message', (order: Order) => {
    carryOut(order).then(
      (report) => process.send?.({ report }),
      (thrown: unknown) => process.send?.({ error: String(thrown) }),
    );
  });
}
