import { describe, expect, test } from 'vitest';
import { toSavedPlan } from '../../src/cli/health/saved-plan.js';
import { whatIfText } from '../../src/cli/health/what-if.js';
import { toObservation } from '../../src/clusters/raftctl/diagnosis/observation.js';
import type { Assumption } from '../../src/diagnosis/assumption.js';
import { whatIfError } from '../../src/diagnosis/what-if.js';
import { plainStyle } from '../../src/output/style.js';
import { joint, leaderless, okToStop, oneDown, steady, whatIf } from './views.js';

const suppose = (assumption: Assumption, view = steady(), options = {}) => whatIf(view, assumption, options);

describe('what-if', () => {
  test('shows the margin after the loss of a voter, and which further loss stops writes', async () => {
    const data = suppose({ down: [3] });
    const seenAt = new Date(2026, 8, 15, 10, 22, 31);
    const text = await whatIfText(data, { style: plainStyle, exitCode: 0, seenAt, headers: true, width: 80 });
    expect(text).toMatchSnapshot();
  });

  test('fails if writes would stop, or the tolerance is less than required', () => {
    expect(whatIfError(suppose({ down: [2, 3] }), 0)?.exitCode).toBe(5);
    expect(suppose({ down: [2, 3] })).toMatchObject({ verdict: 'writes-stop', tolerates: null });
    const strict = suppose({ down: [3] }, steady(), { matrix: false, requireTolerance: 1 });
    expect(strict.verdict).toBe('too-little-margin');
    expect(whatIfError(strict, 1)?.exitCode).toBe(5);
    expect(whatIfError(suppose({}), 0)).toBeUndefined();
  });

  test('counts a voter that is already down', () => {
    expect(suppose({ down: [2] }, oneDown()).verdict).toBe('writes-stop');
  });

  test('names the possible winners after the loss of the leader', () => {
    const { phases, verdict } = suppose({ leaderLost: true });
    expect(verdict).toBe('no-margin');
    expect(phases).toMatchObject([{ writes: true, keepsLeader: false, election: true, mayWin: [2, 3] }]);
  });

  test('the majority side of a partition continues, with or without the leader', () => {
    const { phases, verdict } = suppose({ partition: [[1], [2, 3]] });
    expect(phases.map(({ name, writes, mayWin }) => [name, writes, mayWin])).toEqual([
      ['now {1}', false, []],
      ['now {2,3}', true, [2, 3]],
      ['now {4}', false, []],
    ]);
    expect(verdict).toBe('no-margin');
    expect(suppose({ partition: [[1], [2], [3]] }).verdict).toBe('writes-stop');
  });

  test('a zone fails with all its nodes', () => {
    expect(suppose({ zones: ['b'] }).verdict).toBe('no-margin');
    expect(suppose({ zones: ['a'] }).verdict).toBe('writes-stop');
    expect(() => suppose({ zones: ['c'] })).toThrowErrorMatchingSnapshot();
  });

  test('adding a dead voter lowers the tolerance', () => {
    expect(suppose({ addDead: 1 }).phases.map(({ name, tolerates }) => [name, tolerates])).toEqual([
      ['now', 1],
      ['after', 0],
    ]);
    expect(suppose({ addDead: 2 }).phases.map(({ name, tolerates }) => [name, tolerates])).toEqual([
      ['now', 1],
      ['joint', 0],
      ['after', 0],
    ]);
    expect(() => suppose({ addDead: 1 }, joint())).toThrowErrorMatchingSnapshot();
  });

  test('the worst phase of a plan counts, and new voters count as caught up', () => {
    const phases = [
      { name: 'now', sets: [[1, 2, 3]] },
      {
        name: 'joint',
        sets: [
          [1, 2, 3],
          [1, 9],
        ],
      },
      { name: 'after', sets: [[1, 9]] },
    ];
    const during = { phases, members: [{ id: 9, zone: 'b' }] };
    const data = suppose({ during });
    expect(data.phases.map(({ name, tolerates }) => [name, tolerates])).toEqual([
      ['now', 1],
      ['joint', 0],
      ['after', 0],
    ]);
    expect(suppose({ during, down: [1] }).verdict).toBe('writes-stop');
    expect(suppose({ during, down: [2] }).verdict).toBe('no-margin');
    // The new voter can fail too, alone or with node 3 in its zone.
    expect(suppose({ during, down: [9] }).verdict).toBe('writes-stop');
    expect(suppose({ during, zones: ['b'] }).verdict).toBe('writes-stop');
  });

  test('the matrix groups all losses of one and two voters by result', () => {
    const { matrix } = suppose({}, steady(), { matrix: true, requireTolerance: 0 });
    expect(matrix).toEqual([
      { failures: 1, writes: true, tolerates: 0, losses: [[1], [2], [3]] },
      {
        failures: 2,
        writes: false,
        tolerates: null,
        losses: [
          [1, 2],
          [1, 3],
          [2, 3],
        ],
      },
    ]);
  });

  test('refuses an unknown node', () => {
    expect(() => suppose({ down: [9] })).toThrowErrorMatchingSnapshot();
  });
});

describe('node ok-to-stop', () => {
  test('says yes if a majority remains, and gives the margin', () => {
    expect(okToStop(steady(), [2])).toMatchObject({ ok: true, toleratesNow: 1, toleratesThen: 0 });
    expect(okToStop(steady(), [4])).toMatchObject({ ok: true, toleratesThen: 1 });
    expect(okToStop(steady(), [1])).toMatchObject({ ok: true, movesLeader: true });
  });

  test('says no if writes would stop or have stopped', () => {
    expect(okToStop(steady(), [1, 2])).toMatchSnapshot({ ok: false });
    expect(okToStop(oneDown(), [2])).toMatchObject({ ok: false });
    const view = leaderless();
    expect(okToStop(view, [4]).reasons[0]).toMatchSnapshot();
    const local = { ...view, nodes: view.nodes.map((node) => ({ ...node, address: `127.0.0.${node.id}:7400` })) };
    expect(okToStop(local, [4])).toMatchSnapshot({ ok: false });
  });

  test.each([
    ['writes stop if they have paused their elections', { electionsPaused: true }, false],
    ['writes continue if they are only drained, because one then campaigns', { drained: true }, true],
  ])('says no for a leader without willing successors; %s', (_, settings, ok) => {
    const view = steady();
    const nodes = view.nodes.map((node) =>
      node.status && node.id !== 1 ? { ...node, status: { ...node.status, ...settings } } : node,
    );
    expect(whatIf({ ...view, nodes }, { leaderLost: true }).verdict !== 'writes-stop').toBe(ok);
    // Drained nodes may be stopped next.
    expect(okToStop({ ...view, nodes }, [1])).toMatchObject({ ok: false });
  });
});

describe('a saved plan', () => {
  const phase = (name: string, ...sets: number[][]) => ({ phase: name, sets: sets.map((voters) => ({ voters })) });
  const read = (safety: object[], { clusterId = steady().clusterId, members = [] as object[] } = {}) =>
    toSavedPlan('plan.json', { clusterId, plan: { safety, members } }, toObservation(steady()));
  const present = [phase('now', [1, 2, 3])];

  test('is refused if it is stale, or for another cluster', () => {
    expect(() => read([phase('now', [1, 2, 4]), phase('after', [1, 2])])).toThrow('is stale');
    expect(() => read(present, { clusterId: 'ffff' })).toThrowErrorMatchingSnapshot();
  });

  test('loses the phases that have passed', () => {
    const { phases } = read([phase('now', [1, 2, 9]), phase('joint', [1, 2, 9], [1, 2, 3]), phase('after', [3, 2, 1])]);
    expect(phases.map(({ name }) => name)).toEqual(['after']);
  });

  test('does not hide the zone that a member has now', () => {
    const during = read(present, { members: [{ id: 2, zone: 'old' }] });
    expect(suppose({ during, zones: ['a'] }).verdict).toBe('writes-stop');
  });

  test('for etcd knows a member that was added since by its peer URL', () => {
    const [first, second] = [
      { id: 'a'.repeat(16), name: 'e1', now: 'voter' },
      { id: null, name: 'e2', peerUrl: '10.0.0.2:7400', now: null },
    ];
    const plan = { members: [first, second], steps: [{ action: 'promote', member: second }] };
    const seen = { ...toObservation(steady()), voterSets: [[first.id]] };
    expect(toSavedPlan('plan.json', plan, seen).phases.at(-1)?.sets).toEqual([[first.id, 2]]);
  });
});
