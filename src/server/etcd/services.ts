import type { ServiceDefinition } from '@grpc/grpc-js';
import { RaftctlError } from '../../base/errors.js';
import {
  AuthService,
  ClusterService,
  LeaseService,
  MaintenanceService,
  type RangeRequest,
  type TxnRequest,
} from '../../gen/etcdserverpb/etcd.js';
import { LeaseClockServiceService } from '../../gen/raftctl/v1/lease.js';
import { ElectionService } from '../../gen/v3electionpb/election.js';
import { LockService } from '../../gen/v3lockpb/lock.js';
import { LeaseClock } from '../../kv/lease-clock.js';
import { isReadOnly, isSerializable } from '../../kv/store.js';
import { limitHistory } from '../../kv/sweeper.js';
import { WatchHub } from '../../kv/watches/watch-hub.js';
import { electionTimeoutMs } from '../../node/options.js';
import type { Dispatcher } from '../calls/dispatcher.js';
import { callerError } from '../calls/error-status.js';
import type { Handler, Handlers } from '../calls/handler.js';
import { authService, clusterService, maintenanceService } from './admin-services.js';
import { Availability, type Need } from './availability.js';
import type { EtcdContext } from './context.js';
import { toEtcdStatus, toLockStatus } from './errors.js';
import { kvDefinition, kvService } from './kv-service.js';
import { LeaseRouter } from './lease-router.js';
import { leaseClockService, leaseService } from './lease-service.js';
import { electionService, lockService } from './lock-services.js';
import { watchDefinition, watchService } from './watch-service.js';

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
  const guarded = (handler: AnyHandler, service: ServiceDefinition, method: string): AnyHandler => ({
    ...handler,
    run(request, call) {
      if (stateMachine !== 'kv') {
        const message = `etcd's API needs the state machine kv, and this cluster runs ${stateMachine}`;
        throw new RaftctlError('E_WRONG_STATE_MACHINE', message);
      }
      const effect = method === 'txn' && isReadOnly(request as TxnRequest) ? 'reads' : handler.effect;
      return availability.run(call, effect, needOf(service, method, request), () => handler.run(request, call));
    },
  });
  const add = <Service extends ServiceDefinition>(
    service: Service,
    handlers: Handlers<Service>,
    statusOf = toEtcdStatus,
  ) => {
    const entries = Object.entries(handlers).map(([name, handler]) => [name, guarded(handler, service, name)]);
    dispatcher.add(service, Object.fromEntries(entries), statusOf);
  };

  add(AuthService, authService(context, dispatcher));
  add(ClusterService, clusterService(context));
  add(MaintenanceService, maintenanceService(context));
  add(kvDefinition, kvService(context));

  const watches = new WatchHub(context.node, (thrown) => callerError(thrown, context.logger));
  const leases = new LeaseClock(context.node, context.logger, electionTimeoutMs(context.config));
  const router = new LeaseRouter(context, leases);
  add(watchDefinition, watchService(context, watches));
  add(LeaseService, leaseService(context, router));
  add(LockService, lockService(context, watches), toLockStatus);
  add(ElectionService, electionService(context, watches), toLockStatus);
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

/** The leader answers keep-alives, so a node that lags can still pass them on. */
function needOf(service: ServiceDefinition, method: string, request: unknown): Need {
  if (service === AuthService || service === MaintenanceService) return 'nothing';
  if ((method === 'range' || method === 'rangeStream') && (request as RangeRequest).serializable) return 'membership';
  if (method === 'txn' && isSerializable(request as TxnRequest)) return 'membership';
  return service === ClusterService || method === 'leaseKeepAlive' ? 'membership' : 'entries';
}

/** Catches up as soon as there is a leader. Local reads and watches then work even if the quorum is lost later. */
function catchUpEarly({ node, store }: Pick<EtcdContext, 'node' | 'store'>): void {
  const stop = node.onStatusChange(() => {
    if (node.leader() === undefined) return;
    stop();
    store.catchUp().catch(() => catchUpEarly({ node, store }));
  });
}
