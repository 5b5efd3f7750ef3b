import type {
  Server,
  ServerUnaryCall,
  ServerWritableStream,
  sendUnaryData,
  UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { hostOf } from '../base/address.js';
import { RaftctlError } from '../base/errors.js';
import { FairShare } from '../base/fair-share.js';
import { HealthService, HealthCheckResponse_ServingStatus as ServingStatus } from '../gen/grpc/health/v1/health.js';
import type { NodeApi } from '../node/api.js';
import { toStatus } from './error-status.js';
import { decodingToHandler, UndecodableRequest } from './request-checks.js';

/** A burst of changes is looked at once, this many milliseconds after its first. */
const settleMs = 50;
/** Watchers that may be there at once: anybody may watch, and each costs memory. */
export const healthWatchersMax = 1024;

type Question = { readonly service: string } | UndecodableRequest;
type Answer = { readonly status: ServingStatus };
type Watcher = ServerWritableStream<Question, Answer>;

/**
 * The standard gRPC health service: SERVING, for the server as a whole ('') and for each service, while the node is a member of its
 * cluster and knows a leader. Asks nobody who he is, so that what it keeps for strangers is bounded: watchers, and nothing for the names
 * that they make up.
 */
export class Health {
  readonly #names: ReadonlySet<string>;
  readonly #node: NodeApi;
  readonly #unsubscribe: () => void;
  /** All that are open, and whether the service that each watches exists: for another one there is one answer and no more. */
  readonly #watchers = new Map<Watcher, boolean>();
  readonly #share = new FairShare<Watcher>();
  #timer: NodeJS.Timeout | undefined;
  #serving: boolean;

  constructor(server: Server, node: NodeApi, serviceNames: readonly string[]) {
    this.#node = node;
    this.#names = new Set(['', ...serviceNames]);
    this.#serving = node.isServing();
    server.addService(decodingToHandler(HealthService), this.#implementation());
    this.#unsubscribe = node.onStatusChange(() => {
      if (node.isServing() !== this.#serving) this.#timer ??= setTimeout(() => this.#look(), settleMs);
    });
  }

  /** Says NOT_SERVING from now on, whatever the node does, and ends the streams: a server waits for them for ever. */
  stop(): void {
    this.#unsubscribe();
    clearTimeout(this.#timer);
    this.#set(false);
    const ending = toStatus(new RaftctlError('E_STOPPED', 'the node is stopping', { retryable: true }));
    for (const watcher of this.#watchers.keys()) watcher.emit('error', ending);
  }

  #look(): void {
    this.#timer = undefined;
    this.#set(this.#node.isServing());
  }

  #set(serving: boolean): void {
    if (serving === this.#serving) return;
    this.#serving = serving;
    for (const [watcher, isKnown] of this.#watchers) if (isKnown) watcher.write(this.#answer());
  }

  #answer(): Answer {
    return { status: this.#serving ? ServingStatus.SERVING : ServingStatus.NOT_SERVING };
  }

  #implementation(): UntypedServiceImplementation {
    return {
      check: ({ request }: ServerUnaryCall<Question, Answer>, answer: sendUnaryData<Answer>) => {
        if (request instanceof UndecodableRequest) answer(toStatus(request.refusal()));
        else if (this.#names.has(request.service)) answer(null, this.#answer());
        else answer(toStatus(new RaftctlError('E_NOT_FOUND', 'this node has no service of that name')));
      },
      list: (_: unknown, answer: sendUnaryData<{ statuses: Record<string, Answer> }>) => {
        answer(null, { statuses: Object.fromEntries([...this.#names].map((name) => [name, this.#answer()])) });
      },
      watch: (watcher: Watcher) => this.#watch(watcher),
    };
  }

  #watch(watcher: Watcher): void {
    const { request } = watcher;
    if (request instanceof UndecodableRequest) {
      watcher.emit('error', toStatus(request.refusal()));
      return;
    }
    if (this.#watchers.size >= healthWatchersMax) this.#makeRoom();
    // A name may be that of a service of a later version: the protocol has its watcher wait.
    const isKnown = this.#names.has(request.service);
    this.#watchers.set(watcher, isKnown);
    this.#share.add(watcher, hostOf(watcher.getPeer()));
    watcher.once('cancelled', () => this.#forget(watcher));
    watcher.write(isKnown ? this.#answer() : { status: ServingStatus.SERVICE_UNKNOWN });
  }

  #makeRoom(): void {
    const oldest = this.#share.next();
    if (oldest === undefined) return;
    this.#forget(oldest);
    const message = `${healthWatchersMax} watch the health of this node, as many as it takes`;
    oldest.emit('error', toStatus(new RaftctlError('E_OVERLOADED', message, { retryable: true })));
  }

  #forget(watcher: Watcher): void {
    this.#watchers.delete(watcher);
    this.#share.delete(watcher);
  }
}
