import { RaftctlError } from '../../base/errors.js';
import type { NodeContext } from '../context.js';

/**
 * Why a node applies no more entries, so that its clients should use another one. It is out of service if it is fenced
 * off or has lost entries. It is stalled if it hears a leader but makes no progress, as with a full disk.
 */
export type Absence = 'removed' | 'out-of-service' | 'stalled';

const messages: Record<Absence, string> = {
  removed: 'this node is not a member of its cluster',
  'out-of-service': 'this node is out of service',
  stalled: 'this node does not keep up with its leader',
};

/** Undefined if the node applies entries, or only waits for an election. */
export function absenceOf(context: NodeContext): Absence | undefined {
  if (context.lost !== undefined || context.supersededBy !== undefined) return 'out-of-service';
  if (context.members.length > 0 && context.memberById(context.options.id) === undefined) return 'removed';
  return isStalled(context) ? 'stalled' : undefined;
}

function isStalled(context: NodeContext): boolean {
  const { leaderId, raftLog } = context.core.raft;
  if (context.isLeader || leaderId === 0) return false;
  if (context.space.isFull && raftLog.lastIndex() < context.clusterCommit) return true;
  // After a long election, the new leader first needs time to send the missing entries.
  const isLeaderNew = context.ticks - context.leaderChangedTick < context.options.config.electionTicks;
  return context.stalls.isApplyStalled && !isLeaderNew;
}

/** Refuses a call. Clients repeat it on another node, so it must not be a write that may have been applied. */
export function absentError(absence: Absence): RaftctlError {
  const hint = absence === 'removed' ? 'raftctl member list' : 'raftctl doctor';
  return new RaftctlError('E_NO_LEADER', messages[absence], { retryable: true, hint });
}

export function isAbsentError({ message }: RaftctlError): boolean {
  return Object.values(messages).includes(message);
}
