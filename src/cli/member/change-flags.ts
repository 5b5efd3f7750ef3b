import { randomBytes } from 'node:crypto';
import { hostname, userInfo } from 'node:os';
import { Flags } from '@oclif/core';
import type { ChangeMembersRequest } from '../../client/index.js';
import { parsePromotion, type WhenToPromote } from '../command/flag-values.js';
import { durationFlag, idFlag, numberFlag, requestIdFlag } from '../command/flags.js';

const helpGroup = 'CHANGE';

/** How long a command waits for the end of a change. */
export const waitFlags = {
  wait: Flags.boolean({ description: 'wait for the end of the change', default: true, allowNo: true, helpGroup }),
  'wait-timeout': durationFlag({
    description: 'longest time to wait; the change goes on afterwards',
    default: 300_000,
    defaultHelp: async () => '5m',
    helpGroup,
  }),
};

/** What says what a change may do, and what it must find. */
export const planFlags = {
  'accept-risk': Flags.string({
    description: 'id of a check that may fail',
    helpValue: 'CHECK',
    multiple: true,
    multipleNonGreedy: true,
    delimiter: ',',
    helpGroup,
  }),
  'if-config-index': numberFlag({
    description: 'refuse unless this is the index of the configuration',
    min: 1,
    helpValue: 'N',
    helpGroup,
  }),
  'max-lag': numberFlag({
    description: 'entries that a new voter may lag behind when it is promoted',
    min: 1,
    helpValue: 'N',
    helpGroup,
  }),
  stall: durationFlag({
    description: 'give up when a new voter makes no progress for so long',
    helpGroup,
  }),
  'leader-after': idFlag({ description: 'who is to lead afterwards, a voter of the target', helpGroup }),
  reason: Flags.string({ description: 'why, for the log', helpValue: 'TEXT', helpGroup }),
  'request-id': requestIdFlag({
    description: 'id of this change, 1 to 64 bytes: a retry with the same one is the same change',
    helpGroup,
  }),
};

/** What every change of the members understands. */
export const changeFlags = {
  'dry-run': Flags.boolean({ description: 'let the server plan and check, and change nothing', helpGroup }),
  yes: Flags.boolean({ char: 'y', description: 'do not ask when a check warns', helpGroup }),
  ...planFlags,
  ...waitFlags,
};

/** Values of the flags that make a plan. */
export interface PlanFlagValues extends PromotionFlagValues {
  readonly 'accept-risk'?: string[] | undefined;
  readonly 'if-config-index'?: number | undefined;
  readonly 'request-id'?: string | undefined;
  readonly reason?: string | undefined;
  readonly 'max-lag'?: number | undefined;
  readonly stall?: number | undefined;
  readonly 'leader-after'?: number | undefined;
}

/** Values of the change flags. */
export interface ChangeFlagValues extends PlanFlagValues {
  readonly 'dry-run': boolean;
  readonly yes: boolean;
  readonly wait: boolean;
  readonly 'wait-timeout': number;
}

/** What a change is to make of the cluster; the rest of the request comes from the flags. */
export type ChangeTarget = Pick<ChangeMembersRequest, 'voters' | 'learners'> &
  Partial<Pick<ChangeMembersRequest, 'peers' | 'explicitLeave' | 'ifConfigIndex' | 'planHash' | 'requestId'>>;

/** The request that a target and the flags mean: what is given on the command line goes before what the target brings. */
export function toRequest(target: ChangeTarget, flags: PlanFlagValues, dryRun: boolean): ChangeMembersRequest {
  return {
    voters: target.voters,
    learners: target.learners,
    peers: target.peers ?? [],
    explicitLeave: target.explicitLeave ?? false,
    planHash: target.planHash,
    ifConfigIndex: flags['if-config-index'] ?? target.ifConfigIndex ?? 0,
    dryRun,
    requestId: flags['request-id'] ?? target.requestId ?? newChangeId(),
    reason: flags.reason ?? '',
    maxLag: flags['max-lag'] ?? 0,
    acceptRisks: flags['accept-risk'] ?? [],
    leaderAfter: flags['leader-after'],
    stallMs: flags.stall,
    ...promotionOf(flags),
    by: whoAsks(),
  };
}

/** Digits that nobody takes for one another. */
const digits = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
const changeIdDigits = 12;

/** A new id of a change: short enough to be typed, and of 60 random bits, of which a cluster does not see the same twice. */
export function newChangeId(): string {
  return Array.from(randomBytes(changeIdDigits), (byte) => digits[byte % digits.length]).join('');
}

/** `user@host`, as the operating system has it; for people, not a proof of anything. */
export function whoAsks(): string {
  return `${userName()}@${hostname()}`.replaceAll(/\p{C}/gu, '').slice(0, whoCharsMax);
}

const whoCharsMax = 64;

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    // A container may run under a user id that has no name.
    return String(process.getuid?.() ?? 'unknown');
  }
}

/** When new voters are promoted, and how long they are waited for. */
export const promotionFlags = {
  'promote-when': Flags.custom<WhenToPromote>({ parse: async (text) => parsePromotion(text) })({
    description:
      "when a new voter that is ready becomes one: at once; when somebody asks, with raftctl member promote; or when a voter (of those that leave, where any does) has been down for so long. Until then the change runs, and no other can begin. Quote the last one: 'voter-down>30s'",
    helpValue: "ready|manual|'voter-down>30s'",
    helpGroup,
  }),
  'max-rounds': numberFlag({
    description:
      'give up when a new voter is not ready after so many rounds of catching up, since more is written than it takes in; a new leader counts anew',
    min: 1,
    helpValue: 'N',
    helpGroup,
  }),
};

/** To keep a learner that is ready. */
export const spareFlag = {
  'keep-spare': Flags.boolean({
    description: 'wait until the new learner is ready to vote, and leave it a learner',
    helpGroup,
    exclusive: ['promote-when'],
  }),
};

/** Values of these flags. */
export interface PromotionFlagValues {
  readonly 'promote-when'?: WhenToPromote | undefined;
  readonly 'max-rounds'?: number | undefined;
  readonly 'keep-spare'?: boolean | undefined;
}

/** What they say in a request. */
export function promotionOf(
  flags: PromotionFlagValues,
): Pick<ChangeMembersRequest, 'promotion' | 'maxRounds' | 'keepSpare'> {
  const wanted = flags['promote-when'];
  return {
    promotion: wanted && { when: whenNumbers[wanted.when], voterDownMs: wanted.voterDownMs },
    maxRounds: flags['max-rounds'],
    keepSpare: flags['keep-spare'] || undefined,
  };
}

/** Of the wire; as numbers, so that nothing of the generated code is loaded for them. */
export const whenNumbers = { ready: 1, manual: 2, 'voter-down': 3 } as const;
