import { setTimeout as pause } from 'node:timers/promises';
import { parseIdentity } from '../../base/certificate-identity.js';
import { RaftctlError } from '../../base/errors.js';
import type {
  BeginStateHashRequest,
  BeginStateHashResponse,
  BootstrapRequest,
  BootstrapResponse,
  BootstrapSpec,
  ClusterServiceServer,
  GetStateHashRequest,
  GetStateHashResponse,
  GetStatusRequest,
  GetStatusResponse,
  PrepareBootstrapRequest,
  PrepareBootstrapResponse,
  WatchStatusRequest,
  WatchStatusResponse,
} from '../../gen/raftctl/v1/cluster.js';
import {
  HistoryEvent,
  type HistoryServiceServer,
  type ListEventsRequest,
  type ListEventsResponse,
  type RecordAuditRequest,
  type RecordAuditResponse,
  type WatchEventsRequest,
} from '../../gen/raftctl/v1/history.js';
import type { NodeApi } from '../../node/api.js';
import type { CallRunner } from '../call-runner.js';
import type { Caller } from '../callers/callers.js';
import { badField, checkMembers, checkName, checkNodeId, checkNodeIds, requirePresent } from '../request-checks.js';

/**
 * Bootstrap and the node's own view of things; needs no leader.
 * @param certifiedId cluster for which the node's certificate is; undefined where there is no TLS
 */
export function clusterService(node: NodeApi, runner: CallRunner, certifiedId?: string): ClusterServiceServer {
  const slots = new AnswerSlots();
  return {
    prepareBootstrap: runner.unary('reads', (request: PrepareBootstrapRequest): PrepareBootstrapResponse => {
      const spec = checkSpec(request.spec, certifiedId);
      checkNodeId('node_id', request.nodeId);
      node.prepareBootstrap(spec, request.nodeId);
      return { nodeId: node.id, existing: node.bootstrapSpec(), stateMachine: node.stateMachine };
    }),
    bootstrap: runner.unary(
      'changes',
      async (request: BootstrapRequest): Promise<BootstrapResponse> => {
        const spec = checkSpec(request.spec, certifiedId);
        checkNodeId('node_id', request.nodeId);
        const changed = await node.bootstrap(spec, request.nodeId);
        return { configIndex: node.listMembers().configIndex, changed };
      },
      ({ nodeId, spec }) => ({
        verb: 'cluster bootstrap',
        target: `node ${nodeId} of cluster ${spec?.clusterId ?? ''}`,
      }),
    ),
    getStatus: runner.read((_: GetStatusRequest): GetStatusResponse => ({ status: node.status() })),
    beginStateHash: runner.unary(
      'changes',
      ({ at, bytesPerSecond }: BeginStateHashRequest, { signal }): Promise<BeginStateHashResponse> =>
        node.stateHashes.begin({ at, bytesPerSecond }, { signal }),
    ),
    getStateHash: runner.read(({ index }: GetStateHashRequest): GetStateHashResponse => {
      if (index === 0) throw badField('index', 'must be the index of an entry');
      return node.stateHashes.result(index);
    }),
    watchStatus: runner.watch((_: WatchStatusRequest, { signal }) => watchStatus(node, slots, signal)),
  };
}

function checkSpec(given: BootstrapSpec | undefined, certifiedId: string | undefined): BootstrapSpec {
  const spec = requirePresent('spec', given);
  if (!/^[0-9a-f]{32}$/.test(spec.clusterId)) throw badField('spec.cluster_id', 'must be 32 lower-case hex digits');
  if (certifiedId !== undefined && spec.clusterId !== certifiedId) {
    throw new RaftctlError(
      'E_WRONG_CLUSTER',
      `the certificate of this node is for cluster ${certifiedId}, not for cluster ${spec.clusterId}`,
      { hint: `add --cluster-id ${certifiedId}` },
    );
  }
  checkName('spec.name', spec.name);
  checkMembers('spec.members', spec.members);
  if (spec.voters.length === 0) throw badField('spec.voters', 'must name a node');
  const placed = [...spec.voters, ...spec.learners];
  checkNodeIds('spec.voters and spec.learners', placed);
  const members = new Set(spec.members.map((member) => member.id));
  if (members.size !== placed.length || !placed.every((id) => members.has(id))) {
    throw badField('spec.members', 'must be the nodes of spec.voters and spec.learners, no more and no fewer');
  }
  return spec;
}

/** Least time between two answers of one watcher, in milliseconds. */
const watchIntervalMs = 100;

/** Answers to all watchers together, a second. Each costs about as much as a call, and what is news to one is news to all. */
const answersPerSecondMax = 250;

/** Has the watchers of a node answered one after the other, and not all of them in one turn of the event loop. */
export class AnswerSlots {
  #nextMs = 0;

  /** Takes the next slot that is free. @returns milliseconds until then */
  take(nowMs: number): number {
    const slotMs = Math.max(nowMs, this.#nextMs);
    this.#nextMs = slotMs + 1000 / answersPerSecondMax;
    return slotMs - nowMs;
  }
}

/**
 * The node's status now and again after each change, at most ten times a second, and less often where there are many watchers. It is read when the watcher asks for the next one:
 * whoever is slow sees fewer states, never older ones, and nothing queues up for it.
 */
export async function* watchStatus(
  node: NodeApi,
  slots: AnswerSlots,
  signal: AbortSignal,
): AsyncGenerator<WatchStatusResponse> {
  let changed = true;
  let wake = () => {};
  const onChange = () => {
    changed = true;
    wake();
  };
  const unsubscribe = node.onStatusChange(onChange);
  signal.addEventListener('abort', onChange, { once: true });
  try {
    while (!signal.aborted) {
      if (changed) {
        const waitMs = slots.take(performance.now());
        if (waitMs > 0) await pause(waitMs, undefined, { signal });
        changed = false;
        yield { status: node.status() };
        await pause(watchIntervalMs, undefined, { signal });
      } else {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
    }
  } finally {
    signal.removeEventListener('abort', onChange);
    unsubscribe();
  }
}

/** Of one audit record. */
const auditBytesMax = 16 * 1024;

/** What happened to the cluster, from its log. */
export function historyService(node: NodeApi, runner: CallRunner): HistoryServiceServer {
  return {
    listEvents: runner.read((request: ListEventsRequest): ListEventsResponse => node.listEvents(request)),
    watchEvents: runner.watch(async function* (request: WatchEventsRequest, context) {
      for await (const event of node.watchEvents(request, context)) yield { event };
    }),
    recordAudit: runner.unary(
      'changes',
      async (request: RecordAuditRequest, { signal, caller }): Promise<RecordAuditResponse> => {
        const event = byItsNode(requirePresent('event', request.event), caller, node);
        const bytes = HistoryEvent.encode(event).finish().length;
        if (event.audit === undefined || bytes > auditBytesMax) {
          throw badField('event', `must be an audit record of at most ${auditBytesMax} bytes`);
        }
        await node.recordAudit(event, { signal });
        return {};
      },
    ),
  };
}

/**
 * A record as the node has made it that gives it here. With TLS its certificate says which one that is, and only members are believed.
 * @throws RaftctlError E_PERMISSION
 */
function byItsNode(event: HistoryEvent, { identity, via }: Caller, node: NodeApi): HistoryEvent {
  if (via === 'nothing') return event;
  const holder = parseIdentity(identity);
  const nodeId = holder?.kind === 'node' ? holder.nodeId : 0;
  if (node.listMembers().members.some(({ id }) => id === nodeId)) return { ...event, node: nodeId };
  throw new RaftctlError('E_PERMISSION', `node ${nodeId} is no member: its audit records are not taken`);
}
