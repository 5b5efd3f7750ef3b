import { once } from 'node:events';
import { hostOf } from '../../base/address.js';
import { RaftctlError } from '../../base/errors.js';
import { FairShare } from '../../base/fair-share.js';
import {
  type HealthCheckResponse,
  type HealthService,
  HealthCheckResponse_ServingStatus as ServingStatus,
} from '../../gen/grpc/health/v1/health.js';
import type { NodeApi } from '../../node/api.js';
import { overloaded, stopping } from '../error-status.js';
import type { Call } from '../server/call.js';
import { type Handlers, unary, watch } from '../server/handler.js';

/** Changes within this time are reported once. */
const settleMs = 50;
/** Watchers need no credentials, so they have a limit of their own. */
export const healthWatchersMax = 1024;

type Watcher = Call<HealthCheckResponse>;

/** The standard gRPC health service. The status is SERVING while the node is a member and knows a leader. */
export class Health {
  readonly #watchers = new FairShare<Watcher>();
  /** The watchers of services that exist. The protocol gives the others one response and keeps them waiting. */
  readonly #subscribers = new Set<Watcher>();
  readonly #unsubscribe: () => void;
  #timer: NodeJS.Timeout | undefined;
  #isServing: boolean;

  /** @param names of the services; the empty name means the whole server */
  constructor(
    node: NodeApi,
    private readonly names: readonly string[],
  ) {
    this.#isServing = node.isServing();
    this.#unsubscribe = node.onStatusChange(() => {
      if (node.isServing() !== this.#isServing) this.#timer ??= setTimeout(() => this.#set(node.isServing()), settleMs);
    });
  }

  readonly handlers: Handlers<HealthService> = {
    check: unary('reads', ({ service }) => {
      if (!this.names.includes(service)) throw new RaftctlError('E_NOT_FOUND', 'this node has no service of that name');
      return this.#response();
    }),
    list: unary('reads', () => ({ statuses: Object.fromEntries(this.names.map((name) => [name, this.#response()])) })),
    watch: watch(async ({ service }, call) => {
      if (this.#watchers.size >= healthWatchersMax) this.#evictWatcher();
      const exists = this.names.includes(service);
      this.#watchers.add(call, hostOf(call.caller.from));
      if (exists) this.#subscribers.add(call);
      notify(call, exists ? this.#response() : { status: ServingStatus.SERVICE_UNKNOWN });
      await once(call.signal, 'abort');
      this.#watchers.delete(call);
      this.#subscribers.delete(call);
    }),
  };

  /** Reports NOT_SERVING from now on, and ends the watches. */
  stop(): void {
    this.#unsubscribe();
    this.#set(false);
    for (const watcher of this.#watchers) watcher.abort(stopping());
  }

  #set(isServing: boolean): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (isServing === this.#isServing) return;
    this.#isServing = isServing;
    for (const watcher of this.#subscribers) notify(watcher, this.#response());
  }

  #response(): HealthCheckResponse {
    return { status: this.#isServing ? ServingStatus.SERVING : ServingStatus.NOT_SERVING };
  }

  #evictWatcher(): void {
    const oldest = this.#watchers.next();
    if (oldest === undefined) return;
    this.#watchers.delete(oldest);
    oldest.abort(overloaded(`this node is at its limit of ${healthWatchersMax} health watchers`));
  }
}

/** Sending fails only if the watch has ended. */
function notify(watcher: Watcher, response: HealthCheckResponse): void {
  watcher.send(response).catch(() => {});
}
