import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  laterRevision,
  planRestore,
  replacesCluster,
  type SnapshotFacts,
} from '../../../src/planning/recovery/index.js';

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
    expect(plan.start.term).toBe(8);
    expect(plan.start.index).toBeGreaterThan(facts.index + 1_000_000_000);
  });

  test('starts higher than every earlier plan, whichever snapshot it has', async () => {
    const step = fc.record({ waitMs: fc.integer({ min: 1000, max: 1e9 }), pick: fc.nat(), writes: fc.nat(1000) });
    const property = fc.property(fc.array(step, { maxLength: 8 }), (steps) => {
      const saved = [
        { ...facts, revision: 70_000_000 },
        { ...facts, index: 9e9, revision: 3 },
      ];
      let nowMs = Date.parse(wish.createdAt);
      let used = { number: 0, incarnation: 0 };
      for (const { waitMs, pick, writes } of steps) {
        const snapshot = saved[pick % saved.length] as (typeof saved)[number];
        nowMs += waitMs + 1000;
        const createdAt = new Date(nowMs).toISOString();
        const next = planRestore(snapshot, { ...wish, createdAt });
        const [index, revision] = [next.start.index, laterRevision(snapshot.revision, next)];
        const incarnation = next.incarnation.after;
        expect(Math.min(index, revision)).toBeGreaterThan(used.number);
        expect(incarnation).toBeGreaterThan(used.incarnation);
        used = { number: revision + 100 * writes, incarnation };
        saved.push({ ...facts, createdAt, incarnation, index: index + writes, revision: used.number });
      }
    });
    await fc.assert(property);
  });

  test('starts above its snapshot and the latest incarnation, even if their clock was ahead', () => {
    const ahead = planRestore(facts, { ...wish, createdAt: '2040-01-01T00:00:00.000Z' });
    const [index, incarnation] = [ahead.start.index, ahead.incarnation.after];
    for (const next of [
      planRestore({ ...facts, index, incarnation }, wish),
      planRestore(facts, { ...wish, latestIncarnation: incarnation }),
    ]) {
      expect(next.incarnation.before).toBe(incarnation);
      expect(next.incarnation.after).toBeGreaterThan(incarnation);
      expect(Math.min(next.start.index, laterRevision(7, next))).toBeGreaterThan(index + 1_000_000_000);
    }
    expect(planRestore({ ...facts, incarnation: null }, wish).incarnation.before).toBe(1);
  });

  test('is refused if it is dated before its snapshot, unless it is a copy or the risk is accepted', () => {
    const early = { ...wish, createdAt: '2025-12-31T23:00:00.000Z' };
    expect(() => planRestore(facts, early)).toThrow('dated before the snapshot');
    for (const more of [{ acceptedRisks: ['wrong-clock'] }, { newCluster: { id: 'f'.repeat(32) } }]) {
      expect(planRestore(facts, { ...early, ...more }).start.index).toBeGreaterThan(facts.index);
    }
  });

  test('is refused if the numbers are used up', () => {
    const refused = expect.objectContaining({ code: 'E_REFUSED', hint: expect.stringContaining('snapshot decode') });
    expect(() => planRestore({ ...facts, index: 2 ** 52 }, wish)).toThrow(refused);
    expect(() => planRestore({ ...facts, incarnation: 2 ** 32 - 1 }, wish)).toThrow(refused);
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
