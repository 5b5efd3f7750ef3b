import { setTimeout as pause } from 'node:timers/promises';
import { isClusterId } from '../../base/certificate-identity.js';
import { RaftctlError } from '../../base/errors.js';
import { unverifiedName } from '../../base/permissions.js';
import type {
  BootstrapRequest,
  BootstrapSpec,
  ClusterServiceService,
  WatchStatusResponse,
} from '../../gen/raftctl/v1/cluster.js';
import { EventType, HistoryEvent, type HistoryServiceService } from '../../gen/raftctl/v1/history.js';
import type { NodeApi } from '../../node/api.js';
import { type AuditTrail, instanceKey } from '../callers/audit-trail.js';
import type { Call } from '../calls/call.js';
import type { Dispatcher } from '../calls/dispatcher.js';
import { type Handlers, read, unary, watch } from '../calls/handler.js';
import {
  badField,
  checkMembers,
  checkName,
  checkNodeId,
  checkNodeIds,
  requirePresent,
} from '../calls/request-checks.js';

/** Bootstrap, status and state hashes. @param certifiedId the cluster in the node's certificate */
export function clusterService(
  node: NodeApi,
  trail: AuditTrail,
  dispatcher: Pick<Dispatcher, 'traffic'>,
  certifiedId?: string,
): Handlers<ClusterServiceService> {
  const slots = new AnswerSlots();
  return {
    prepareBootstrap: unary('reads', (request) => {
      node.prepareBootstrap(checkBootstrap(request, certifiedId), request.nodeId);
      return { nodeId: node.id, existing: node.bootstrapSpec(), stateMachine: node.stateMachine };
    }),
    bootstrap: unary('changes', async (request, call) => {
      const { nodeId, spec } = request;
      const target = `node ${nodeId} with voters ${spec?.voters.join(',')} of cluster ${spec?.clusterId}`;
      trail.record(call, { verb: 'cluster bootstrap', target });
      const changed = await node.bootstrap(checkBootstrap(request, certifiedId), nodeId);
      return { configIndex: node.listMembers().configIndex, changed };
    }),
    getStatus: read(({ withTraffic }) => ({
      status: node.status(),
      traffic: withTraffic ? { methods: dispatcher.traffic() } : undefined,
    })),
    beginStateHash: unary('changes', ({ at, bytesPerSecond }, { signal }) =>
      node.stateHashes.begin({ at, bytesPerSecond }, { signal }),
    ),
    getStateHash: read(({ index }) => {
      if (index === 0) throw badField('index', 'must be the index of an entry');
      return node.stateHashes.result(index);
    }),
    watchStatus: watch(async (_, call) => {
      for await (const response of watchStatus(node, slots, call.signal)) await call.send(response);
    }),
  };
}

function checkBootstrap(request: BootstrapRequest, certifiedId: string | undefined): BootstrapSpec {
  const spec = requirePresent('spec', request.spec);
  if (!isClusterId(spec.clusterId)) throw badField('spec.cluster_id', 'must be 32 lower-case hex digits');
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
  checkNodeId('node_id', request.nodeId);
  return spec;
}

/** Minimum time between two responses to one watcher. */
const watchIntervalMs = 100;

/** Limit for all watchers together. Each response costs about as much as a call. */
const answersPerSecondMax = 250;

/** Spreads the responses to watchers over time. */
export class AnswerSlots {
  #nextMs = 0;

  /** Reserves the next free slot, and returns the milliseconds until then. */
  take(nowMs: number): number {
    const slotMs = Math.max(nowMs, this.#nextMs);
    this.#nextMs = slotMs + 1000 / answersPerSecondMax;
    return slotMs - nowMs;
  }
}

/** Yields the status now and after each change. A slow watcher skips states, so nothing queues up. */
export async function* watchStatus(
  node: NodeApi,
  slots: AnswerSlots,
  signal: AbortSignal,
): AsyncGenerator<WatchStatusResponse> {
  let changed = Promise.withResolvers<void>();
  const onChange = () => changed.resolve();
  const unsubscribe = node.onStatusChange(onChange);
  signal.addEventListener('abort', onChange, { once: true });
  try {
    while (!signal.aborted) {
      const waitMs = slots.take(performance.now());
      if (waitMs > 0) await pause(waitMs, undefined, { signal });
      changed = Promise.withResolvers();
      yield { status: node.status() };
      await pause(watchIntervalMs, undefined, { signal });
      await changed.promise;
    }
  } finally {
    unsubscribe();
  }
}

const auditBytesMax = 16 * 1024;

/** The events and audit records of the cluster. */
export function historyService(node: NodeApi): Handlers<HistoryServiceService> {
  return {
    listEvents: read((request) => node.listEvents(request)),
    watchEvents: watch(async (request, call) => {
      const onPassed = (position: number) => call.send({ event: undefined, position });
      for await (const event of node.watchEvents(request, call, onPassed)) await call.send({ event });
    }),
    recordAudit: unary('changes', async (request, call) => {
      const event = attributed(requirePresent('event', request.event), call, node);
      if (event.audit === undefined || HistoryEvent.encode(event).finish().length > auditBytesMax) {
        throw badField('event', `must be an audit record of at most ${auditBytesMax} bytes`);
      }
      await node.recordAudit({ ...event, type: EventType.AUDIT }, call);
      return {};
    }),
  };
}

/** Attributes a forwarded record to the node in the caller's certificate, which must be a member. */
function attributed(event: HistoryEvent, { caller, stream }: Call, node: NodeApi): HistoryEvent {
  if (caller.via === 'nothing') return { ...event, by: unverifiedName(event.by) };
  const member = node.listMembers().members.find(({ id }) => id === caller.nodeId);
  const refusal = (why: string) => new RaftctlError('E_PERMISSION', `audit record refused: ${caller.name} ${why}`);
  if (member === undefined) throw refusal('is not a member');
  const [instance] = stream.metadata.get(instanceKey);
  if (member.instance !== undefined && member.instance !== instance) throw refusal('has another data directory');
  return { ...event, node: member.id };
}
