import { KV_GET_KEYS_MAX } from '../../base/kv-limits.js';
import { type GetResponse, KvServiceService as KvService } from '../../gen/raftctl/v1/kv.js';
import type { Consistency } from '../../gen/raftctl/v1/proposal.js';
import { timeoutError } from '../../rpc/status-error.js';
import type { Connection } from '../routing/connection.js';
import { limitAttempt } from '../routing/limit-attempt.js';

/** One attempt of a get. */
interface Get {
  readonly key: string;
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
  readonly resolve: (response: GetResponse) => void;
  readonly reject: (error: unknown) => void;
  isWaiting: boolean;
}

/**
 * The gets of a client from one node, with one consistency. Concurrent ones share a request, and so one ReadIndex. A
 * get joins only a request that has not been sent, because an earlier one may miss a write that the caller knows of.
 */
export class SharedGets {
  #unsent: Get[] = [];
  #requests = 0;

  constructor(
    private readonly node: Connection,
    private readonly consistency: Consistency,
  ) {}

  /** @param key must be valid, because the node refuses a request as a whole */
  get(key: string, deadlineMs: number, signal?: AbortSignal): Promise<GetResponse> {
    return new Promise((resolve, reject) => {
      const settle =
        <T>(report: (outcome: T) => void) =>
        (outcome: T) => {
          get.isWaiting = false;
          release();
          report(outcome);
        };
      const get: Get = { key, deadlineMs, signal, resolve: settle(resolve), reject: settle(reject), isWaiting: true };
      const release = limitAttempt(this.node, deadlineMs, signal, () =>
        get.reject(timeoutError(this.node.address, 'no')),
      );
      if (this.#unsent.push(get) > 1) return;
      const send = () => this.#send(this.#unsent.splice(0), KV_GET_KEYS_MAX);
      // A lone get does not wait for the event loop. Under load, the gets of a whole turn go together.
      if (this.#requests === 0) process.nextTick(send);
      else setImmediate(send);
    });
  }

  #send(gets: readonly Get[], keysMax: number): void {
    const waiting = gets.filter(({ isWaiting }) => isWaiting);
    for (let at = 0; at < waiting.length; at += keysMax) void this.#request(waiting.slice(at, at + keysMax));
  }

  async #request(gets: readonly Get[]): Promise<void> {
    const [key = '', ...keys] = gets.map((get) => get.key);
    const request = { key, consistency: this.consistency, further: keys.length > 0 ? { keys } : undefined };
    this.#requests++;
    try {
      const deadlineMs = Math.max(...gets.map((get) => get.deadlineMs));
      const signal = gets.length === 1 ? gets[0]?.signal : undefined;
      const { pair, index, further } = await this.node.unary(KvService.get, request, deadlineMs, signal);
      const pairs = [pair, ...(further?.pairs ?? []).map((found) => (found.version === 0 ? undefined : found))];
      for (const [at, found] of pairs.entries()) gets[at]?.resolve({ pair: found, index });
      // The rest did not fit the response. Their values are probably as large, so they go in parts of its size.
      this.#send(gets.slice(pairs.length), pairs.length);
    } catch (thrown) {
      for (const get of gets) get.reject(thrown);
    } finally {
      this.#requests--;
    }
  }
}
