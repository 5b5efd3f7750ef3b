import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { type Client, createClient } from '../../src/client/index.js';

/** The writers' latencies during one period, in milliseconds. */
export interface Stretch {
  /** Longest time between two acknowledgements, of whichever writer. */
  readonly longestGapMs: number;
  /** The slowest write, including its retries. */
  readonly slowestWriteMs: number;
  readonly acknowledged: number;
  readonly perSecond: number;
}

/** One acknowledged write. Times of `performance.now()`. */
export interface Acknowledgement {
  readonly askedMs: number;
  readonly atMs: number;
}

/** The last write of a writer. */
interface LastWrite {
  readonly value: string;
  readonly version: number;
}

/** A write that times out fails the measurement. */
const writeMsMax = 30_000;
const lookMs = 5;

/** Clients that write continuously, each to its own key. They use the normal sessions, leader discovery and retries. */
export class SteadyWriters {
  private readonly acknowledgements: Acknowledgement[] = [];
  private readonly writers: readonly { readonly client: Client; readonly done: Promise<LastWrite> }[];
  private stopping = false;
  private failure: unknown;

  constructor(endpoints: readonly string[], count: number) {
    this.writers = Array.from({ length: count }, (_, number) => {
      const client = createClient({ endpoints, timeoutMs: writeMsMax });
      const done = this.write(client, `writer-${number}`);
      done.catch((thrown: unknown) => {
        this.failure ??= thrown;
      });
      return { client, done };
    });
  }

  /** Resolves when `count` more writes are acknowledged. @throws the error of a failed writer */
  async acknowledge(count: number): Promise<void> {
    const goal = this.acknowledgements.length + count;
    while (this.acknowledgements.length < goal) {
      if (this.failure !== undefined) throw this.failure;
      await pause(lookMs);
    }
  }

  /** Runs an action, waits until writes succeed after it, and reports the latencies of that period. */
  async during(work: () => Promise<void>): Promise<Stretch> {
    const sinceMs = performance.now();
    await work();
    await this.acknowledge(this.writers.length * 10);
    return stretchOf(this.acknowledgements, sinceMs);
  }

  /**
   * Waits for the last writes and verifies all of them.
   * @throws if an acknowledged write is missing or was applied twice
   */
  async stop(): Promise<void> {
    this.stopping = true;
    for (const [number, { client, done }] of this.writers.entries()) {
      const last = await done;
      const pair = await client.kv.get(`writer-${number}`);
      await client.kv.delete(`writer-${number}`);
      client.close();
      if (pair?.version !== last.version || pair.value !== last.value) {
        throw new Error(
          `writer ${number} was promised ${JSON.stringify(last)}; the cluster has ${JSON.stringify(pair)}`,
        );
      }
    }
  }

  private async write(client: Client, key: string): Promise<LastWrite> {
    for (let count = 1; ; count++) {
      const askedMs = performance.now();
      const value = String(count);
      const { version } = await client.kv.put(key, value);
      this.acknowledgements.push({ askedMs, atMs: performance.now() });
      if (this.stopping) return { value, version };
    }
  }
}

/** Summarizes the acknowledgements since `sinceMs`. The first gap starts at the previous acknowledgement. */
export function stretchOf(acknowledgements: readonly Acknowledgement[], sinceMs: number): Stretch {
  const first = acknowledgements.findIndex(({ atMs }) => atMs > sinceMs);
  const within = first === -1 ? [] : acknowledgements.slice(first);
  let before = acknowledgements[first - 1]?.atMs ?? sinceMs;
  let [longestGapMs, slowestWriteMs] = [0, 0];
  for (const { askedMs, atMs } of within) {
    longestGapMs = Math.max(longestGapMs, atMs - before);
    slowestWriteMs = Math.max(slowestWriteMs, atMs - askedMs);
    before = atMs;
  }
  const acknowledged = within.length;
  const perSecond = acknowledged === 0 ? 0 : (acknowledged * 1000) / (before - sinceMs);
  return { longestGapMs, slowestWriteMs, acknowledged, perSecond };
}
