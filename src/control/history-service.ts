import { parseIdentity } from '../base/certificate-identity.js';
import { RaftctlError } from '../base/errors.js';
import {
  HistoryEvent,
  type HistoryServiceServer,
  type ListEventsRequest,
  type ListEventsResponse,
  type RecordAuditRequest,
  type RecordAuditResponse,
  type WatchEventsRequest,
} from '../gen/raftctl/v1/history.js';
import type { NodeApi } from '../node/api.js';
import type { CallRunner } from './call-runner.js';
import type { Caller } from './callers/callers.js';
import { badField, requirePresent } from './request-checks.js';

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
