import { RaftctlError } from '../../base/errors.js';
import type {
  CatchUp,
  ChangeMembersResponse,
  ChangePlan,
  ChangeRecord,
  ConfState,
  GetChangeResponse,
  QuorumAcks,
} from '../../client/index.js';
import type { Warning } from '../command/documents.js';
import { checkNames, phaseNames, promoteWhenNames, resultNames } from '../command/wire-names.js';

/** `data` of a change of the members, planned or carried out. */
export interface ChangeData {
  readonly id: string;
  readonly phase: string;
  readonly dryRun: boolean;
  /** The cluster was in the wanted configuration already. */
  readonly unchanged: boolean;
  readonly from: SetsData;
  readonly to: SetsData;
  readonly steps: readonly { readonly phase: string; readonly text: string }[];
  readonly checks: readonly CheckData[];
  readonly safety: readonly SafetyData[];
  readonly members: readonly { readonly id: number; readonly name: string; readonly address: string }[];
  /** A better target, as flags; null where there is none. */
  readonly instead: string | null;
  readonly configIndexBefore: number;
  /** Null on a dry run. */
  readonly configIndexAfter: number | null;
  /** Hash of the plan; null where only the record of the change is left. */
  readonly planHash: string | null;
}

/** The sets of a configuration. */
export interface SetsData {
  readonly voters: readonly number[];
  readonly learners: readonly number[];
}

/** One check of a plan. */
export interface CheckData {
  readonly id: string;
  readonly status: string;
  readonly message: string;
}

/** A check that warns, as a warning. */
export function checkWarning({ id, message }: Pick<CheckData, 'id' | 'message'>): Warning {
  return { code: `W_${id.replaceAll('-', '_').toUpperCase()}`, message: `${id}: ${message}` };
}

/** What one phase of a plan needs and can lose; `tolerates` is null where writes have stopped. */
export interface SafetyData {
  readonly phase: string;
  readonly sets: readonly { readonly voters: readonly number[]; readonly needed: number; readonly live: number }[];
  readonly tolerates: number | null;
  readonly minimalCuts: readonly (readonly number[])[];
}

/** A plan, and the last event of its change, as data. */
export function toChangeData(plan: ChangePlan, last: ChangeMembersResponse, dryRun: boolean): ChangeData {
  return {
    id: plan.changeId,
    phase: last.unchanged ? 'done' : phaseNames[last.phase],
    dryRun,
    unchanged: last.unchanged,
    from: toSets(plan.from),
    to: toSets(plan.to),
    steps: plan.steps.map(({ phase, text }) => ({ phase: phaseNames[phase], text })),
    checks: plan.checks.map(({ id, status, message }) => ({ id, status: checkNames[status], message })),
    safety: plan.safety.map(({ phase, sets, tolerates, minimalCuts }) => ({
      phase,
      sets,
      tolerates: tolerates < 0 ? null : tolerates,
      minimalCuts: minimalCuts.map(({ ids }) => ids),
    })),
    members: plan.members.map(({ id, name, address }) => ({ id, name, address })),
    instead: plan.instead === '' ? null : plan.instead,
    configIndexBefore: plan.configIndex,
    configIndexAfter: dryRun ? null : last.configIndex || plan.configIndex,
    planHash: plan.hash || null,
  };
}

/** What the cluster remembers of a change that this command did not see begin: its checks are not among it. */
export function recordedChange(record: ChangeRecord): ChangeData {
  return {
    id: record.id,
    phase: phaseNames[record.phase],
    dryRun: false,
    unchanged: record.endedMs > 0,
    from: toSets(record.from),
    to: toSets(record.to),
    steps: record.steps.map(({ phase, text }) => ({ phase: phaseNames[phase], text })),
    checks: [],
    safety: [],
    members: record.members.map(({ id, name, address }) => ({ id, name, address })),
    instead: null,
    configIndexBefore: record.fromIndex,
    configIndexAfter: record.configIndex || record.fromIndex,
    planHash: null,
  };
}

/** The sets of a configuration once it is not joint any more, ascending. */
export function toSets(confState: ConfState | undefined): SetsData {
  const sorted = (ids: readonly number[] = []) => [...ids].sort((a, b) => a - b);
  const learners = [...(confState?.learners ?? []), ...(confState?.learnersNext ?? [])];
  return { voters: sorted(confState?.voters), learners: sorted(learners) };
}

/** A change as the cluster remembers it. */
export interface ChangeRecordData {
  readonly id: string;
  readonly result: string;
  readonly phase: string;
  /** What happened last, or why it ended. */
  readonly text: string;
  readonly errorCode: string | null;
  readonly by: string | null;
  readonly reason: string | null;
  readonly from: SetsData;
  readonly to: SetsData;
  readonly explicitLeave: boolean;
  /** When its new voters are promoted: ready, manual or voter-down, that for `voterDownMs`; null where nothing was said of it. */
  readonly promoteWhen: string | null;
  readonly voterDownMs: number | null;
  /** It was asked for, or has come to pass. */
  readonly promotionRequested: boolean;
  readonly maxRounds: number | null;
  readonly keepSpare: boolean;
  readonly abortRequested: boolean;
  readonly abortReason: string | null;
  readonly addedLearners: readonly number[];
  readonly startedAt: string;
  readonly updatedAt: string;
  readonly endedAt: string | null;
  readonly configIndexBefore: number;
  /** Null where it has changed nothing yet. */
  readonly configIndexAfter: number | null;
  readonly steps: readonly { readonly phase: string; readonly text: string }[];
  readonly members: readonly { readonly id: number; readonly name: string; readonly address: string }[];
}

/** `data` of `member change status`. */
export interface ChangeStatusData extends ChangeRecordData {
  /** The majorities that the next step needs; empty where no leader answers. */
  readonly quorums: readonly QuorumAcks[];
  readonly catchUp: readonly CatchUpData[];
  readonly stuck: boolean;
  readonly canAbort: boolean;
  readonly abortObstacle: string | null;
  readonly advice: readonly string[];
  /** Whether a leader answered: no other node knows who has acknowledged what. */
  readonly fromLeader: boolean;
  /** Time since something last moved it on. */
  readonly stillMs: number;
}

/** A node that catches up; null is what nobody knows. */
export interface CatchUpData {
  readonly id: number;
  readonly state: string;
  readonly match: number;
  readonly lag: number;
  readonly rate: number | null;
  readonly etaMs: number | null;
  readonly snapshotBytesSent: number | null;
  readonly snapshotBytesTotal: number | null;
  readonly required: boolean | null;
  /** Whole rounds of catching up under this leader, and how long the last one took. */
  readonly rounds: number | null;
  readonly roundMs: number | null;
  /** Whether it could vote now. */
  readonly ready: boolean | null;
}

/** A record as data. */
export function toRecordData(record: ChangeRecord): ChangeRecordData {
  const { id, request, text, startedMs, updatedMs, endedMs } = record;
  return {
    id,
    result: resultNames[record.result],
    phase: phaseNames[record.phase],
    text,
    errorCode: record.errorCode || null,
    by: request?.by || null,
    reason: request?.reason || null,
    from: toSets(record.from),
    to: toSets(record.to),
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
    endedAt: endedMs === 0 ? null : new Date(endedMs).toISOString(),
    configIndexBefore: record.fromIndex,
    configIndexAfter: record.configIndex || null,
    steps: record.steps.map((step) => ({ phase: phaseNames[step.phase], text: step.text })),
    members: record.members.map((member) => ({ id: member.id, name: member.name, address: member.address })),
  };
}

/** A record and what its change waits for, as data. */
export function toChangeStatusData(record: ChangeRecord, answer: GetChangeResponse): ChangeStatusData {
  const { quorums, catchUp, stuck, canAbort, abortObstacle, advice, fromLeader, stillMs } = answer;
  return {
    ...toRecordData(record),
    quorums,
    catchUp: catchUp.map(toCatchUpData),
    stuck,
    canAbort,
    abortObstacle: abortObstacle || null,
    advice,
    fromLeader,
    stillMs,
  };
}

/** Progress of a node as data. */
export function toCatchUpData(node: CatchUp): CatchUpData {
  const { id, state, match, lag, rate, etaMs, snapshotBytesSent, snapshotBytesTotal, required } = node;
  const { rounds, roundMs, ready } = node;
  return {
    id,
    state,
    match,
    lag,
    rate: rate ?? null,
    etaMs: etaMs ?? null,
    snapshotBytesSent: snapshotBytesSent ?? null,
    snapshotBytesTotal: snapshotBytesTotal ?? null,
    required: required ?? null,
    rounds: rounds ?? null,
    roundMs: roundMs ?? null,
    ready: ready ?? null,
  };
}

/** Whether a change in this phase goes on no more. */
export function hasEnded(phase: string): boolean {
  return phase === 'done' || phase === 'failed' || phase === 'aborted';
}

/** With what a command ends that saw this record of a change; undefined where the change was carried out. */
export function endOf(record: ChangeRecord): RaftctlError | undefined {
  const { id } = record;
  switch (resultNames[record.result]) {
    case 'done':
      return undefined;
    case 'aborted': {
      const why = record.abortReason === '' ? [] : [`reason: ${record.abortReason}`];
      return new RaftctlError('E_ABORTED', `change ${id} was taken back`, {
        facts: [record.text, ...why].filter((fact) => fact !== ''),
        changed: 'yes',
      });
    }
    case 'failed': {
      const code = record.errorCode === '' ? [] : [`the cause: ${record.errorCode}`];
      return new RaftctlError('E_CHANGE_FAILED', `change ${id} was given up: ${record.text}`, {
        facts: [...leftBehind(record), ...code],
        changed: 'yes',
        hint: 'put the cause right and ask for the change again, with another --request-id',
      });
    }
    default:
      return stillRunning(id, phaseNames[record.phase]);
  }
}

/** The change goes on without the command. */
export function stillRunning(id: string, phase: string): RaftctlError {
  return new RaftctlError('E_PENDING', `change ${id} goes on; last seen: ${phase}`, {
    changed: 'unknown',
    hint: `raftctl member change watch ${id}`,
  });
}

function leftBehind({ addedLearners }: ChangeRecord): string[] {
  return addedLearners.length === 0 ? [] : [`learners that it added and that stay: ${addedLearners.join(', ')}`];
}
