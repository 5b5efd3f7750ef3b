import { RaftctlError } from '../../../base/errors.js';
import { quotedWord, shellWord } from '../../../base/shell-word.js';
import { isoTime } from '../../../base/units.js';
import type {
  CatchUp,
  ChangeMembersRequest,
  ChangeMembersResponse,
  ChangePlan,
  ChangeRecord,
  GetChangeResponse,
} from '../../../client/index.js';
import { checkNames, phaseNames, promoteWhenNames, resultNames } from '../../../client/wire-names.js';
import { settledSets } from '../../../planning/members/index.js';
import { nodeName } from '../../../planning/members/words.js';

/** `data` of the commands that plan or run a change. */
export type ChangeData = ReturnType<typeof toChangeData>;
/** The cluster's record of a change. */
export type ChangeRecordData = ReturnType<typeof toRecordData>;
/** `data` of `member change status`. */
export type ChangeStatusData = ReturnType<typeof toChangeStatusData>;

/** Combines a plan with the last event of its change. */
export function toChangeData(plan: ChangePlan, last: ChangeMembersResponse, request: Partial<ChangeMembersRequest>) {
  const { dryRun = false } = request;
  return {
    id: plan.changeId,
    phase: last.unchanged ? 'done' : phaseNames[last.phase],
    dryRun,
    /** The cluster already had the target configuration. */
    unchanged: last.unchanged,
    ...outlineOf(plan),
    /** The learners of the target that have no data yet. */
    emptyLearners: last.emptyLearners.filter((id) => plan.to?.learners.includes(id)),
    checks: plan.checks.map(({ id, status, message, accepted }) => ({
      id,
      status: checkNames[status],
      message,
      ...(accepted && { accepted }),
    })),
    safety: plan.safety.map(({ phase, sets, tolerates, minimalCuts }) => ({
      phase,
      sets,
      /** Null if writes stop in this phase. */
      tolerates: tolerates < 0 ? null : tolerates,
      minimalCuts: minimalCuts.map(({ ids }) => ids),
    })),
    /** The network time of a write. A null zone is a client beside the leader; a null time is unknown. */
    latency: plan.latency
      ? {
          ...plan.latency,
          writes: plan.latency.writes.map(({ zone, beforeMs = null, afterMs = null }) => ({
            zone: zone || null,
            beforeMs,
            afterMs,
          })),
        }
      : null,
    /** A better target, as flags. */
    instead: plan.instead === '' ? null : [plan.instead, ...keptFlags(request)].join(' '),
    configIndexBefore: plan.configIndex,
    configIndexAfter: dryRun ? null : last.configIndex || plan.configIndex,
    planHash: plan.hash || null,
  };
}

/**
 * The flags that a suggested command keeps. Without them, it could skip a wait that the operator asked for.
 * `--accept-risk` is left out: the operator accepted the risks of another plan.
 */
function keptFlags(request: Partial<ChangeMembersRequest>): string[] {
  const { peers = [], explicitLeave, promotion, stallMs, reason } = request;
  const exact = (ms: number) => (ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`);
  const when = promotion && promoteWhenNames[promotion.when];
  const values = {
    'leader-after': request.leaderAfter,
    'promote-when': promotion?.voterDownMs ? `${when}>${exact(promotion.voterDownMs)}` : when,
    'max-lag': request.maxLag,
    'max-rounds': request.maxRounds,
    stall: stallMs !== undefined && exact(stallMs),
    'if-config-index': request.ifConfigIndex,
  };
  return [
    ...peers.map(peerFlag),
    ...(explicitLeave ? ['--explicit-leave'] : []),
    ...Object.entries(values).flatMap(([flag, value]) => (value ? `--${flag} ${shellWord(String(value))}` : [])),
    ...(reason ? [`--reason ${quotedWord(reason)}`] : []),
  ];
}

/** The `--peer` of a suggested command. The plan needs the zone to check the placement, and to choose a leader. */
export function peerFlag(node: { id: number | string; address: string; zone?: string | null | undefined }): string {
  const { id, address, zone } = node;
  return `--peer ${shellWord(zone ? `${id}=${address}@${zone}` : `${id}=${address}`)}`;
}

/** The same shape, from the cluster's record. A record has no checks. */
export function recordedChange(record: ChangeRecord): ChangeData {
  return {
    id: record.id,
    phase: phaseNames[record.phase],
    dryRun: false,
    unchanged: resultNames[record.result] === 'done',
    ...outlineOf(record),
    emptyLearners: [],
    checks: [],
    safety: [],
    latency: null,
    instead: null,
    configIndexBefore: record.fromIndex,
    configIndexAfter: record.configIndex || record.fromIndex,
    planHash: null,
  };
}

/** The fields that a plan and a record share. */
export function outlineOf({ from, to, steps, members }: ChangePlan | ChangeRecord) {
  return {
    from: settledSets(from),
    to: settledSets(to),
    steps: steps.map(({ phase, text }) => ({ phase: phaseNames[phase], text })),
    members: members.map(({ id, name, address, zone }) => ({ id, name, address, zone: zone || null })),
  };
}

/** Converts a record. `member.proto` describes the fields; unset ones become null. */
export function toRecordData(record: ChangeRecord) {
  const { id, request, text, startedMs, updatedMs, endedMs } = record;
  return {
    id,
    result: resultNames[record.result],
    phase: phaseNames[record.phase],
    text,
    errorCode: record.errorCode || null,
    by: request?.by || null,
    reason: request?.reason || null,
    ...outlineOf(record),
    explicitLeave: request?.explicitLeave ?? false,
    promoteWhen: request?.promotion === undefined ? null : promoteWhenNames[request.promotion.when],
    voterDownMs: request?.promotion?.voterDownMs || null,
    promotionRequested: record.promotionRequested ?? false,
    maxRounds: request?.maxRounds ?? null,
    keepSpare: request?.keepSpare ?? false,
    abortRequested: record.abortRequested,
    abortReason: record.abortReason || null,
    addedLearners: record.addedLearners,
    startedAt: new Date(startedMs).toISOString(),
    updatedAt: new Date(updatedMs).toISOString(),
    endedAt: isoTime(endedMs),
    configIndexBefore: record.fromIndex,
    configIndexAfter: record.configIndex || null,
  };
}

/** A record, and what its change is waiting for. Only a leader can fill in `quorums`. */
export function toChangeStatusData(record: ChangeRecord, answer: GetChangeResponse) {
  const { quorums, catchUp, stuck, canAbort, abortObstacle, advice, fromLeader, stillMs } = answer;
  return {
    ...toRecordData(record),
    quorums,
    catchUp: catchUp.map((node) => ({ ...toCatchUpData(node), name: nodeName(record, node.id) })),
    stuck,
    canAbort,
    abortObstacle: abortObstacle || null,
    advice,
    fromLeader,
    stillMs,
  };
}

/** Progress of a node that is catching up. Unknown values are null. */
export function toCatchUpData(node: CatchUp) {
  const { id, state, match, lag, rate, etaMs, snapshotBytesSent, snapshotBytesTotal, required } = node;
  const { snapshotBytesWritten, rounds, roundMs, ready } = node;
  return {
    id,
    state,
    match,
    lag,
    rate: rate ?? null,
    etaMs: etaMs ?? null,
    snapshotBytesWritten: snapshotBytesWritten ?? null,
    snapshotBytesSent: snapshotBytesSent ?? null,
    snapshotBytesTotal: snapshotBytesTotal ?? null,
    required: required ?? null,
    rounds: rounds ?? null,
    roundMs: roundMs ?? null,
    ready: ready ?? null,
  };
}

/** Whether a phase is final. */
export function hasEnded(phase: string): boolean {
  return phase === 'done' || phase === 'failed' || phase === 'aborted';
}

/** The error to exit with for a change; undefined if the change is done. */
export function endOf(record: ChangeRecord): RaftctlError | undefined {
  const { id } = record;
  switch (resultNames[record.result]) {
    case 'done':
      return undefined;
    case 'aborted': {
      const why = record.abortReason === '' ? [] : [`reason: ${record.abortReason}`];
      return new RaftctlError('E_ABORTED', `change ${id} was aborted`, {
        facts: [record.text, ...why].filter((fact) => fact !== ''),
        changed: 'yes',
      });
    }
    case 'failed': {
      const code = ['', 'E_CHANGE_FAILED'].includes(record.errorCode) ? [] : [`the cause: ${record.errorCode}`];
      const added = record.addedLearners.join(', ');
      return new RaftctlError('E_CHANGE_FAILED', `change ${id} failed: ${record.text}`, {
        facts: added === '' ? code : [`learners that it added and that stay: ${added}`, ...code],
        changed: 'yes',
        hint: 'fix the cause, and request the change again; if you gave a --request-id, use a new one',
      });
    }
    default:
      return stillRunning(id, phaseNames[record.phase]);
  }
}

/** The error for a change whose end the command has not seen. @param outage why no leader reports the change now */
export function stillRunning(id: string, phase: string, outage?: string): RaftctlError {
  const undo = phase === 'catching-up' ? `, or undo it: raftctl member change abort ${id}` : '';
  const state = outage === undefined ? 'is still running' : 'may still be running';
  return new RaftctlError('E_PENDING', `change ${id} ${state}; last seen: ${phase}`, {
    facts: outage === undefined ? [] : [`no contact with a leader: ${outage}`],
    changed: 'unknown',
    hint: `raftctl member change watch ${id}${undo}`,
  });
}

/** Hints for failed checks that may pass later. The first match counts. */
const refusalHints = [
  ['no-change-in-flight', 'see what the running change waits for: raftctl member change status'],
  ['learner-ready', 'see whether the learner catches up: raftctl progress --watch'],
] as const;

/** E_REFUSED if a check of the plan failed, and its risk is not accepted. */
export function planRefusal({ checks }: ChangeData): RaftctlError | undefined {
  const failed = checks.filter(({ status, accepted }) => status === 'fail' && !accepted);
  const facts = failed.map(({ id, message }) => `${id}: ${message}`);
  if (facts.length === 0) return undefined;
  const hint = refusalHints.find(([check]) => failed.some(({ id }) => id === check))?.[1];
  return new RaftctlError('E_REFUSED', 'the change would be refused', { facts, hint });
}

/** A `catch` handler that makes `command` the hint of a failed change. For commands that cannot simply be repeated. */
export function retriedWith(command: string, request?: Partial<ChangeMembersRequest>): (thrown: unknown) => never {
  // The failed change has already added its peers, so the old configuration index would be refused.
  const flags = keptFlags({ ...request, peers: [], ifConfigIndex: 0 });
  return (thrown) => {
    if (!(thrown instanceof RaftctlError) || thrown.code !== 'E_CHANGE_FAILED') throw thrown;
    throw thrown.with({ hint: `fix the cause, and then run: ${[command, ...flags].join(' ')}` });
  };
}
