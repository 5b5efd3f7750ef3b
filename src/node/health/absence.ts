import { RaftctlError } from '../../base/errors.js';
import type { LostEntries } from '../../gen/raftctl/v1/cluster.js';
import type { Member } from '../../gen/raftctl/v1/member.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { Absence } from '../api.js';
import type { NodeOptions } from '../options.js';
import type { AppliedMark } from '../ports.js';
import type { SpaceWatch } from './disk-space.js';
import type { StallWatch } from './stalls.js';

/** The part of `NodeContext` that decides it. */
interface Facts {
  readonly options: NodeOptions;
  readonly core: RawNode;
  readonly applied: AppliedMark;
  readonly members: readonly Member[];
  readonly lost: LostEntries | undefined;
  readonly supersededBy: number | undefined;
  readonly space: SpaceWatch;
  readonly stalls: StallWatch;
  readonly foundClusterAt: readonly string[];
  readonly isLeader: boolean;
  readonly clusterCommit: number;
  readonly ticks: number;
  readonly leaderChangedTick: number;
  memberById(id: number): Member | undefined;
}

/** `cannot-forward` is not an absence, because the node refuses only writes. */
type Refusal = Absence | 'cannot-forward';

const messages: Record<Refusal, string> = {
  joining: 'this node has not joined its cluster yet',
  removed: 'this node is not a member of its cluster',
  'out-of-service': 'this node is out of service',
  stalled: 'this node does not keep up with its leader',
  'cannot-forward': 'this node cannot connect to its leader',
};

/** Undefined if the node applies entries, or only waits for an election or a bootstrap. */
export function absenceOf(context: Facts): Absence | undefined {
  if (context.lost !== undefined || context.supersededBy !== undefined) return 'out-of-service';
  if (context.members.length === 0) return context.foundClusterAt.length > 0 ? 'joining' : undefined;
  if (context.memberById(context.options.id) === undefined || hasMissedRemoval(context)) return 'removed';
  return isStalled(context) ? 'stalled' : undefined;
}

/** A node that was down or cut off never gets the entry that removes it. Only the refusals of its peers tell it. */
function hasMissedRemoval({ core, options, applied }: Facts): boolean {
  if (core.raft.leaderId !== 0) return false;
  // The index matters, because a lagging peer may not know that this node was added again.
  return options.transport.links().some(({ removedAsOf = 0 }) => removedAsOf > applied.configIndex);
}

function isStalled(context: Facts): boolean {
  const { leaderId, raftLog } = context.core.raft;
  if (context.isLeader || leaderId === 0) return false;
  if (context.space.isFull && raftLog.lastIndex() < context.clusterCommit) return true;
  // After a long election, the new leader first needs time to send the missing entries.
  const isLeaderNew = context.ticks - context.leaderChangedTick < context.options.config.electionTicks;
  return context.stalls.isApplyStalled && !isLeaderNew;
}

/** Refuses a call. Clients repeat it on another node, so it must not be a write that may have been applied. */
export function absentError(absence: Refusal): RaftctlError {
  const hint = absence === 'removed' ? 'raftctl member list' : 'raftctl doctor';
  return new RaftctlError('E_NO_LEADER', messages[absence], { retryable: true, hint });
}

export function isAbsentError({ message }: RaftctlError): boolean {
  return Object.values(messages).includes(message);
}
