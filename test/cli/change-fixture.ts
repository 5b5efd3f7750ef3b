import { RaftctlError } from '../../src/base/errors.js';
import type { ChangeMembersResponse } from '../../src/client/index.js';
import {
  ChangePhase,
  ChangePlan,
  ChangeRecord,
  ChangeResult,
  CheckStatus,
  GetChangeResponse,
  ChangeMembersResponse as Response,
} from '../../src/gen/raftctl/v1/member.js';

/** The example change: voters 1,2,3 become 1,3,4, and 5 becomes a learner. */
export const changeId = '01J8Z3P2QK4T';

const from = { voters: [1, 2, 3] };
const to = { voters: [1, 3, 4], learners: [5] };
const steps = [
  { phase: ChangePhase.ADDING_LEARNERS, text: 'add learner 4: 1 simple change, committed by 2 of {1,2,3}' },
  { phase: ChangePhase.CATCHING_UP, text: 'wait until 4 is within 1000 entries of the leader' },
  { phase: ChangePhase.ENTERING_JOINT, text: 'promote learner 4; remove voter 2: one joint change' },
  { phase: ChangePhase.JOINT, text: 'joint: commits and elections need 2 of {1,2,3} AND 2 of {1,3,4}' },
  { phase: ChangePhase.LEAVING_JOINT, text: 'leave joint (automatic): committed by both' },
];
const members = [1, 2, 3, 4, 5].map((id) => ({ id, name: `n${id}`, address: `10.0.0.${id}:7400` }));

/** The server's plan for the change. */
export const plan = ChangePlan.fromPartial({
  changeId,
  configIndex: 118,
  from,
  to,
  steps,
  members,
  checks: [
    { id: 'leader-stable', status: CheckStatus.OK, message: 'n1 has led for 3 days' },
    { id: 'disk-traffic', status: CheckStatus.WARN, message: 'n1 must send a snapshot of 812 MiB to 4, 5' },
  ],
  safety: [
    { phase: 'now', sets: [{ voters: [1, 2, 3], needed: 2, live: 3 }], tolerates: 1, minimalCuts: [{ ids: [1, 2] }] },
  ],
  hash: 'ab'.repeat(32),
});

/** One event of the change. */
export function event(phase: ChangePhase, text: string, more: Partial<ChangeMembersResponse> = {}) {
  return Response.fromPartial({ changeId, phase, text, configIndex: 118, confState: from, ...more });
}

/** An event in which node 4 has the given lag. */
export function catchingUp(lag: number): ChangeMembersResponse {
  const four = { id: 4, match: 2000 - lag, lag, state: 'replicate', rate: 86, etaMs: 14_000, required: true };
  const five = { id: 5, match: 0, lag: 2000, state: 'snapshot', required: false };
  const bytes = { snapshotBytesSent: 292 * 1024 ** 2, snapshotBytesTotal: 812 * 1024 ** 2 };
  return event(ChangePhase.CATCHING_UP, 'waiting for 4', { catchUp: [four, { ...five, ...bytes }] });
}

/** All events of the change. */
export function storyOf(): ChangeMembersResponse[] {
  return [
    event(ChangePhase.PLANNED, 'planned', { plan }),
    event(ChangePhase.ADDING_LEARNERS, 'learner 4 is added'),
    catchingUp(1204),
    event(ChangePhase.ENTERING_JOINT, 'entering the joint configuration'),
    event(ChangePhase.JOINT, 'joint: commits and elections need both'),
    event(ChangePhase.LEAVING_JOINT, 'leaving the joint configuration'),
    event(ChangePhase.DONE, 'done', { configIndex: 121, confState: { ...emptyConfState, ...to } }),
  ];
}

const emptyConfState = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

/** The cluster's record of the change. */
export function record(more: Partial<ChangeRecord> = {}): ChangeRecord {
  return ChangeRecord.fromPartial({
    id: changeId,
    request: { requestId: changeId, by: 'anna@desk', reason: 'OPS-412' },
    from,
    fromIndex: 118,
    to,
    phase: ChangePhase.JOINT,
    result: ChangeResult.RUNNING,
    text: 'joint: commits and elections need both',
    startedMs: Date.parse('2026-09-15T10:00:00Z'),
    updatedMs: Date.parse('2026-09-15T10:01:00Z'),
    members,
    configIndex: 119,
    steps,
    ...more,
  });
}

/** The record after the change is done. */
export const doneRecord = () =>
  record({
    phase: ChangePhase.DONE,
    result: ChangeResult.DONE,
    text: 'done',
    configIndex: 121,
    endedMs: Date.parse('2026-09-15T10:01:12Z'),
  });

/** The change is stuck, because nodes 3 and 4 are unreachable. */
export function stuckChange(): GetChangeResponse {
  return GetChangeResponse.fromPartial({
    change: record(),
    quorums: [
      { set: 'incoming', voters: [1, 3, 4], needed: 2, acked: [1], missing: [3, 4] },
      { set: 'outgoing', voters: [1, 2, 3], needed: 2, acked: [1, 2], missing: [3] },
    ],
    stuck: true,
    canAbort: false,
    abortObstacle: 'leaving, forwards or back, needs 2 of {1,3,4}: n3, n4 are not in reach',
    advice: ['start or reconnect one of n3, n4: the incoming voters need 2 of {1,3,4}'],
    fromLeader: true,
    stillMs: 251_000,
  });
}

/** A stream of these events. */
export async function* telling(...told: readonly object[]): AsyncGenerator<object> {
  yield* told;
}

export const lost = new RaftctlError('E_OUTCOME_UNKNOWN', 'the leadership was lost', {
  changed: 'unknown',
  retryable: true,
});

export const answer = (change = record()) =>
  GetChangeResponse.fromPartial({ change, canAbort: true, fromLeader: true });
