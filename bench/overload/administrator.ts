import { setTimeout as pause } from 'node:timers/promises';
import { ClusterServiceService } from '../../src/gen/raftctl/v1/cluster.js';
import { BareCaller } from './bare-caller.js';

const everyMs = 100;
const deadlineMs = 10_000;

/** How the node served the administrator during a scenario. */
export interface AdministratorReport {
  readonly slowestMs: number;
  /** The errors of failed calls. */
  readonly unanswered: readonly string[];
}

/** Polls the status of a node. Each call uses a new connection, as commands do. */
export class Administrator {
  #isOver = false;
  readonly #asking: Promise<AdministratorReport>;

  constructor(private readonly address: string) {
    this.#asking = this.#ask();
  }

  leave(): Promise<AdministratorReport> {
    this.#isOver = true;
    return this.#asking;
  }

  async #ask(): Promise<AdministratorReport> {
    let slowestMs = 0;
    const unanswered: string[] = [];
    while (!this.#isOver) {
      const beganMs = performance.now();
      const outcome = await this.#askOnce().catch(String);
      slowestMs = Math.max(slowestMs, performance.now() - beganMs);
      if (outcome !== 'ok') unanswered.push(outcome);
      await pause(everyMs);
    }
    return { slowestMs, unanswered };
  }

  async #askOnce(): Promise<string> {
    const caller = await BareCaller.open(this.address);
    try {
      return await caller.call(ClusterServiceService.getStatus.path, Buffer.alloc(0), deadlineMs);
    } finally {
      caller.close();
    }
  }
}
