import { setTimeout as pause } from 'node:timers/promises';
import { status } from '@grpc/grpc-js';
import { type KvPair, PlainClient } from './plain-client.js';

/** The last acknowledged write of a key. */
export interface Acknowledged {
  readonly key: string;
  readonly value: string;
  readonly version: number;
}

/** Timeout of one attempt. The writer then tries another node, with the same session and sequence. */
const attemptMs = 1500;
const betweenRoundsMs = 20;
/** Minimum interval between a writer's writes while the test does not wait for them. This saves processor time. */
const writeEveryMs = 100;

/**
 * Background writers. Each alternates between overwriting its own key and creating a new key. A write is retried with
 * the same session until it is acknowledged. Its previous value shows whether every write was applied exactly once.
 */
export class Load {
  readonly acknowledged = new Map<string, Acknowledged>();
  #acknowledgedCount = 0;
  readonly #clients: readonly PlainClient[];
  readonly #writers: readonly Promise<void>[];
  #stopping = false;
  #waiting = 0;
  #leader = 0;

  private constructor(addresses: readonly string[], writers: number) {
    this.#clients = addresses.map((address) => new PlainClient(address));
    this.#writers = Array.from({ length: writers }, (_, number) => this.#write(`writer-${number}`));
  }

  static start(addresses: readonly string[], writers = 4): Load {
    return new Load(addresses, writers);
  }

  /** Resolves when `count` more writes are acknowledged from now on; rejects when a writer failed. */
  async acknowledges(count: number): Promise<void> {
    const goal = this.#acknowledgedCount + count;
    this.#waiting += 1;
    while (this.#acknowledgedCount < goal) await Promise.race([pause(betweenRoundsMs), this.#failure()]);
    this.#waiting -= 1;
  }

  /** Ends when each writer's last write is acknowledged. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#writers);
    for (const client of this.#clients) client.close();
  }

  #failure(): Promise<never> {
    return Promise.all(this.#writers).then(() => {
      throw new Error('the writers have stopped');
    });
  }

  async #write(writer: string): Promise<void> {
    for (let count = 1, sequence = 1; !this.#stopping; count += 1) {
      const value = JSON.stringify(count);
      await this.#put(`${writer}/repeated`, value, writer, sequence++);
      await this.#put(`${writer}/${String(count).padStart(6, '0')}`, value, writer, sequence++);
    }
  }

  async #put(key: string, value: string, writer: string, sequence: number): Promise<void> {
    const request = { key, value, session: { clientId: writer, sequence, lowestPending: sequence } };
    const turn = this.#waiting > 0 ? undefined : pause(writeEveryMs);
    for (let asked = 0; ; asked += 1) {
      const client = this.#clients[this.#leader % this.#clients.length];
      if (client === undefined) throw new Error('a load needs an address');
      const answer = await client
        .call<{ version: number; prev: KvPair | null }>('raftctl.v1.KvService', 'Put', request, attemptMs)
        .catch(retryable);
      if (answer !== undefined) {
        const { version, prev } = answer;
        const before = this.acknowledged.get(key);
        if (prev?.value !== before?.value)
          throw new Error(
            `${key} = ${value} was written over ${prev?.value}, not ${before?.value}: written twice or lost`,
          );
        this.acknowledged.set(key, { key, value, version });
        this.#acknowledgedCount += 1;
        return turn;
      }
      this.#leader += 1;
      if (asked % this.#clients.length === 0) await pause(betweenRoundsMs);
    }
  }
}

/** Rethrows errors that a retry on another node cannot fix. */
function retryable(error: { readonly code?: number }): undefined {
  const definite: readonly (number | undefined)[] = [
    status.INVALID_ARGUMENT,
    status.UNIMPLEMENTED,
    status.DATA_LOSS,
    undefined,
  ];
  if (definite.includes(error.code)) throw error;
}

/** Returns the acknowledged writes that are missing from `pairs`, or differ there. */
export function missingWrites(acknowledged: Iterable<Acknowledged>, pairs: ReadonlyMap<string, KvPair>): string[] {
  return [...acknowledged]
    .filter(({ key, value, version }) => pairs.get(key)?.value !== value || pairs.get(key)?.version !== version)
    .map(
      ({ key, value, version }) =>
        `${key} = ${value} at version ${version}: ${JSON.stringify(pairs.get(key) ?? 'missing')}`,
    );
}
