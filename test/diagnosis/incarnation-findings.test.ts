import { describe, expect, test } from 'vitest';
import type { ClusterView } from '../../src/client/index.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import { diagnose } from '../../src/diagnosis/assess.js';
import { Role } from '../../src/gen/raftctl/v1/cluster.js';
import { leaderless, link, oneDown, saying, steady } from '../cli/views.js';

const examined = (view: ClusterView) => diagnose(assessNodes(view));

describe('a later incarnation', () => {
  const copy = { id: 3, address: '10.0.9.3:7400', incarnation: 7 };

  test('is a warning while there is a leader: stop the copy', () => {
    expect(examined(saying(steady(), 1, { laterNodes: [copy] })).findings).toMatchObject([
      { id: 'copy-running', severity: 'warning', next: ['stop the node at 10.0.9.3:7400', expect.anything()] },
    ]);
  });

  test.each([
    ['has just been stopped', [{ id: 3, address: '10.0.0.3:7400', incarnation: 7 }]],
    ['was stopped long ago', []],
  ])('is critical at a member that %s, and the advice is not to start it', (_, laterNodes) => {
    const links = [link(2), link(3, { connected: false, lastSeenMs: 60_000, laterIncarnation: 7 }), link(4)];
    const { causes } = assessNodes(saying(oneDown(), 1, { laterNodes, links }));
    const aboutThree = causes.filter(({ nodes, severity }) => nodes?.includes(3) && severity !== 'note');
    expect(aboutThree).toMatchObject([{ id: 'member-of-copy', severity: 'acts-now' }]);
    expect(aboutThree[0]?.next?.join()).toMatch(/do not start it again.*raftctl member replace 3/);
  });

  test('at a stopped member is still reported without a leader, and only the other voter is to be started', () => {
    const links = [link(2, { connected: false }), link(3, { connected: false, laterIncarnation: 7 })];
    const { causes } = assessNodes(saying(leaderless(), 1, { links }));
    expect(causes.map(({ id }) => id)).toContain('member-of-copy');
    expect(causes.flatMap(({ next = [] }) => next).filter((step) => step.startsWith('start n'))).toContain('start n2');
  });

  test('does not blame or hide the real member, which has returned to the address', () => {
    const laterNodes = [{ id: 3, address: '10.0.0.3:7400', incarnation: 7 }];
    expect(examined(saying(steady(), 1, { laterNodes })).findings).toEqual([]);
    expect(examined(saying(oneDown(), 1, { laterNodes })).findings[0]?.id).toBe('unreachable-node');
  });

  test('that has fenced off the only running node causes no plain advice to start the old majority', () => {
    const { causes } = assessNodes(saying(leaderless(), 1, { supersededBy: 7, role: Role.NONE }));
    const starts = causes.flatMap(({ next = [] }) => next).filter((step) => step.startsWith('start n'));
    expect(starts).toContainEqual(expect.stringContaining('start n2 only if'));
    expect(starts.filter((step) => !step.includes('only if'))).toEqual([]);
  });

  test('is not healthy while the old nodes have a leader too', () => {
    const old = { id: 9, address: '10.0.0.9:7400', clusterId: steady().clusterId, incarnation: 1 };
    const withOld = (hasLeader: boolean) =>
      assessNodes({ ...steady(), incarnation: 7, strangers: [{ ...old, hasLeader }] });
    expect(withOld(false).health).toBe('healthy');
    expect(withOld(true)).toMatchObject({ health: 'degraded', causes: [{ id: 'second-cluster' }] });
    expect(withOld(true).causes[0]?.next?.[0]).toContain('--stale --no-discover --endpoints 10.0.0.9:7400');
  });

  test('warns of old nodes that keep dialling it, although they are not among the endpoints', () => {
    const earlierNodes = [{ id: 9, address: '10.0.0.9:7400', incarnation: 1 }];
    expect(examined(saying({ ...steady(), incarnation: 7 }, 1, { earlierNodes })).findings).toMatchObject([
      { id: 'old-node-running', what: expect.stringContaining('10.0.0.9:7400') },
    ]);
  });

  test('does not warn of an old node whose address a member has taken over', () => {
    const earlierNodes = [{ id: 9, address: '10.0.0.3:7400', incarnation: 1 }];
    expect(examined(saying({ ...steady(), incarnation: 7 }, 1, { earlierNodes })).findings).toEqual([]);
  });

  test.each([
    ['has missed the plan', 1, 'apply the plan to it'],
    ['has applied another plan', 69_000, 'two different plans'],
  ])('causes no advice to recover if a voter %s', (_, incarnation, wanted) => {
    const view = saying(leaderless(), 1, { incarnation: 70_000, previousIncarnation: 1 });
    const strangers = [{ id: 2, address: '10.0.0.2:7400', clusterId: view.clusterId, incarnation, hasLeader: false }];
    const advice = examined({ ...view, incarnation: 70_000, strangers }).findings.flatMap(({ next }) => next);
    expect(advice.join()).toContain(wanted);
    expect(advice.join()).not.toContain('raftctl recover');
  });

  test('takes a fenced voter out of the quorum, although the leader hears it', () => {
    const { health, data } = assessNodes(saying(steady(), 3, { supersededBy: 7, role: Role.NONE, leader: 0 }));
    expect([health, data.quorum.sets[0]?.live, data.quorum.tolerates]).toEqual(['degraded', 2, 0]);
  });

  test('that has fenced nodes off is reported as the cause, with the command to undo it', () => {
    const fenced = { supersededBy: 7, role: Role.NONE, leader: 0, laterNodes: [copy] };
    let all: ClusterView = { ...steady(), leader: undefined, ledBy: undefined };
    for (const id of [1, 2, 3, 4]) all = saying(all, id, fenced);
    expect(assessNodes(all).data.quorum).toMatchObject({ available: false, sets: [{ live: 0 }] });
    expect(examined(all).findings[0]?.evidence[0]).toContain('heard of 7 from n3 at 10.0.9.3:7400');
    expect(examined(all).findings).toMatchObject([
      {
        id: 'fenced-node',
        nodes: [1, 2, 3, 4],
        next: [expect.stringContaining('raftctl node unfence'), expect.anything(), expect.anything()],
      },
    ]);
  });
});

test('the data of a node that has lost entries is to be kept while there is no leader', () => {
  const lost = { first: 8, last: 9, byOthers: false };
  const firstStep = (view: ClusterView) =>
    examined(saying(view, 1, { lost })).findings.find(({ id }) => id === 'lost-entries')?.next[0];
  expect(firstStep(leaderless())).toContain('keep its data');
  expect(firstStep(steady())).toContain('raftctl member replace 1');
});

test('an empty node at the address of a member that its peers reach is not taken for data loss', () => {
  const view = steady();
  const hidden = (node: (typeof view.nodes)[number]) =>
    node.id === 2 && node.member ? { ...node, status: undefined, member: { ...node.member, instance: 'f00d' } } : node;
  const strangers = [{ id: 2, address: '10.0.0.2:7400', clusterId: '', incarnation: 0 }];
  expect(assessNodes({ ...view, nodes: view.nodes.map(hidden), strangers }).findings).toMatchObject([
    { id: 'wrong-address', what: expect.stringContaining('the other members reach the real n2') },
    { id: 'unserved-here' },
  ]);
});

test('a node with the last copy of some entries is copied before it is replaced', () => {
  const lost = { first: 187, last: 187, byOthers: true };
  const { findings } = examined(saying(steady(), 3, { lost, leader: 0 }));
  expect(findings.find(({ id }) => id === 'lost-entries')).toMatchObject({
    what: 'only n3 has entry 187, which the cluster has lost: copy its data directory, then replace it',
    next: [expect.stringContaining('raftctl offline copy --data-dir'), 'raftctl member replace 3 --with HOST:PORT'],
  });
});
