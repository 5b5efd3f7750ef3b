import { describe, expect, test } from 'vitest';
import { planRestore, replacesCluster, type SnapshotFacts } from '../../src/recovery/index.js';

const confState = { voters: [1, 2, 3], votersOutgoing: [], learners: [4], learnersNext: [], autoLeave: false };
const facts: SnapshotFacts = {
  sha256: 'ab'.repeat(32),
  bytes: 4096,
  index: 500,
  term: 7,
  createdAt: '2026-01-01T00:00:00.000Z',
  clusterId: '0123456789abcdef0123456789abcdef',
  clusterName: 'prod',
  incarnation: 3,
  stateMachine: 'kv',
  configuration: { index: 118, confState },
  members: [1, 2, 3, 4].map((id) => ({ id, name: `node-${id}`, address: `10.0.0.${id}:7400` })),
};
const wish = { by: 'op@host', reason: 'bad deploy', createdAt: '2026-02-01T00:00:00.000Z' };
const at = (id: number) => ({ id, address: `10.0.1.${id}:7400` });

describe('a restore', () => {
  const plan = planRestore(facts, wish);

  test('keeps the members and addresses of the snapshot, unless others are named', () => {
    expect(plan.members.map(({ id, role }) => [id, role])).toEqual([
      [1, 'voter'],
      [2, 'voter'],
      [3, 'voter'],
      [4, 'learner'],
    ]);
    expect(plan.dropped).toEqual([]);
    const other = planRestore(facts, { ...wish, voters: [at(7), at(2)], learners: [at(1)] });
    expect(other.members).toEqual([
      { id: 1, name: 'node-1', address: '10.0.1.1:7400', role: 'learner' },
      { id: 2, name: 'node-2', address: '10.0.1.2:7400', role: 'voter' },
      { id: 7, name: 'n7', address: '10.0.1.7:7400', role: 'voter' },
    ]);
    expect(other.dropped.map(({ id }) => id)).toEqual([3, 4]);
    expect(other.start.confState).toEqual({ ...confState, voters: [2, 7], learners: [1] });
  });

  test('begins a term later, and at an index that the cluster cannot have reached since', () => {
    expect(plan.start).toMatchObject({ index: 1_000_000_500, term: 8 });
  });

  test('of the same snapshot again starts after all indexes of the first restore', () => {
    const again = planRestore(facts, { ...wish, latestIncarnation: plan.incarnation.after });
    expect(again.start.index).toBe(2_000_000_500);
  });

  test('can be done again and again, until the numbers are used up: then it is refused', () => {
    const refused = expect.objectContaining({ code: 'E_REFUSED', hint: expect.stringContaining('snapshot decode') });
    let restored = facts;
    for (let restores = 0; restores < 1000; restores++) {
      const { start, incarnation } = planRestore(restored, wish);
      restored = { ...facts, index: start.index, incarnation: incarnation.after };
    }
    expect(restored.index).toBe(1_000_000_000_500);
    expect(() => planRestore({ ...facts, index: 2 ** 52 }, wish)).toThrow(refused);
    expect(() => planRestore({ ...facts, incarnation: 2 ** 32 - 1 }, wish)).toThrow(refused);
  });

  test('gets a later incarnation than the cluster ever had, different for each plan', () => {
    expect(plan.incarnation.before).toBe(3);
    expect(plan.incarnation.after).toBeGreaterThan(3);
    expect(planRestore(facts, wish)).toEqual(plan);
    const later = planRestore(facts, { ...wish, latestIncarnation: 40_213 });
    expect(later.incarnation.before).toBe(40_213);
    expect(later.incarnation.after).toBeGreaterThan(40_213);
    const again = planRestore(facts, { ...wish, createdAt: '2026-02-02T00:00:00.000Z' });
    expect(again.incarnation.after).not.toBe(plan.incarnation.after);
    expect(planRestore({ ...facts, incarnation: null }, wish).incarnation.before).toBe(1);
  });

  test('is a new cluster with its own id if one is named, and otherwise replaces that of the snapshot', () => {
    const id = 'f'.repeat(32);
    const copy = planRestore(facts, { ...wish, newCluster: { id, name: 'drill' } });
    expect(copy).toMatchObject({ clusterId: id, clusterName: 'drill', incarnation: { before: 0, after: 1 } });
    expect(copy.snapshot.clusterId).toBe(facts.clusterId);
    expect([replacesCluster(copy), replacesCluster(plan)]).toEqual([false, true]);
    expect(planRestore(facts, { ...wish, newCluster: { id } }).clusterName).toBe('prod');
  });

  test.each([
    ['no voter', { voters: [], learners: [at(1)] }, 'E_USAGE', 'at least one voter'],
    ['learners alone', { learners: [at(1)] }, 'E_USAGE', 'name the voters too'],
    ['a node twice', { voters: [at(1), at(1)] }, 'E_USAGE', 'node 1 is named twice'],
    ['a node in both sets', { voters: [at(1)], learners: [at(1)] }, 'E_USAGE', 'node 1 is named twice'],
    ['an address twice', { voters: [at(1), { ...at(1), id: 2 }] }, 'E_USAGE', 'two nodes have the address'],
    ['a wildcard address', { voters: [{ ...at(1), address: '0.0.0.0:1' }] }, 'E_USAGE', 'cannot dial node 1'],
    ['a Unix socket', { voters: [{ ...at(1), address: 'unix:/a' }] }, 'E_USAGE', 'cannot dial node 1'],
  ])('is refused with %s', (_, members, code, message) => {
    expect(() => planRestore(facts, { ...wish, ...members })).toThrow(expect.objectContaining({ code }));
    expect(() => planRestore(facts, { ...wish, ...members })).toThrow(message);
  });

  test('of a joint configuration needs the members to be named', () => {
    const joint = { ...facts, configuration: { index: 118, confState: { ...confState, votersOutgoing: [1, 2] } } };
    expect(() => planRestore(joint, wish)).toThrow(expect.objectContaining({ code: 'E_JOINT' }));
    expect(planRestore(joint, { ...wish, voters: [at(1)] }).start.confState.votersOutgoing).toEqual([]);
  });

  test('needs an address for each member', () => {
    const silent = { ...facts, members: facts.members.map((member) => ({ ...member, address: '' })).slice(0, 1) };
    expect(() => planRestore(silent, wish)).toThrow(expect.objectContaining({ code: 'E_REFUSED' }));
  });
});
