import type { ServiceDefinition } from '@grpc/grpc-js';
import { RaftctlError } from '../base/errors.js';
import { limitHistory } from '../control/kv-sweeper.js';
import type { Call } from '../control/server/call.js';
import type { Dispatcher } from '../control/server/dispatcher.js';
import type { Effect, Handler, Handlers } from '../control/server/handler.js';
import { AuthService, ClusterService, LeaseService, MaintenanceService } from '../gen/etcdserverpb/etcd.js';
import { LeaseClockServiceService } from '../gen/raftctl/v1/lease.js';
import { authService, clusterService, maintenanceService } from './admin-services.js';
import type { EtcdContext } from './context.js';
import { etcdError, removedError, toEtcdStatus } from './errors.js';
import { kvDefinition, kvService } from './kv-service.js';
import { LeaseClock } from './lease/lease-clock.js';
import { LeaseRouter } from './lease/lease-router.js';
import { leaseClockService, leaseService } from './lease/lease-service.js';
import { WatchHub } from './watch/watch-hub.js';
import { watchDefinition, watchService } from './watch/watch-service.js';

/** Election timeouts without a leader, after which calls that require one fail. etcd ends its streams then too. */
const leaderlessElections = 3;

const servedWhenRemoved: readonly ServiceDefinition[] = [AuthService, MaintenanceService];

type AnyHandler = Handler<unknown, never>;

/** The parts of the services that work between calls. */
export interface EtcdServices {
  readonly watches: WatchHub;
  readonly leases: LeaseClock;
  stop(): void;
}

/** Registers etcd's services. With another state machine than `kv`, they answer UNIMPLEMENTED. */
export function addEtcdServices(dispatcher: Dispatcher, context: EtcdContext): EtcdServices {
  const { stateMachine } = context.node;
  const availability = new Availability(context);
  const guarded = (handler: AnyHandler, needsMember: boolean): AnyHandler => ({
    ...handler,
    run(request, call) {
      if (stateMachine !== 'kv') {
        const message = `etcd's API needs the state machine kv, and this cluster runs ${stateMachine}`;
        throw new RaftctlError('E_WRONG_STATE_MACHINE', message);
      }
      availability.check(call, handler.effect, needsMember);
      return handler.run(request, call);
    },
  });
  const add = <Service extends ServiceDefinition>(service: Service, handlers: Handlers<Service>) => {
    const needsMember = !servedWhenRemoved.includes(service);
    const entries = Object.entries(handlers).map(([name, handler]) => [name, guarded(handler, needsMember)]);
    dispatcher.add(service, Object.fromEntries(entries), toEtcdStatus);
  };

  add(AuthService, authService(context, dispatcher));
  add(ClusterService, clusterService(context));
  add(MaintenanceService, maintenanceService(context));
  add(kvDefinition, kvService(context));

  const watches = new WatchHub(context.node, context.logger);
  const leases = new LeaseClock(context.node, context.logger);
  const router = new LeaseRouter(context, leases);
  add(watchDefinition, watchService(context, watches));
  add(LeaseService, leaseService(context, router));
  dispatcher.add(LeaseClockServiceService, leaseClockService(context, leases));
  if (stateMachine === 'kv') {
    leases.start();
    catchUpEarly(context);
  }
  const stopCompacting = limitHistory(
    context.node,
    stateMachine === 'kv' ? context.config.historyMs : 0,
    context.logger,
  );
  const stop = () => {
    stopCompacting();
    leases.stop();
    router.disconnect();
  };
  return { watches, leases, stop };
}

/** Catches up as soon as there is a leader. Local reads and watches then work even if the quorum is lost later. */
function catchUpEarly({ node, store }: Pick<EtcdContext, 'node' | 'store'>): void {
  const stop = node.onStatusChange(() => {
    if (node.leader() === undefined) return;
    stop();
    store.catchUp().catch(() => catchUpEarly({ node, store }));
  });
}

/**
 * Sends clients to another node. A removed node refuses calls and ends its streams. A node that is cut off does that
 * to calls with the metadata `hasleader: true`. An ordinary election is only a pause for them too.
 */
class Availability {
  /** The open calls, and whether each requires a leader. */
  readonly #calls = new Map<Call, boolean>();
  #isRemoved = false;
  #isCutOff = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly context: EtcdContext) {
    context.node.onStatusChange(() => this.#followNode());
    this.#followNode();
  }

  /** @throws RaftctlError E_NO_LEADER */
  check(call: Call, effect: Effect, needsMember: boolean): void {
    const needsLeader = call.stream.metadata.get('hasleader')[0] === 'true';
    const isRefused = needsMember && this.context.node.isRemoved();
    // For a stream, "no leader" comes first. After any other refusal, its client would open it again at once.
    if (isRefused && call.hasOneResponse) throw removedError();
    if (needsLeader && this.#isCutOff) throw noLeader();
    if (isRefused) throw removedError();
    // A client may repeat a write after these errors, so a write that has begun must not get them.
    if (call.hasOneResponse && (effect === 'changes' || !needsLeader)) return;
    this.#calls.set(call, needsLeader);
    call.stream.on('cancelled', () => this.#calls.delete(call));
  }

  #followNode(): void {
    const { node, config } = this.context;
    const wasRemoved = this.#isRemoved;
    this.#isRemoved = node.isRemoved();
    if (this.#isRemoved && !wasRemoved) for (const call of this.#calls.keys()) end(call, removedError());
    if (node.leader() === undefined) {
      const patienceMs = leaderlessElections * config.electionTicks * config.tickMs;
      this.#timer ??= setTimeout(() => this.#cutOff(), patienceMs).unref();
      return;
    }
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#isCutOff = false;
  }

  #cutOff(): void {
    this.#isCutOff = true;
    for (const [call, needsLeader] of this.#calls) if (needsLeader) end(call, noLeader());
  }
}

function noLeader(): RaftctlError {
  return etcdError('E_NO_LEADER', 'no leader');
}

function end(call: Call, error: RaftctlError): void {
  call.fail(error);
  call.abort(error);
}
