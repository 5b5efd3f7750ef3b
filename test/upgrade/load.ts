import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { messageOf } from '../../src/base/errors.js';
import { seededRandom } from '../../src/base/random.js';
import { checkHistory } from '../linearizability/check-history.js';
import type { HistoryStep } from '../linearizability/history.js';
import { lostWrites } from '../linearizability/lost-writes.js';
import { type Ask, Workload } from '../linearizability/workload.js';
import type { Api } from './api.js';
import { EtcdApi } from './etcd-api.js';
import { type Attempt, LeasedKeys } from './leased-keys.js';
import { libraryApi } from './library-api.js';
import type { MixedCluster } from './mixed-cluster.js';

const kinds = ['read', 'write', 'cas', 'delete', 'grant', 'txn', 'revoke'];
/** The pauses of a client between two calls, and between two leases. They leave processor time for the nodes. */
const thinkMs = [20, 80] as const;
const leaseThinkMs = 300;
const finalReadsMs = 120_000;

/** The clients, which use both libraries and etcd's API at once, and the checks of what they have seen. */
export class Load {
  /** One log line for each failed call, on the clock of the history. */
  readonly refusals: string[] = [];
  readonly #apis: readonly [Api, ...Api[]];
  /** `lostWrites` can check only a history without deletes, so some keys get none. */
  readonly #permanent: Workload;
  readonly #deleting: Workload;
  readonly #leased = new LeasedKeys();
  /** When the last acknowledged call began, for each interface and kind. */
  readonly #servedAt = new Map<string, number>();
  readonly #stopped = new AbortController();
  #clients: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly cluster: MixedCluster,
    seed: number,
  ) {
    const { builds, firstAddresses } = cluster;
    this.#apis = [
      libraryApi('the old library', builds.old, firstAddresses),
      libraryApi('the new library', builds.new, firstAddresses),
      new EtcdApi(cluster, seededRandom(seed + 1)),
    ];
    this.#permanent = new Workload(seededRandom(seed + 2), { keyPrefix: 'permanent/', thinkMs });
    const options = { keyPrefix: 'deleting/', thinkMs, withDeletes: true, processesBefore: 1_000_000 };
    this.#deleting = new Workload(seededRandom(seed + 3), options);
  }

  get history(): readonly HistoryStep[] {
    return [...this.#permanent.history, ...this.#deleting.history];
  }

  /** Runs the clients until `stop`. Rejects at the first error that no outage explains. */
  run(): Promise<unknown> {
    const { signal } = this.#stopped;
    const clientsOf = (api: Api) => [
      ...[this.#permanent, this.#deleting, this.#deleting].map((workload) => workload.client(this.#ask(api), signal)),
      this.#writeLeases(api, signal),
    ];
    this.#clients = Promise.all(this.#apis.flatMap(clientsOf));
    return this.#clients;
  }

  /** Waits until each interface has made each kind of call from now on. A history of refusals would prove nothing. */
  async untilServed(): Promise<void> {
    const since = performance.now();
    const all = this.#apis.flatMap(({ name }) => kinds.map((kind) => `${kind} by ${name}`));
    const missing = async () => all.filter((call) => (this.#servedAt.get(call) ?? 0) < since);
    await this.cluster.until('acknowledged', missing, ({ length }) => length === 0);
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#clients;
  }

  /** Reads all keys, and checks them and the history. Returns a summary. */
  async check(): Promise<string> {
    for (const workload of [this.#permanent, this.#deleting]) {
      const isRead = await workload.finalReads(this.#ask(this.#apis[0]), AbortSignal.timeout(finalReadsMs));
      assert(isRead, 'the cluster has not answered a read of every key');
    }
    const wrong = lostWrites(this.#permanent.history) ?? checkHistory(this.history);
    assert(wrong === undefined, wrong);
    const pairs = await this.#leased.check(this.cluster);
    const count = (type: HistoryStep['type']) => this.history.filter((step) => step.type === type).length;
    return `${count('ok')} calls answered, ${count('fail')} refused, ${count('info')} unknown; ${pairs} leases`;
  }

  close(): void {
    this.#stopped.abort();
    for (const api of this.#apis) api.close();
  }

  #ask(api: Api): Ask {
    const attempt = this.#attempt(api);
    return async (_, call) => {
      const outcome = await attempt(call.f, () => api.call(call));
      // With equal indexes, the checker orders the calls only by their times, values and versions.
      if (typeof outcome !== 'string') return { ...outcome.result, index: 0 };
      return call.f === 'read' ? 'fail' : outcome;
    };
  }

  #attempt(api: Api): Attempt {
    return async (kind, call) => {
      const [name, calledAt] = [`${kind} by ${api.name}`, performance.now()];
      try {
        const result = await call();
        this.#servedAt.set(name, Math.max(calledAt, this.#servedAt.get(name) ?? 0));
        return { result };
      } catch (thrown) {
        this.refusals.push(`${Math.round(performance.now())} ${name}: ${messageOf(thrown)}\n`);
        return api.outcomeOf(thrown);
      }
    };
  }

  async #writeLeases(api: Api, signal: AbortSignal): Promise<void> {
    for (let round = 0; !signal.aborted; round++) {
      await this.#leased.write(api, this.#attempt(api), round);
      await pause(leaseThinkMs);
    }
  }
}
