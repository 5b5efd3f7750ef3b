import { Flags } from '@oclif/core';
import { usageError } from '../../base/errors.js';
import { parsePromotion } from '../../input/values.js';
import { acceptableChecks } from '../../planning/members/checks.js';
import { stepRisks } from '../../planning/members/single-steps/checks.js';
import {
  connectionFlags,
  durationFlag,
  flagType,
  inGroup,
  memberFlag,
  numberFlag,
  outputFlags,
  requestIdFlag,
  riskFlag,
} from '../command/flags.js';

/** How long a command waits for a change. */
export const waitFlags = inGroup('CHANGE', {
  wait: Flags.boolean({ description: 'wait until the change ends', default: true, allowNo: true }),
  'wait-timeout': durationFlag({
    description: 'stop waiting after this time; a change that the cluster runs continues',
    default: 300_000,
  }),
});

/** For commands that end a change. Scripts give `--yes` to all member commands, and an abort must not fail on it. */
export const needlessYesFlag = Flags.boolean({ char: 'y', description: 'has no effect: this command never asks' });

/** The risks of all kinds of cluster. */
const risks = [...acceptableChecks, ...stepRisks];

/** Flags that become part of a plan. */
export const planFlags = inGroup('CHANGE', {
  'accept-risk': riskFlag({ description: 'id of a check that may fail', helpValue: 'CHECK', completes: { risks } }),
  'if-config-index': numberFlag({ description: 'refuse unless the configuration has this index', min: 1 }),
  'max-lag': numberFlag({ description: 'most entries that a learner may lag when it is promoted', min: 1 }),
  stall: durationFlag({
    description: 'fail if a new voter makes no progress for this long [default: 30s, once it has answered]',
  }),
  'leader-after': memberFlag({ description: 'the voter that leads after the change' }),
  reason: Flags.string({ description: 'reason, for the audit log', helpValue: 'TEXT' }),
  'request-id': requestIdFlag({ description: 'idempotency key, 1 to 64 bytes: a retry with it is not applied twice' }),
});

const changeFlags = inGroup('CHANGE', {
  'dry-run': Flags.boolean({ description: 'only plan and check; exit with 9 if refused' }),
  yes: Flags.boolean({ char: 'y', description: 'do not ask for confirmation' }),
  'require-tolerance': numberFlag({
    description: 'with --dry-run: exit with 5 unless N voters may fail during and after the change',
    dependsOn: ['dry-run'],
  }),
  ...planFlags,
  ...waitFlags,
});

/** The base flags of every command that changes the members. */
export const changeCommandFlags = { ...outputFlags, ...connectionFlags, ...changeFlags };

const promotionFlag = flagType("ready|manual|'voter-down>30s'", parsePromotion, {
  completes: ['ready', 'manual', 'voter-down='],
});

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

/** @throws RaftctlError E_USAGE for a flag whose value is already part of a saved plan */
export function refusePlanFlags(flags: Readonly<Record<string, unknown>>): void {
  const given = Object.keys(planFlags).find((name) => name !== 'reason' && flags[name] !== undefined);
  if (given === undefined) return;
  const hint = 'give it when you make the plan: raftctl member plan --help';
  throw usageError(`--${given}: the plan says that already`, hint);
}
