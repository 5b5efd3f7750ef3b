import type { NodeStatus, PeerProgress, Role, StateHashPhase } from '../gen/raftctl/v1/cluster.js';
import type { EventType } from '../gen/raftctl/v1/history.js';
import type { ChangePhase, ChangeResult, CheckStatus, PromoteWhen, SpaceLevel } from '../gen/raftctl/v1/member.js';
import type * as names from './library/cluster-types.js';
import type { ChangePhase as PhaseName } from './library/member-types.js';

// Names for the enums of the protocol. The keys are plain numbers, because importing the enums would load gRPC. The
// types keep the lists complete.

const roleNames: Record<Role, names.Role> = {
  0: 'unknown',
  1: 'follower',
  2: 'pre-candidate',
  3: 'candidate',
  4: 'leader',
  5: 'learner',
  6: 'removed',
};

/** The protocol has one role for all nodes outside the configuration. A removed node has its own tombstone. */
export function roleName({ id, role, removed, supersededBy }: NodeStatus): names.Role {
  const name = roleNames[role] ?? 'unknown';
  const wasMember = supersededBy !== undefined || removed.some(({ member }) => member?.id === id);
  return name === 'removed' && !wasMember ? 'joining' : name;
}

export const progressNames: Record<PeerProgress['state'], 'unknown' | 'probe' | 'replicate' | 'snapshot'> = {
  0: 'unknown',
  1: 'probe',
  2: 'replicate',
  3: 'snapshot',
};

export const spaceNames: Record<SpaceLevel, 'unknown' | 'ample' | 'low' | 'full'> = {
  0: 'unknown',
  1: 'ample',
  2: 'low',
  3: 'full',
};

export const hashPhaseNames: Record<StateHashPhase, 'unknown' | 'waiting' | 'running' | 'done' | 'missed'> = {
  0: 'unknown',
  1: 'waiting',
  2: 'running',
  3: 'done',
  4: 'missed',
};

export const phaseNames: Record<ChangePhase, PhaseName> = {
  0: 'unknown',
  1: 'planned',
  2: 'adding-learners',
  3: 'catching-up',
  4: 'entering-joint',
  5: 'joint',
  6: 'leaving-joint',
  7: 'verifying',
  8: 'done',
  9: 'failed',
  10: 'changing',
  11: 'handing-over',
  12: 'aborting',
  13: 'aborted',
  14: 'stuck',
  15: 'in-doubt',
  16: 'ready',
};

export const promoteWhenNames: Record<PromoteWhen, 'unknown' | 'ready' | 'manual' | 'voter-down'> = {
  0: 'unknown',
  1: 'ready',
  2: 'manual',
  3: 'voter-down',
};

export const resultNames: Record<ChangeResult, 'unknown' | 'running' | 'done' | 'aborted' | 'failed'> = {
  0: 'unknown',
  1: 'running',
  2: 'done',
  3: 'aborted',
  4: 'failed',
};

export const checkNames: Record<CheckStatus, 'unknown' | 'ok' | 'warn' | 'fail'> = {
  0: 'unknown',
  1: 'ok',
  2: 'warn',
  3: 'fail',
};

export const entryTypeNames = { 0: 'normal', 1: 'conf-change', 2: 'conf-change-v2' } as const;

export const eventTypeNames: Record<EventType, names.EventType> = {
  0: 'unknown',
  1: 'leader',
  2: 'config',
  3: 'change',
  4: 'health',
  5: 'snapshot',
  6: 'member',
  7: 'recovery',
  8: 'alarm',
  9: 'audit',
};
