import { randomBytes } from 'node:crypto';
import { Flags, type Interfaces } from '@oclif/core';
import type { ChangeMembersRequest } from '../../client/index.js';
import { localUser } from '../command/connection.js';
import { parsePromotion } from '../command/flag-values.js';
import {
  durationFlag,
  flagType,
  idFlag,
  inGroup,
  nameFlag,
  numberFlag,
  requestIdFlag,
  riskFlag,
  zoneFlag,
} from '../command/flags.js';

/** How long a command waits for a change. */
export const waitFlags = inGroup('CHANGE', {
  wait: Flags.boolean({ description: 'wait until the change ends', default: true, allowNo: true }),
  'wait-timeout': durationFlag({
    description: 'stop waiting after this time; the change continues, except on etcd',
    default: 300_000,
  }),
});

/** For commands that end a change. Scripts give `--yes` to all member commands, and an abort must not fail on it. */
export const needlessYesFlag = Flags.boolean({ char: 'y', description: 'has no effect: this command never asks' });

/** Flags that become part of a plan. */
export const planFlags = inGroup('CHANGE', {
  'accept-risk': riskFlag({ description: 'id of a check that may fail', helpValue: 'CHECK' }),
  'if-config-index': numberFlag({ description: 'refuse unless the configuration has this index', min: 1 }),
  'max-lag': numberFlag({ description: 'most entries that a learner may lag when it is promoted', min: 1 }),
  stall: durationFlag({
    description: 'fail if a new voter makes no progress for this long [default: 30s, once it has answered]',
  }),
  'leader-after': idFlag({ description: 'the voter that leads after the change' }),
  reason: Flags.string({ description: 'reason, for the audit log', helpValue: 'TEXT' }),
  'request-id': requestIdFlag({ description: 'idempotency key, 1 to 64 bytes: a retry with it is not applied twice' }),
});

/** Flags of every command that changes the members. */
export const changeFlags = inGroup('CHANGE', {
  'dry-run': Flags.boolean({ description: 'only plan and check; exit with 9 if refused' }),
  yes: Flags.boolean({ char: 'y', description: 'do not ask for confirmation' }),
  'require-tolerance': numberFlag({
    description: 'with --dry-run: exit with 5 unless N voters may fail during and after the change',
    dependsOn: ['dry-run'],
  }),
  ...planFlags,
  ...waitFlags,
});

const promotionFlag = flagType("ready|manual|'voter-down>30s'", parsePromotion);

/** Flags of commands that may add voters. */
export const promotionFlags = inGroup('CHANGE', {
  'promote-when': promotionFlag({
    description:
      'when to promote a learner that has caught up: at once, on raftctl member promote, or after a voter has been down this long. If the change removes voters, only those count. No other change can start until then',
  }),
  'max-rounds': numberFlag({ description: 'fail if a new voter is not ready after N rounds under one leader', min: 1 }),
});

export const spareFlag = inGroup('CHANGE', {
  'keep-spare': Flags.boolean({ description: 'let it catch up, but keep it a learner', exclusive: ['promote-when'] }),
});

/** Describe the new node of `member add` and `member replace`. */
export const joinerFlags = {
  id: idFlag({ description: 'id of the new node' }),
  name: nameFlag({ description: 'name of the new node' }),
  zone: zoneFlag({ description: 'failure zone of the new node' }),
};

/** Values of the flags that become part of a plan. */
export type PlanFlagValues = Partial<
  Interfaces.InferredFlags<typeof planFlags & typeof promotionFlags & typeof spareFlag>
>;

/** Values of `changeFlags`. */
export type ChangeFlagValues = Interfaces.InferredFlags<typeof changeFlags>;

/** Values of the protocol's `PromoteWhen`. Importing the enum would load gRPC. */
export const whenNumbers = { ready: 1, manual: 2, 'voter-down': 3 } as const;

/** The wanted members: the part of a request that differs between commands. */
export type ChangeTarget = Pick<ChangeMembersRequest, 'voters' | 'learners'> &
  Partial<Pick<ChangeMembersRequest, 'peers' | 'explicitLeave' | 'ifConfigIndex'>>;

/** Builds a request. Flags override the target. */
export function toRequest(target: ChangeTarget, flags: PlanFlagValues, dryRun: boolean): ChangeMembersRequest {
  const promotion = flags['promote-when'];
  return {
    voters: target.voters,
    learners: target.learners,
    peers: target.peers ?? [],
    explicitLeave: target.explicitLeave ?? false,
    ifConfigIndex: flags['if-config-index'] ?? target.ifConfigIndex ?? 0,
    dryRun,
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
