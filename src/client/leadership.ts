import { RaftctlError } from '../base/errors.js';
import { type NodeStatus, Role } from '../gen/raftctl/v1/cluster.js';
import {
  LeaderServiceService,
  type PreferZoneRequest,
  type PreferZoneResponse,
  type StepDownResponse,
  type TransferLeaderResponse,
} from '../gen/raftctl/v1/leader.js';
import { CommandKind, ProposalServiceService } from '../gen/raftctl/v1/proposal.js';
import { proposeOnce } from './machine-calls.js';
import { type Attempt, callLeader, unary } from './routing/calls.js';
import type { ClientContext } from './routing/context.js';
import type { KnownLeader } from './routing/directory.js';
import { getStatus, leaderIn, type Probe, survey } from './routing/survey.js';

/** The leader and its own status. */
export interface LeaderSight {
  readonly leader: KnownLeader;
  readonly status: NodeStatus;
}

/** Finds the leader. Waits if an election is in progress. */
export function findLeader(context: ClientContext): Promise<LeaderSight> {
  return callLeader(context, async (node, deadlineMs) => {
    const status = await getStatus(node, deadlineMs);
    if (status.role !== Role.LEADER) {
      throw new RaftctlError('E_NOT_LEADER', `${node.address} is not the leader`, { retryable: true });
    }
    return { leader: { id: status.id, address: node.address, term: status.hardState?.term ?? 0 }, status };
  });
}

/** Transfers the leadership, by default to the best voter. @param isOnce as for `moveLeadership` */
export function transferLeader(
  context: ClientContext,
  target = 0,
  maxLag?: number,
  isOnce = false,
): Promise<TransferLeaderResponse> {
  return moveLeadership(context, unary(LeaderServiceService.transferLeader, { target, maxLag }), isOnce);
}

/** Makes the leader a follower, by a transfer if possible. It then does not campaign for `cooldownMs`. */
export async function stepDown(
  context: ClientContext,
  cooldownMs?: number,
  isOnce = false,
): Promise<TransferLeaderResponse> {
  const attempt = unary(LeaderServiceService.stepDown, { cooldownMs });
  return { unchanged: false, ...(await moveLeadership(context, attempt, isOnce)) };
}

/**
 * Sends a transfer or a step-down to the leader.
 * @param isOnce act only once for the id of this client. An empty entry in its session records the term to end. A later
 * client with that id gets the same term, and so leaves a later leader alone.
 */
async function moveLeadership<Response extends StepDownResponse>(
  context: ClientContext,
  move: Attempt<Response>,
  isOnce: boolean,
): Promise<Response | TransferLeaderResponse> {
  const empty = { kind: CommandKind.UNSPECIFIED, payload: new Uint8Array() };
  const first = isOnce ? await proposeOnce(context, ProposalServiceService.propose, empty) : undefined;
  const attempt: Attempt<Response | TransferLeaderResponse> = first === undefined ? move : inTerm(first.term, move);
  const response = await callLeader(context, attempt, { idempotent: isOnce, hint: 'raftctl leader show' });
  context.directory.learnHandOver(response.from, response.to);
  return response;
}

/** Makes the attempt only on the leader of this term. Another leader is reported as unchanged. */
function inTerm<Response>(term: number, move: Attempt<Response>): Attempt<Response | TransferLeaderResponse> {
  return async (node, deadlineMs, signal) => {
    const { id, role, hardState } = await getStatus(node, deadlineMs, signal);
    if (role !== Role.LEADER) {
      throw new RaftctlError('E_NOT_LEADER', `${node.address} is not the leader`, { retryable: true });
    }
    if (hardState?.term === term) return move(node, deadlineMs, signal);
    return { from: id, to: id, term: hardState?.term ?? 0, elapsedMs: 0, unchanged: true };
  };
}

/** Sets the zone to which the leadership returns. */
export async function preferZone(context: ClientContext, request: PreferZoneRequest): Promise<PreferZoneResponse> {
  const attempt = unary(LeaderServiceService.preferZone, request);
  // The call itself changes the leader. A retry there would be audited twice, and report the wrong previous zone.
  const response = await callLeader(context, attempt, { idempotent: false, hint: 'raftctl status' });
  context.directory.learnHandOver(context.directory.leader?.id, response.leader);
  return response;
}

/** Whether some node hears a leader now. It does not wait for an election. */
export async function hasLeader(context: ClientContext): Promise<boolean> {
  const isLed = (probes: readonly Probe[]) => leaderIn(probes) !== undefined;
  return isLed(await survey(context, Infinity, isLed));
}
