import { describe, expect, it } from 'vitest';
import { DATA_FORMAT } from '../../../src/base/peer-facts.js';
import { CheckStatus } from '../../../src/gen/raftctl/v1/member.js';
import type { CheckId, PlannedChange, PlanningFacts } from '../../../src/planning/members/index.js';
import { abilityCheckRows } from './ability-check-rows.js';
import { healthy, plan, type Wanted } from './facts.js';
import { type CheckRow, directory, left, nodeCheckRows, says } from './node-check-rows.js';

const words = { [CheckStatus.OK]: 'ok', [CheckStatus.WARN]: 'warn', [CheckStatus.FAIL]: 'fail' };
const verdictOf = ({ plan }: PlannedChange, id: CheckId) => {
  const check = plan.checks.find((other) => other.id === id);
  if (check === undefined || check.status === CheckStatus.UNSPECIFIED) throw new Error(`no verdict of ${id}`);
  return `${words[check.status]}: ${check.message}`;
};

const three = { voters: [1, 2, 3] };
const live = (...ids: number[]): Partial<PlanningFacts> => ({ live: new Set(ids) });
const declining = (id: number) => says(id, { declinesLeadership: true });
const behind = (id: number, match: number | undefined, state: 'probe' | 'replicate' | 'snapshot' = 'replicate') => ({
  progress: new Map(
    [2, 3, 4].map((peer) => [peer, peer === id ? { match, state } : { match: 5000, state: 'replicate' as const }]),
  ),
});

const table: CheckRow[] = [
  ...nodeCheckRows,

  ['leader-stable', three, {}, { voters: [1, 3] }, 'ok: n1 has led for 60000 ms'],
  ['leader-stable', three, { leader: 0 }, { voters: [1, 3] }, 'fail: there is no leader'],
  [
    'leader-stable',
    three,
    { leaderForMs: 20 },
    { voters: [1, 3] },
    'warn: n1 has led for 20 ms, less than the election timeout of 1000 ms',
  ],

  ['no-change-in-flight', three, {}, { voters: [1, 3] }, 'ok: the configuration is stable since index 118'],
  ['no-change-in-flight', three, { runningChange: 'c7' }, { voters: [1, 3] }, 'fail: change c7 is running'],
  [
    'no-change-in-flight',
    three,
    { unappliedConfIndex: 120, applied: 119 },
    { voters: [1, 3] },
    'fail: the configuration change at index 120 is not applied yet (applied to 119)',
  ],
  [
    'no-change-in-flight',
    { voters: [1, 4], votersOutgoing: [1, 2, 3] },
    {},
    { voters: [1, 3] },
    'fail: the configuration is joint since index 118: {1,2,3} and {1,4}',
  ],
  [
    'no-change-in-flight',
    { voters: [1, 4], votersOutgoing: [1, 2, 3] },
    {},
    { voters: [1, 4] },
    'fail: the configuration is joint since index 118: {1,2,3} and {1,4}',
  ],

  ['no-transfer-in-flight', three, {}, { voters: [1, 3] }, 'ok: no transfer of leadership is running'],
  [
    'no-transfer-in-flight',
    three,
    { transferee: 3 },
    { voters: [1, 3] },
    'fail: leadership is being handed over to n3',
  ],

  [
    'config-index',
    three,
    {},
    { voters: [1, 3], ifConfigIndex: 118 },
    'ok: the configuration is that of index 118, as expected',
  ],
  [
    'config-index',
    three,
    {},
    { voters: [1, 3], ifConfigIndex: 90 },
    'fail: the configuration is that of index 118, not 90',
  ],

  ['target-nonempty', three, {}, { voters: [1, 3] }, 'ok: 2 voters: 1,3'],
  ['target-known', three, {}, { learners: [4], peers: [4] }, 'ok: the addresses of all 4 nodes are known'],

  [
    'tolerance-loss',
    three,
    {},
    { voters: [1, 2, 4], peers: [4] },
    'ok: every phase tolerates 1 failure or more, as now',
  ],
  [
    'tolerance-loss',
    three,
    {},
    { voters: [1, 3] },
    'warn: failure tolerance drops 1 -> 0: with voters 1,3, losing n1 or n3 stops writes',
  ],
  [
    'tolerance-loss',
    { voters: [1, 2, 3], learners: [4, 5] },
    live(1, 2, 3, 4),
    { voters: [3, 4, 5] },
    'warn: failure tolerance drops 1 -> 0: during the change, losing n3 or n4 stops writes',
  ],

  ['even-voters', three, {}, { learners: [4], peers: [4] }, 'ok: 3 voters, an odd number'],
  ['even-voters', { voters: [1, 2] }, {}, { learners: [4], peers: [4] }, 'ok: 2 voters, an even number, as now'],
  ['even-voters', three, {}, { voters: [1, 2, 3, 4], peers: [4] }, 'warn: 4 voters tolerate 1 failure, the same as 3'],

  ['incoming-quorum-live', three, {}, { voters: [1, 3] }, 'ok: the new voters {1,3} need 2, 2 are live and caught up'],
  [
    'incoming-quorum-live',
    three,
    live(1, 2),
    { voters: [1, 3] },
    'fail: the new voters {1,3} need 2, 1 are live and caught up: n3 is not live',
  ],
  [
    'incoming-quorum-live',
    three,
    behind(3, 10),
    { voters: [1, 3] },
    'fail: the new voters {1,3} need 2, 1 are live and caught up: n3 is 4990 entries behind',
  ],
  [
    'incoming-quorum-live',
    { voters: [1] },
    {},
    { voters: [1, 2, 3], peers: [2, 3] },
    'ok: the new voters {1,2,3} need 2, 3 are live and caught up: 2,3 to be waited for',
  ],

  ['outgoing-quorum-live', three, live(1, 3), { voters: [1, 3] }, 'ok: the current voters {1,2,3} need 2, 2 are live'],
  ['outgoing-quorum-live', three, live(1), { voters: [1] }, 'fail: the current voters {1,2,3} need 2, 1 are live'],

  ['learner-ready', three, {}, { voters: [1, 2, 3, 4], peers: [4] }, 'ok: no learner has to be ready now'],
  [
    'learner-ready',
    { voters: [1, 2, 3], learners: [4] },
    {},
    { voters: [1, 2, 4] },
    'ok: learner 4 replicating, within 1000 entries of the leader',
  ],
  [
    'learner-ready',
    { voters: [1, 2, 3], learners: [4] },
    behind(4, 3999),
    { voters: [1, 2, 4] },
    'fail: n4 is 1001 entries behind, 1000 are allowed',
  ],
  [
    'learner-ready',
    { voters: [1, 2, 3], learners: [4] },
    behind(4, 4000),
    { voters: [1, 2, 4], maxLag: 999 },
    'fail: n4 is 1000 entries behind, 999 are allowed',
  ],
  [
    'learner-ready',
    { voters: [1, 2, 3], learners: [4] },
    behind(4, 0, 'snapshot'),
    { voters: [1, 2, 4] },
    'fail: n4 is in state snapshot, at index 0 of 5000',
  ],
  [
    'learner-ready',
    { voters: [1, 2, 3], learners: [4] },
    behind(4, undefined, 'probe'),
    { voters: [1, 2, 4] },
    'fail: the progress of n4 is not known yet',
  ],
  ['learner-ready', { voters: [1, 2, 3], learners: [4] }, live(1, 2, 3), { voters: [1, 2, 4] }, 'fail: n4 is not live'],

  [
    'disk-traffic',
    three,
    behind(3, 0, 'snapshot'),
    { voters: [1, 3] },
    'ok: n1 must send a snapshot of 4.0 KiB to 3, 4.0 KiB in all',
  ],
  ['disk-traffic', three, behind(3, undefined, 'probe'), { voters: [1, 3] }, 'ok: no snapshot has to be sent'],

  ['leader-removed', three, {}, { voters: [1, 3] }, 'ok: the leader, n1, stays a voter'],
  [
    'leader-removed',
    three,
    behind(2, 4990),
    { voters: [2, 3] },
    'ok: the leader, n1, leaves the voters; it hands over to n3 first',
  ],
  [
    'leader-removed',
    three,
    {},
    { voters: [4], peers: [4] },
    'ok: the leader, n1, leaves the voters; it hands over to n4 before the joint configuration is left',
  ],
  [
    'leader-removed',
    three,
    live(1, 2),
    { voters: [3, 4], peers: [4] },
    'ok: the leader, n1, leaves the voters; it hands over to n4 before the joint configuration is left',
  ],
  [
    'leader-removed',
    three,
    live(1),
    { voters: [2, 3] },
    'fail: the leader, n1, leaves the voters, and none of those that could take over, 2,3, is live and willing',
  ],
  [
    'leader-removed',
    three,
    declining(2),
    { voters: [2, 3] },
    'ok: the leader, n1, leaves the voters; it hands over to n3 first',
  ],
  [
    'tolerance-loss',
    { voters: [1, 2, 3, 4] },
    { said: new Map([2, 3].map((id) => [id, { declinesLeadership: true, electionsPaused: true }])) },
    three,
    'warn: failure tolerance drops 1 -> 0: with voters 1,2,3, losing n1 stops writes; let a paused voter lead: raftctl node election resume 2',
  ],
  [
    'tolerance-loss',
    { voters: [1, 2, 3, 4] },
    { said: new Map([2, 3].map((id) => [id, { declinesLeadership: true }])) },
    three,
    'ok: every phase tolerates 1 failure or more, as now',
  ],
  ['leader-removed', { voters: [1, 2, 3, 4, 5] }, declining(2), three, 'ok: the leader, n1, stays a voter'],
  [
    'leader-removed',
    three,
    declining(3),
    { voters: [3] },
    'fail: the leader, n1, leaves the voters, and none of those that could take over, 3, is live and willing',
  ],
  [
    'leader-removed',
    three,
    declining(2),
    { voters: [1, 2], leaderAfter: 2 },
    'warn: the leader, n1, is to become a follower; n2, the successor, declines leadership',
  ],
  [
    'leader-removed',
    three,
    declining(2),
    { voters: [2, 3], leaderAfter: 2 },
    'fail: the leader, n1, leaves the voters; n2, the successor, declines leadership',
  ],
  [
    'leader-removed',
    three,
    {},
    { voters: [1, 2], leaderAfter: 2 },
    'ok: the leader, n1, is to become a follower; it hands over to n2 first',
  ],
  [
    'leader-removed',
    three,
    live(1, 3),
    { voters: [1, 2], leaderAfter: 2 },
    'fail: the leader, n1, is to become a follower; n2, the successor, is not live',
  ],
];

const everyRow = [...table, ...abilityCheckRows];

describe('a check', () => {
  it.each(everyRow)('%s', (id, sets, differs, wanted, verdict) => {
    expect(verdictOf(plan(healthy(sets, differs), wanted), id)).toBe(verdict);
  });

  it('runs once for every plan, and has a unique id', () => {
    const ids = plan(healthy(three), { voters: [1, 3] }).plan.checks.map(({ id }) => id);
    expect(new Set(ids).size).toBe(ids.length);
    expect(new Set(everyRow.map(([id]) => id))).toEqual(new Set(ids));
  });
});

describe('a plan is refused', () => {
  const codeOf = (differs: Partial<PlanningFacts>, wanted: Wanted, sets = three as Parameters<typeof healthy>[0]) =>
    plan(healthy(sets, differs), wanted).refusal?.code;

  it('not for a warning', () => {
    const planned = plan(healthy(three), { voters: [1, 3], learners: [4, 5], peers: [4, 5] });
    expect(planned.plan.checks.some(({ status }) => status === CheckStatus.WARN)).toBe(true);
    expect(planned.refusal).toBeUndefined();
  });

  it('if a node would not understand the log, even with all risks accepted', () => {
    const old = says(4, { abilities: { dataFormat: DATA_FORMAT, features: [], certificateNames: [] } });
    expect(codeOf(old, { learners: [4], peers: [4] })).toBe('E_REFUSED');
    const risked = () => codeOf(old, { learners: [4], peers: [4], acceptRisks: ['feature-compat'] });
    expect(risked).toThrow('the check feature-compat cannot be accepted as a risk');
  });

  it('with the error code of the failed check', () => {
    expect(codeOf({ leader: 0 }, { voters: [1, 3] })).toBe('E_NO_LEADER');
    expect(codeOf({}, { voters: [1, 3], ifConfigIndex: 5 })).toBe('E_CONFLICT');
    expect(codeOf({ runningChange: 'c' }, { voters: [1, 3] })).toBe('E_CHANGE_RUNNING');
    expect(codeOf({ transferee: 2 }, { voters: [1, 3] })).toBe('E_TRANSFER_IN_PROGRESS');
    expect(codeOf({}, { voters: [1] }, { voters: [1, 2], votersOutgoing: [1, 3] })).toBe('E_CHANGE_RUNNING');
    expect(codeOf(live(1, 2), { voters: [1, 3] })).toBe('E_REFUSED');
  });

  it('if it was made for another configuration, even if the target is already reached', () => {
    expect(codeOf(live(1), { voters: [1, 2, 3], ifConfigIndex: 90 })).toBe('E_CONFLICT');
    expect(codeOf(live(1), { voters: [1, 2, 3], ifConfigIndex: 118 })).toBeUndefined();
  });

  it('as a conflict, if it was made for another configuration and does not fit this one', () => {
    const stranger = { voters: [1, 2, 3], learners: [9] };
    expect(() => plan(healthy(three), stranger)).toThrow(expect.objectContaining({ code: 'E_USAGE' }));
    expect(() => plan(healthy(three), { ...stranger, ifConfigIndex: 118 })).toThrow(
      expect.objectContaining({ code: 'E_USAGE' }),
    );
    expect(() => plan(healthy(three), { ...stranger, ifConfigIndex: 90 })).toThrow(
      expect.objectContaining({ code: 'E_CONFLICT', message: expect.stringContaining('not 90') }),
    );
  });

  it('naming every check that failed, unless it is accepted by its id', () => {
    const facts = healthy(three, live(1));
    const refusal = plan(facts, { voters: [1, 3] }).refusal;
    expect(refusal?.message).toBe('2 checks failed: incoming-quorum-live, outgoing-quorum-live');
    expect(refusal?.hint).toMatch(/^this would stop writes(?!.*--accept-risk)/);
    expect(plan(facts, { voters: [1, 3], acceptRisks: ['incoming-quorum-live'] }).refusal?.message).toContain(
      '1 check',
    );
    const acceptRisks = ['incoming-quorum-live', 'outgoing-quorum-live'];
    expect(plan(facts, { voters: [1, 3], acceptRisks }).refusal).toBeUndefined();
  });

  it('for a warning, if the caller has not confirmed the change', () => {
    const refused = plan(healthy(three), { voters: [1, 3], refuseWarnings: true }).refusal;
    expect(refused).toMatchObject({ code: 'E_NOT_CONFIRMED', hint: expect.stringContaining('--yes') });
    expect(plan(healthy(three), { voters: [1, 3] }).refusal).toBeUndefined();
    expect(plan(healthy(three), { voters: [1, 2, 3], refuseWarnings: true }).refusal).toBeUndefined();
    expect(plan(healthy(three, live(1)), { voters: [1, 3], refuseWarnings: true }).refusal?.code).toBe('E_REFUSED');
  });

  it.each([
    ['no-such-check', 'no check has the id no-such-check'],
    ['config-index', 'the check config-index cannot be accepted'],
    ['learner-ready', 'there is no risk learner-ready to accept'],
  ])('or never made, if a stale script accepts %s', (id, why) => {
    const attempt = () => plan(healthy(three), { voters: [1, 3], acceptRisks: [id] });
    expect(attempt).toThrow(why);
    expect(attempt).toThrow(expect.objectContaining({ code: 'E_USAGE' }));
  });

  // A new leader does not know where its log and that of a silent learner meet.
  it.each([0, undefined])('if it promotes an empty learner (%s), even with the risk accepted', (match) => {
    const wanted = { voters: [1, 2, 3, 4], acceptRisks: ['learner-ready'] };
    const learner = { voters: [1, 2, 3], learners: [4] };
    const silent = { ...live(1, 2, 3), ...behind(4, match, 'probe') };
    const planned = plan(healthy(learner, silent), wanted);
    expect(verdictOf(planned, 'learner-ready')).toBe('fail: n4 has an empty log and cannot become a voter');
    expect(planned.refusal).toMatchObject({
      code: 'E_REFUSED',
      hint: 'fix the cause: this cannot be accepted; to wait for the node, add --promote-when ready',
    });
    // A new leader has not heard from this node either, but the cluster knows its data directory.
    const members = healthy(learner).members.map((one) => (one.id === 4 ? { ...one, instance: directory('4') } : one));
    const dead = plan(healthy(learner, { ...silent, members }), wanted);
    expect(verdictOf(dead, 'learner-ready')).toBe('fail: n4 is not live');
    expect(dead.refusal).toBeUndefined();
  });

  it.each([directory('4'), undefined])('not if a voter returns: its record names the data directory', (known) => {
    const facts = healthy(three, left(4, known));
    const wanted = { learners: [4], peers: [4] };
    const planned = plan(facts, wanted);
    expect(planned.refusal?.code).toBe(known === undefined ? 'E_REFUSED' : undefined);
    expect(planned.target.members.map(({ id, instance }) => [id, instance])).toEqual([[4, known]]);
    const other = { ...left(4, known), ...says(4, { instance: directory('f') }) };
    expect(plan(healthy(three, other), wanted).refusal?.message).toContain('id-reuse');
    const risked = plan(healthy(three, other), { ...wanted, acceptRisks: ['id-reuse'] });
    expect(risked.refusal).toBeUndefined();
    expect(risked.target.members[0]?.instance).toBeUndefined();
  });

  it('but a repeated request may accept the same risks again', () => {
    const planned = plan(healthy({ voters: [1, 3] }), { voters: [1, 3], acceptRisks: ['tolerance-loss'] });
    expect(planned.unchanged).toBe(true);
  });
});
