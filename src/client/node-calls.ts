/** Calls that go to one chosen node. */
import { RaftctlError } from '../base/errors.js';
import { namesakeText } from '../base/peer-facts.js';
import { ClusterServiceService, type GetStatusResponse, type NodeStatus } from '../gen/raftctl/v1/cluster.js';
import {
  type DrainResponse,
  type GetDiagnosticsResponse,
  NodeServiceService as Nodes,
  type SetElectionsResponse,
  type UndrainResponse,
} from '../gen/raftctl/v1/node.js';
import { type Attempt, callNode, unary } from './routing/calls.js';
import type { ClientContext } from './routing/context.js';
import { getStatus } from './routing/survey.js';

/** One node's own status. */
export function nodeStatus(context: ClientContext, id: number): Promise<NodeStatus> {
  return callNode(context, id, async (node, deadlineMs) => {
    const status = await getStatus(node, deadlineMs);
    requireNode(id, status.id, node.address);
    return status;
  });
}

/** Makes a node give up the leadership and stop campaigning. Resolves when it has no calls in flight. */
export async function drain(context: ClientContext, id: number): Promise<DrainResponse> {
  const attempt = onMember(context, unary(Nodes.drain, { nodeId: id }));
  // A retry may override a later undrain. That is the safe side, because the caller is about to stop the node.
  const response = await callNode(context, id, attempt, { idempotent: true, hint: `raftctl node drain ${id}` });
  context.directory.learnHandOver(id, response.leader);
  return response;
}

/** Returns a drained node to service. */
export function undrain(context: ClientContext, id: number): Promise<UndrainResponse> {
  const attempt = onMember(context, unary(Nodes.undrain, { nodeId: id }));
  return callNode(context, id, attempt, { idempotent: false, hint: 'raftctl status' });
}

/** Pauses or resumes campaigning on a node. A leader transfers the leadership before it pauses. */
export async function setElections(context: ClientContext, id: number, paused: boolean): Promise<SetElectionsResponse> {
  const attempt = onMember(context, unary(Nodes.setElections, { nodeId: id, paused }));
  const response = await callNode(context, id, attempt, { idempotent: false, hint: 'raftctl status' });
  context.directory.learnHandOver(id, response.leader);
  return response;
}

/** Refuses a node that only has the id of a member. The caller would believe that the member had changed. */
function onMember<Result>({ directory }: ClientContext, attempt: Attempt<Result>): Attempt<Result> {
  return async (node, deadlineMs, signal) => {
    const status = await getStatus(node, deadlineMs, signal);
    if (!directory.isNamesake(status)) return attempt(node, deadlineMs, signal);
    throw new RaftctlError('E_WRONG_NODE', namesakeText(status.id, node.address), { hint: 'raftctl doctor' });
  };
}

/** The address may be that of a load balancer, or of a node that has replaced the wanted one. */
export function requireNode(wanted: number, found: number, address: string): void {
  if (found !== wanted)
    throw new RaftctlError('E_WRONG_NODE', `node ${found} answers at ${address}, not node ${wanted}`);
}

/** The status of the node at an address. It need not be a member. */
export async function statusAt(context: ClientContext, address: string): Promise<NodeStatus> {
  return getStatus(context.connect(address), context.dialDeadline());
}

/** The status of the node at an address, with the totals of its calls. */
export function trafficAt(context: ClientContext, address: string): Promise<GetStatusResponse> {
  return context.connect(address).unary(ClusterServiceService.getStatus, { withTraffic: true }, context.dialDeadline());
}

/** The settings of one node, and the end of the log of its process. Needs the role operator, but no quorum. */
export function getDiagnostics(context: ClientContext, id: number): Promise<GetDiagnosticsResponse> {
  return callNode(context, id, unary(Nodes.getDiagnostics, { nodeId: id }));
}
