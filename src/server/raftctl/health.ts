import { once } from 'node:events';
import { hostOf } from '../../base/address.js';
import { overloaded, RaftctlError } from '../../base/errors.js';
import { FairShare } from '../../base/fair-share.js';
import {
  type HealthCheckResponse,
  type HealthService,
  HealthCheckResponse_ServingStatus as ServingStatus,
} from '../../gen/grpc/health/v1/health.js';
import type { NodeApi } from '../../node/api.js';
import type { Call } from '../calls/call.js';
import { stopping } from '../calls/error-status.js';
import { type Handlers, unary, watch } from '../calls/handler.js';

/** Changes within this time are reported once. */
const settleMs = 50;
/** Watchers need no credentials, so they have a limit of their own. */
export const healthWatchersMax = 1024;

const leaderName = 'leader';

type State = 'unavailable' | 'following' | 'leading';
type Watcher = Call<HealthCheckResponse>;

/**
 * The standard gRPC health service. The status is SERVING while the node is a member and knows a leader. The name
 * `leader` is SERVING only on the leader, so that the load balancer of any gRPC client can follow it.
 */
export class Health {
  readonly #watchers = new FairShare<Watcher>();
  /** The service that each watcher has named. */
  readonly #watched = new Map<Watcher, string>();
  readonly #names: readonly string[];
  readonly #unsubscribe: () => void;
  #timer: NodeJS.Timeout | undefined;
  #state: State;

  /** @param names of the services; the empty name means the whole server */
  constructor(node: NodeApi, names: readonly string[]) {
    this.#names = [...names, leaderName];
    this.#state = stateOf(node);
    this.#unsubscribe = node.onStatusChange(() => {
      if (stateOf(node) !== this.#state) this.#timer ??= setTimeout(() => this.#set(stateOf(node)), settleMs);
    });
  }

  readonly handlers: Handlers<HealthService> = {
    check: unary('reads', ({ service }) => {
      if (!this.#names.includes(service))
        throw new RaftctlError('E_NOT_FOUND', 'this node has no service of that name');
      return this.#response(service);
    }),
    list: unary('reads', () => ({
      statuses: Object.fromEntries(this.#names.map((name) => [name, this.#response(name)])),
    })),
    watch: watch(async ({ service }, call) => {
      if (this.#watchers.size >= healthWatchersMax) this.#evictWatcher();
      this.#watchers.add(call, hostOf(call.caller.from));
      this.#watched.set(call, service);
      notify(call, this.#response(service));
      await once(call.signal, 'abort');
      this.#watchers.delete(call);
      this.#watched.delete(call);
    }),
  };

  /** Reports NOT_SERVING from now on, and ends the watches. */
  stop(): void {
    this.#unsubscribe();
    this.#set('unavailable');
    for (const watcher of this.#watchers) watcher.abort(stopping());
  }

  #set(state: State): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const before = this.#state;
    this.#state = state;
    for (const [watcher, service] of this.#watched) {
      const response = this.#response(service);
      if (response.status !== this.#response(service, before).status) notify(watcher, response);
    }
  }

  #response(service: string, state = this.#state): HealthCheckResponse {
    if (!this.#names.includes(service)) return { status: ServingStatus.SERVICE_UNKNOWN };
    const isServing = service === leaderName ? state === 'leading' : state !== 'unavailable';
    return { status: isServing ? ServingStatus.SERVING : ServingStatus.NOT_SERVING };
  }

  #evictWatcher(): void {
    const oldest = this.#watchers.next();
    if (oldest === undefined) return;
    this.#watchers.delete(oldest);
    oldest.abort(overloaded(`this node is at its limit of ${healthWatchersMax} health watchers`));
  }
}

function stateOf(node: NodeApi): State {
  if (!node.isServing()) return 'unavailable';
  return node.isLeader() ? 'leading' : 'following';
}

/** Sending fails only if the watch has ended. */
function notify(watcher: Watcher, response: HealthCheckResponse): void {
  watcher.send(response).catch(() => {});
}
