import type { ErrorCode } from '../../base/error-codes.js';
import { RaftctlError } from '../../base/errors.js';
import { ID_REUSE } from '../../base/peer-facts.js';
import { counted } from '../../base/words.js';
import { CheckStatus, type PlanCheck } from '../../gen/raftctl/v1/member.js';
import type { CheckInput, Verdict } from './check-input.js';
import * as cluster from './cluster-checks.js';
import * as nodes from './node-checks.js';
import { electionTimeout } from './placement/election-timeout.js';

/** The checks in display order. Scripts rely on their ids. */
const checks = {
  'leader-stable': cluster.leaderStable,
  'no-change-in-flight': cluster.noChangeInFlight,
  'no-transfer-in-flight': cluster.noTransferInFlight,
  'config-index': cluster.configIndex,
  'target-nonempty': cluster.targetNonempty,
  'target-known': cluster.targetKnown,
  'tolerance-loss': cluster.toleranceLoss,
  'even-voters': cluster.evenVoters,
  'incoming-quorum-live': cluster.incomingQuorumLive,
  'outgoing-quorum-live': cluster.outgoingQuorumLive,
  'learner-ready': cluster.learnerReady,
  [ID_REUSE]: nodes.idReuse,
  'node-identity': nodes.nodeIdentity,
  'version-compat': nodes.versionCompat,
  'feature-compat': nodes.featureCompat,
  'tls-identity': nodes.tlsIdentity,
  'zone-spof': nodes.zoneSpof,
  'preferred-zone': cluster.preferredZone,
  'election-timeout': electionTimeout,
  'disk-space': nodes.diskSpace,
  'leader-removed': cluster.leaderRemoved,
  'disk-traffic': nodes.diskTraffic,
  'clock-skew': nodes.clockSkew,
} as const satisfies Record<string, (input: CheckInput) => Verdict>;

export type CheckId = keyof typeof checks;

/** Checks that cannot be accepted as a risk, and the error code if they fail. */
const mandatory: ReadonlyMap<string, ErrorCode> = new Map<CheckId, ErrorCode>([
  ['leader-stable', 'E_NO_LEADER'],
  ['config-index', 'E_CONFLICT'],
  ['no-change-in-flight', 'E_CHANGE_RUNNING'],
  ['no-transfer-in-flight', 'E_TRANSFER_IN_PROGRESS'],
  // Replicas that interpret the log differently would diverge.
  ['version-compat', 'E_REFUSED'],
  ['feature-compat', 'E_REFUSED'],
]);

/** The values of `--accept-risk`. */
export const acceptableChecks = Object.keys(checks).filter((id) => !mandatory.has(id));

export function runChecks(input: CheckInput): PlanCheck[] {
  return Object.entries(checks).map(([id, check]) => {
    const verdict = check(input);
    const isNamed = verdict.status === CheckStatus.FAIL && input.request.acceptRisks.includes(id);
    return isNamed && !isFinal(id, input) ? { id, ...verdict, accepted: true } : { id, ...verdict };
  });
}

/** Two risks cannot be accepted: a new voter with an empty log, and new voters that do not reach each other. */
function isFinal(id: string, input: CheckInput): boolean {
  if (id === 'incoming-quorum-live') return cluster.splitsVoters(input);
  return id === 'learner-ready' && cluster.promotesEmptyNode(input);
}

/**
 * Validates `--accept-risk`. A passing check cannot be accepted, so that a script does not accept risks in advance.
 * @param repeated risks that an earlier run of the request accepted; their checks may pass by now
 * @throws RaftctlError E_USAGE
 */
export function checkAcceptedRisks(
  ids: readonly string[],
  verdicts: readonly PlanCheck[],
  repeated: readonly string[],
): void {
  for (const id of ids) {
    const check = verdicts.find((verdict) => verdict.id === id);
    if (check === undefined) {
      throw new RaftctlError('E_USAGE', `no check has the id ${id}`, { hint: `risks: ${acceptableChecks.join(', ')}` });
    }
    if (mandatory.has(id)) throw new RaftctlError('E_USAGE', `the check ${id} cannot be accepted as a risk`);
    if (check.status === CheckStatus.OK && !repeated.includes(id)) {
      throw new RaftctlError('E_USAGE', `there is no risk ${id} to accept: ${check.message}`);
    }
  }
}

/** The error that refuses the change: a failed check that is not accepted, or an unconfirmed warning. */
export function refusalOf(input: CheckInput, verdicts: readonly PlanCheck[]): RaftctlError | undefined {
  const failed = verdicts.filter(({ status, accepted }) => status === CheckStatus.FAIL && !accepted);
  if (failed.length === 0) return input.request.refuseWarnings ? warningRefusal(verdicts) : undefined;

  const facts = failed.map(({ id, message }) => `${id}  ${message}`);
  for (const { id, message } of failed) {
    const code = mandatory.get(id);
    if (code !== undefined) return new RaftctlError(code, message, { facts, hint: hintFor(id, input) });
  }
  const ids = failed.map(({ id }) => id);
  const [spare] = cluster.oldSpares(input);
  const how = spare === undefined ? ', add --promote-when ready' : `: raftctl wait node=${spare}:caught-up`;
  const wait = ids.join() === 'learner-ready' ? `; to wait for the node${how}` : '';
  const hint = adviceFor(ids, input) + wait;
  return new RaftctlError('E_REFUSED', `${counted(ids.length, 'check')} failed: ${ids.join(', ')}`, { facts, hint });
}

/** The advice does not offer `--accept-risk` if writes would certainly stop. The flag still works. */
function adviceFor(failed: readonly string[], input: CheckInput): string {
  if (failed.some((id) => isFinal(id, input))) return 'fix the cause: this cannot be accepted';
  if (failed.includes('incoming-quorum-live') && cluster.stopsWrites(input)) {
    return 'this would stop writes, and could not be aborted: bring the missing voters back, or remove them first';
  }
  return `fix the cause, or accept the risk: --accept-risk ${failed.join()}`;
}

function warningRefusal(verdicts: readonly PlanCheck[]): RaftctlError | undefined {
  const warnings = verdicts.filter(({ status }) => status === CheckStatus.WARN);
  if (warnings.length === 0) return undefined;
  const ids = warnings.map(({ id }) => id).join(', ');
  const message = `not confirmed, and ${counted(warnings.length, 'check warns', 'checks warn')}: ${ids}`;
  return new RaftctlError('E_NOT_CONFIRMED', message, { hint: 'to continue anyway, add --yes' });
}

function hintFor(id: string, { facts }: CheckInput): string {
  const isStuck = id === 'no-change-in-flight' && facts.confState.votersOutgoing.length > 0 && !facts.runningChange;
  return isStuck ? 'raftctl member change leave, or back: raftctl member change abort' : 'raftctl status';
}
