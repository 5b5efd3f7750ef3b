import {
  type BeginStateHashResponse,
  ClusterServiceService,
  type GetStateHashResponse,
  StateHashPhase,
} from '../gen/raftctl/v1/cluster.js';
import { requireNode } from './node-calls.js';
import { backOff, callLeader, callNode, unary } from './routing/calls.js';
import type { ClientContext } from './routing/context.js';

/** Makes every node hash its state at one index. @param at 0: the next index @param bytesPerSecond 0: no limit */
export function beginStateHash(
  context: ClientContext,
  at: number,
  bytesPerSecond: number,
): Promise<BeginStateHashResponse> {
  const attempt = unary(ClusterServiceService.beginStateHash, { at, bytesPerSecond });
  return callLeader(context, attempt, {
    // A given index may have passed by the time of a retry.
    idempotent: at === 0,
    hint: 'it is safe to repeat: raftctl cluster verify',
  });
}

/** Polls a node until its hash is done or missed, or until `performance.now()` reaches the deadline. */
export async function awaitStateHash(
  context: ClientContext,
  id: number,
  index: number,
  deadlineMs: number,
): Promise<GetStateHashResponse> {
  for (;;) {
    const response = await callNode(context, id, async (node, callDeadlineMs, signal) => {
      const hash = await node.unary(ClusterServiceService.getStateHash, { index }, callDeadlineMs, signal);
      requireNode(id, hash.nodeId, node.address);
      return hash;
    });
    const { DONE, MISSED } = StateHashPhase;
    if (response.phase === DONE || response.phase === MISSED || performance.now() >= deadlineMs) return response;
    // The pause does not grow, because it would add to the time of the command.
    await backOff(context, 1, deadlineMs);
  }
}
