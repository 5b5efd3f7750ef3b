import { RaftctlError } from '../../base/errors.js';
import { describeLoss, replaceCommand } from '../../base/peer-facts.js';
import type { Client, NodeStatus, TransferLeaderResponse } from '../../client/index.js';
import type { Output } from '../command/base-command.js';
import { roleNames } from '../command/wire-names.js';

/** Output of `leader transfer` and `leader step-down`. `to` is null if there is no new leader yet. */
export function transferOutput(
  response: Omit<TransferLeaderResponse, 'unchanged'> & { unchanged?: boolean },
  name = String(response.to),
): Output {
  const { from, to, term, elapsedMs: ms, unchanged = false } = response;
  const result = unchanged ? 'unchanged' : to === 0 ? 'stepped-down' : 'transferred';
  const data = { from, to: to || null, term, ms, result };
  if (to === 0) return { data, text: `node ${from} stepped down in term ${term}` };
  return { data, text: `node ${name} leads in term ${term}`, names: [`member/${to}`] };
}

/** Pauses or resumes elections on a node. */
export async function setElections(client: Client, id: number, paused: boolean): Promise<Output> {
  const { unchanged, leader } = await client.setElections(id, paused);
  const text = `elections are ${unchanged ? 'already ' : ''}${paused ? 'paused' : 'enabled'} on node ${id}`;
  return { data: { id, paused, unchanged, leader: leader || null }, text, names: [`node/${id}`] };
}

/** A ready node may have this many committed entries left to apply. */
const applyLagMax = 1000;

/** The reasons why a node is not ready to serve; empty if it is ready. */
export function whyNotReady(status: NodeStatus): string[] {
  const { id, clusterId, leader, drained, log, lost } = status;
  const { commit = 0, applied = 0 } = log ?? {};
  return [
    ...(clusterId === '' ? ['it belongs to no cluster yet'] : []),
    ...(clusterId !== '' && roleNames[status.role] === 'removed' ? ['it is not a member'] : []),
    ...(lost === undefined ? [] : [`${describeLoss('it', lost)}: ${replaceCommand(id)}`]),
    ...(clusterId !== '' && leader === 0 && lost === undefined ? ['it knows no leader'] : []),
    ...(drained ? ['it is drained'] : []),
    ...(commit - applied > applyLagMax ? [`it has applied ${applied} of ${commit}`] : []),
  ];
}

/** The node to ask if no id is given. @throws RaftctlError E_USAGE if there are several endpoints */
export function onlyEndpoint(endpoints: readonly string[]): string {
  const [only = '', ...others] = endpoints;
  if (others.length === 0) return only;
  throw new RaftctlError('E_USAGE', `which node is meant? There are ${endpoints.length} endpoints`, {
    hint: `give the id of the node, or one endpoint: raftctl node ready -e ${only}`,
  });
}
