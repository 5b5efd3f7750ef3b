/** The request that the leader gets. */
import { randomBytes } from 'node:crypto';
import type { ChangeMembersRequest } from '../../../client/index.js';
import { localUser } from '../local-user.js';
import type { ChangeOptions } from '../options.js';

/** The options, with the id of the wanted leader. */
export type JointOptions = Omit<ChangeOptions, 'leader-after'> & { readonly 'leader-after'?: number | undefined };

/** Values of the protocol's `PromoteWhen`. Importing the enum would load gRPC. */
export const whenNumbers = { ready: 1, manual: 2, 'voter-down': 3 } as const;

/** The wanted members: the part of a request that differs between commands. */
export type ChangeTarget = Pick<ChangeMembersRequest, 'voters' | 'learners'> &
  Partial<Pick<ChangeMembersRequest, 'peers' | 'explicitLeave' | 'ifConfigIndex'>>;

/** Builds a request. Flags override the target. */
export function toRequest(target: ChangeTarget, flags: JointOptions): ChangeMembersRequest {
  const promotion = flags['promote-when'];
  return {
    voters: target.voters,
    learners: target.learners,
    peers: target.peers ?? [],
    explicitLeave: target.explicitLeave ?? false,
    ifConfigIndex: flags['if-config-index'] ?? target.ifConfigIndex ?? 0,
    dryRun: false,
    requestId: flags['request-id'] ?? newChangeId(),
    reason: flags.reason ?? '',
    maxLag: flags['max-lag'] ?? 0,
    acceptRisks: flags['accept-risk'] ?? [],
    leaderAfter: flags['leader-after'],
    stallMs: flags.stall,
    waitForStart: flags.stall === undefined,
    promotion: promotion && { ...promotion, when: whenNumbers[promotion.when] },
    maxRounds: flags['max-rounds'],
    keepSpare: flags['keep-spare'] || undefined,
    by: localUser(),
  };
}

/** Crockford's base 32, which has no look-alike characters. */
const digits = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
const changeIdDigits = 12;

/** 60 random bits: unique in practice, and short enough to type. */
function newChangeId(): string {
  return Array.from(randomBytes(changeIdDigits), (byte) => digits[byte % digits.length]).join('');
}
