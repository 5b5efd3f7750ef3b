import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import { contentDigest, planRecovery } from '../../../src/planning/recovery/index.js';
import { collected, request, voters } from './collected.js';

/** Code and message of the refusal. Fails the test if planning succeeds. */
function refusal(plan: () => unknown): string {
  try {
    plan();
  } catch (thrown) {
    if (thrown instanceof RaftctlError) return `${thrown.code} ${thrown.message}`;
    throw thrown;
  }
  return 'not refused';
}

describe('three of five voters are lost', () => {
  const n1 = collected({ id: 1, terms: [1, 1, 2, 2, 2], commit: 4, term: 9 });
  const n2 = collected({ id: 2, terms: [1, 1, 2], commit: 3 });
  const plan = planRecovery([n1, n2], request([3, 4, 5]));

  test('the most up-to-date log is kept, whatever the order of the files', () => {
    expect(plan.base).toBe(1);
    expect(planRecovery([n2, n1], request([5, 4, 3]))).toEqual(plan);
  });

  test('the plan lists the entries that it will commit', () => {
    expect(plan.commit).toBe(4);
    expect(plan.willCommit).toEqual({ first: 5, last: 6 });
    expect(plan.willCommitEntries.map(({ index }) => index)).toEqual([5, 6]);
  });

  test('the new log starts far after the base’s last index, in a higher term than any seen', () => {
    expect(plan.start).toMatchObject({ term: 10, confState: voters(1, 2) });
    expect(plan.start.index).toBeGreaterThan(1_000_000_006);
    expect(plan.incarnation.before).toBe(1);
    expect(plan.incarnation.after).toBeGreaterThan(1);
  });

  test('no entry of another survivor is dropped if the base has them all', () => {
    expect(plan.survivors.map(({ id, isBase, role, dropped }) => [id, isBase, role, dropped])).toEqual([
      [1, true, 'voter', null],
      [2, false, 'voter', null],
    ]);
  });

  test('the plan commits nothing if all entries of the base are committed', () => {
    const quiet = planRecovery([collected({ id: 1, terms: [1], commit: 2 })], request([2, 3, 4, 5]));
    expect([quiet.willCommit, quiet.willCommitEntries]).toEqual([null, []]);
  });

  test('the voters may be chosen; the other survivors become learners', () => {
    const { confState } = planRecovery([n1, n2], request([3, 4, 5], { voters: [1] })).start;
    expect(confState).toEqual({ ...voters(1), learners: [2] });
  });
});

describe('the choice of the base', () => {
  // Node 1 led term 6 and wrote only to its own disk. Node 2 has an entry of term 5 that a later leader committed.
  const lonelyLeader = collected({ id: 1, terms: [5, 6, 6], commit: 2 });
  const knowing = collected({ id: 2, terms: [5, 5], commit: 3, term: 7 });

  test('the most up-to-date log is not chosen if it lacks committed entries', () => {
    const plan = planRecovery([lonelyLeader, knowing], request([3, 4, 5]));
    expect(plan.base).toBe(2);
    expect(plan.survivors.find(({ id }) => id === 1)?.dropped).toEqual({ first: 3, last: 4 });
  });

  test('the operator cannot choose it either', () => {
    const asked = request([3, 4, 5], { base: 1, acceptedRisks: ['not-latest-base'] });
    expect(refusal(() => planRecovery([lonelyLeader, knowing], asked))).toBe(
      'E_REFUSED node 1 cannot be the base: it lacks entries that node 2 knows to be committed',
    );
  });

  test('an older log can be chosen by accepting the risk', () => {
    const ahead = collected({ id: 1, terms: [1, 1, 1], commit: 2 });
    const behind = collected({ id: 2, terms: [1, 1], commit: 2 });
    const asked = request([3, 4, 5], { base: 2 });
    expect(refusal(() => planRecovery([ahead, behind], asked))).toBe(
      'E_REFUSED node 2 is not the latest: node 1 has entries that it lacks',
    );
    const plan = planRecovery([ahead, behind], { ...asked, acceptedRisks: ['not-latest-base'] });
    expect([plan.base, plan.acceptedRisks]).toEqual([2, ['not-latest-base']]);
    expect(plan.survivors[0]?.dropped).toEqual({ first: 4, last: 4 });
  });

  test('accepting a risk that does not exist is refused', () => {
    const asked = request([3, 4, 5], { acceptedRisks: ['not-latest-base'] });
    expect(refusal(() => planRecovery([lonelyLeader, knowing], asked))).toContain('there is no such risk here');
  });

  test('logs that each lack committed entries of the other are refused', () => {
    const left = collected({ id: 1, terms: [1, 2], commit: 3 });
    const right = collected({ id: 2, terms: [1, 3], commit: 3 });
    expect(refusal(() => planRecovery([left, right], request([3, 4, 5])))).toContain('contradict each other');
  });

  test('compacted entries count as committed', () => {
    const compacted = collected({ id: 1, terms: [1, 1, 1, 2], commit: 5, compacted: 4 });
    const long = collected({ id: 2, terms: [1, 1], commit: 2 });
    expect(planRecovery([compacted, long], request([3, 4, 5])).base).toBe(1);
  });
});

describe('refusals', () => {
  const n1 = collected({ id: 1, terms: [1, 1], commit: 3 });
  const n2 = collected({ id: 2, terms: [1], commit: 2 });

  test.each([
    ['another cluster', { ...n2, clusterId: 'f'.repeat(32) }, 'cluster ids differ'],
    ['another incarnation', { ...n2, incarnation: 2 }, 'incarnations differ'],
    ['another state machine', { ...n2, stateMachine: 'register' }, 'state machines differ'],
    ['the same node twice', { ...n1 }, 'node 1 was collected twice'],
  ])('%s', (_, other, reason) => {
    expect(refusal(() => planRecovery([n1, other], request([3, 4, 5])))).toContain(reason);
  });

  test.each([
    ['a node that is not accounted for', [3, 4], 'node 5: neither collected nor named as lost'],
    ['one that is collected and lost', [2, 3, 4, 5], 'node 2 is named as lost, and was collected'],
    ['a lost one that was never there', [3, 4, 5, 9], 'node 9 is named as lost, but was not a member'],
  ])('%s', (_, lost, reason) => {
    expect(refusal(() => planRecovery([n1, n2], request(lost)))).toContain(reason);
  });

  test('a survivor that was removed before', () => {
    const removed = collected({ id: 1, terms: [1, 1], commit: 3, changes: { 3: voters(1, 3, 4, 5) } });
    expect(refusal(() => planRecovery([removed, n2], request([3, 4, 5])))).toBe(
      'E_REFUSED node 2 is not a member any more',
    );
  });

  test('a survivor that has heard of another recovery, without it', () => {
    expect(refusal(() => planRecovery([n1, { ...n2, supersededBy: 777 }], request([3, 4, 5])))).toBe(
      'E_REFUSED the cluster was recovered without node 2',
    );
  });

  test('no survivor at all', () => {
    expect(refusal(() => planRecovery([], request([1, 2, 3, 4, 5])))).toContain('nothing was collected');
  });

  test('survivors that can elect a leader by the newest committed configuration, though not by an older one', () => {
    const shrunk = collected({ id: 1, terms: [1, 1], commit: 3, changes: { 3: voters(1, 2, 3) } });
    expect(refusal(() => planRecovery([shrunk, n2], request([3])))).toContain('the quorum is not lost');
  });

  test('a surviving quorum with huge terms, unless the terms are so far apart that the nodes refuse each other', () => {
    const all = (...terms: number[]) =>
      terms.map((term, at) => collected({ id: at + 1, terms: [1, 1], commit: 3, term }));
    const spoilt = 2 ** 52;
    expect(refusal(() => planRecovery(all(spoilt, spoilt, spoilt, spoilt, spoilt), request([])))).toContain(
      'is not lost',
    );
    const plan = planRecovery(all(spoilt, 1, 1, 1, 1), request([]));
    expect(plan.start).toMatchObject({ term: spoilt + 1, confState: { voters: [1, 2, 3, 4, 5] } });
    expect(plan.lost).toEqual([]);
  });

  test('a node that has lost entries does not count towards a quorum, but its log may be kept', () => {
    const config = voters(1, 2, 3);
    const lagging = collected({ id: 2, terms: [1], commit: 2, config });
    const longest = collected({ id: 3, terms: [1, 1, 1], commit: 4, config });
    expect(refusal(() => planRecovery([lagging, longest], request([1])))).toContain('the quorum is not lost');
    expect(planRecovery([lagging, { ...longest, hasLostEntries: true }], request([1]))).toMatchObject({
      base: 3,
      quorums: [{ needed: 2, surviving: 1 }],
      start: { confState: voters(2, 3) },
    });
  });

  test('an uncommitted configuration does not count as a quorum', () => {
    const shrinking = collected({ id: 1, terms: [1, 1], commit: 2, changes: { 3: voters(1, 2, 3) } });
    const plan = planRecovery([shrinking, n2], request([3, 4, 5]));
    expect([plan.agreed, plan.lastConfiguration.index, plan.start.confState]).toEqual([false, 3, voters(1, 2)]);
  });

  test('voters that did not survive, and a cluster without one', () => {
    expect(refusal(() => planRecovery([n1, n2], request([3, 4, 5], { voters: [1, 3] })))).toContain(
      'node 3 is not a survivor',
    );
    const learner = collected({ id: 4, terms: [1], commit: 2, config: { ...voters(1, 2, 3), learners: [4] } });
    expect(refusal(() => planRecovery([learner], request([1, 2, 3])))).toBe('E_REFUSED no voter survives');
    expect(planRecovery([learner], request([1, 2, 3], { voters: [4] })).start.confState).toEqual(voters(4));
  });
});

describe('members that an uncommitted change removes', () => {
  const three = voters(1, 2, 3);
  // Node 1 wrote the removal of node 3 only to its own disk. Node 3 may since have led, and committed with node 2.
  const removing = collected({ id: 1, terms: [1, 5], commit: 2, config: three, changes: { 3: voters(1, 2) } });

  test('must be accounted for, because they may have continued without the change', () => {
    expect(refusal(() => planRecovery([removing], request([2])))).toBe(
      'E_REFUSED node 3: neither collected nor named as lost',
    );
  });

  test('may be named as lost', () => {
    const plan = planRecovery([removing], request([3, 2]));
    expect(plan.lost.map(({ id }) => id)).toEqual([2, 3]);
    expect(plan.quorums).toEqual([{ voters: [1, 2, 3], needed: 2, surviving: 1 }]);
    expect(plan.start.confState).toEqual(voters(1));
  });

  test('may be collected, and stay members if their log is kept', () => {
    const taken = collected({ id: 1, terms: [1, 5], commit: 2, changes: { 3: voters(1, 2, 4, 5) } });
    const alive = collected({ id: 3, terms: [1, 6], commit: 3 });
    const plan = planRecovery([taken, alive], request([2, 4, 5]));
    expect([plan.base, plan.start.confState]).toEqual([3, voters(1, 3)]);
  });

  test('also count if only a survivor other than the base has the change', () => {
    const four = voters(1, 2, 3, 4);
    const adding = collected({ id: 1, terms: [1, 5], commit: 2, config: four, changes: { 3: voters(1, 2, 3, 4, 5) } });
    const base = collected({ id: 2, terms: [1, 6], commit: 2, config: four });
    expect(refusal(() => planRecovery([adding, base], request([3, 4])))).toContain('node 5: neither collected');
    expect(planRecovery([adding, base], request([3, 4, 5])).base).toBe(2);
  });
});

describe('a joint configuration that neither half can leave', () => {
  const joint = { ...voters(3, 4, 5), votersOutgoing: [1, 2, 3], autoLeave: true };
  const survivors = [1, 2, 3].map((id) => collected({ id, terms: [1, 1], commit: 3, changes: { 3: joint } }));

  test('one half must be chosen', () => {
    expect(refusal(() => planRecovery(survivors, request([4, 5])))).toContain('E_JOINT');
  });

  test.each([
    ['incoming', [3], [1, 2]],
    ['outgoing', [1, 2, 3], []],
    ['survivors', [1, 2, 3], []],
  ] as const)('%s: its surviving voters stay voters, the others become learners', (fromJoint, wanted, learners) => {
    const plan = planRecovery(survivors, request([4, 5], { fromJoint }));
    expect(plan.start.confState).toEqual({ ...voters(...wanted), learners: [...learners] });
    expect(plan.fromJoint).toBe(fromJoint);
    expect(plan.quorums.map(({ needed, surviving }) => [needed, surviving])).toEqual([
      [2, 1],
      [2, 3],
    ]);
  });

  test('a half cannot be chosen if the configuration is not joint', () => {
    const n1 = collected({ id: 1, terms: [1], commit: 2 });
    expect(refusal(() => planRecovery([n1], request([2, 3, 4, 5], { fromJoint: 'incoming' })))).toContain(
      'E_NOT_JOINT',
    );
  });
});

describe('the incarnation that a plan leads to', () => {
  const survivor = (id: number, incarnation = 1) => ({ ...collected({ id, terms: [1], commit: 2 }), incarnation });

  test('is higher for a later plan of the same survivor, and so is the index', () => {
    const planAt = (createdAt: string) => planRecovery([survivor(1)], request([2, 3, 4, 5], { createdAt }));
    const [first, second] = [planAt('2026-01-01T00:00:00.000Z'), planAt('2026-01-01T00:00:01.000Z')];
    expect(second.incarnation.after).toBeGreaterThan(first.incarnation.after);
    expect(second.start.index).toBe(first.start.index + 1_000_000);
  });

  test('is refused if the plan is dated before the collection, unless the risk is accepted', () => {
    const early = request([2, 3, 4, 5], { createdAt: '2025-12-31T23:00:00.000Z' });
    expect(() => planRecovery([survivor(1)], early)).toThrow('dated before the file of node 1');
    expect(planRecovery([survivor(1)], { ...early, acceptedRisks: ['wrong-clock'] }).base).toBe(1);
  });

  test('always grows, and fits the wire', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 2 ** 32 - 1 - 2 ** 16 }), (before) => {
        const plan = planRecovery([survivor(1, before)], request([2, 3, 4, 5]));
        expect(plan.incarnation.before).toBe(before);
        expect(plan.incarnation.after).toBeGreaterThan(before);
        expect(plan.incarnation.after).toBeLessThan(2 ** 32);
      }),
    );
  });
});

test('the content digest ignores the term, and nothing else', () => {
  const node = collected({ id: 1, terms: [1, 1], commit: 2 });
  const digest = contentDigest(node);
  expect(contentDigest({ ...node, hardState: { ...node.hardState, term: 40, vote: 3 } })).toBe(digest);
  expect(contentDigest({ ...node, hardState: { ...node.hardState, commit: 3 } })).not.toBe(digest);
  expect(contentDigest({ ...node, stateDigest: 'other' })).not.toBe(digest);
  expect(contentDigest({ ...node, logDigest: 'other' })).not.toBe(digest);
});
