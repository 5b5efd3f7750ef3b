import { describe, expect, test } from 'vitest';
import { doctorText } from '../../src/cli/health/doctor.js';
import type { ClusterView } from '../../src/client/index.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import { type DoctorData, diagnose, doctorError } from '../../src/diagnosis/assess.js';
import { toHealthData } from '../../src/diagnosis/health.js';
import { withDetails } from '../../src/diagnosis/status-data.js';
import { type NodeStatus, ProgressState, SpaceStatus, StorageStatus } from '../../src/gen/raftctl/v1/cluster.js';
import { EventType, HistoryEvent } from '../../src/gen/raftctl/v1/history.js';
import { ChangePhase, ChangeRecord, GetChangeResponse, SpaceLevel } from '../../src/gen/raftctl/v1/member.js';
import { plainStyle } from '../../src/output/style.js';
import { joint, leaderless, link, oneDown, saying, steady } from './views.js';

const now = new Date('2026-09-15T10:22:31Z');

interface More {
  readonly before?: ClusterView;
  readonly change?: GetChangeResponse;
  readonly events?: readonly HistoryEvent[];
  /** Ids of members that do not answer at their listed address. */
  readonly misplaced?: readonly number[];
}

function examined(view: ClusterView, { before, change, events = [], misplaced: ids = [] }: More = {}): DoctorData {
  const misplaced = view.nodes.flatMap(({ id, status }) => (status && ids.includes(id) ? status : []));
  return diagnose(assessNodes(view, { now, extra: { earlier: before, change, events, misplaced } }));
}

const ids = (view: ClusterView, more?: More) => examined(view, more).findings.map(({ id, severity }) => [id, severity]);

describe('the doctor', () => {
  test('names a member that does not answer at its listed address', () => {
    const view = saying(steady(), 2, { saysAddress: '10.0.9.2:7400' });
    expect(examined(view, { misplaced: [2] }).findings).toMatchObject([
      { id: 'wrong-address', severity: 'warning', next: ['raftctl member update 2 --address 10.0.9.2:7400'] },
    ]);
  });

  test('names a member that advertises an address at which it does not answer', () => {
    expect(examined(steady(), { misplaced: [2] }).findings).toMatchObject([
      { id: 'wrong-address', next: [expect.stringContaining('--advertise')] },
    ]);
  });

  test('does not promise that all data is safe if the only node that answers has moved', () => {
    const links = [{ ...link(2), connected: false }];
    const [moved] = examined(saying(leaderless(), 1, { saysAddress: '10.0.9.1:7400', links })).findings;
    expect(moved?.next).toEqual([expect.stringContaining('--join'), expect.stringContaining('docs/lost-quorum.md')]);
  });

  test('finds nothing in a healthy cluster, and says what it checked', () => {
    const data = examined(steady());
    expect(data).toMatchObject({ looked: { nodes: 4, reachable: 4, leader: 1 }, findings: [] });
    expect(doctorText(data, plainStyle, 80)).toMatchSnapshot();
    expect(doctorError(data)).toBeUndefined();
  });

  test('puts critical findings first, each with its next steps', () => {
    const data = examined(saying(leaderless(), 1, { drained: true }));
    expect(doctorText(data, plainStyle, 80)).toMatchSnapshot();
    expect(doctorError(data)?.exitCode).toBe(5);
  });

  test('reports a node that a change waits for once, and suggests no second change', () => {
    const view = saying(oneDown(), 1, {
      runningChange: 'C1',
    });
    const [down] = examined(view).findings;
    expect(down?.next).toMatchSnapshot();
    const change = GetChangeResponse.fromPartial({
      stuck: true,
      catchUp: [{ id: Number(down?.nodes[0]), required: true }],
    });
    expect(ids(view, { change })).toEqual([['change-stuck', 'acts-now']]);
  });

  test('does not fail on warnings', () => {
    const data = examined(saying(steady(), 2, { drained: true }));
    expect(data.findings).toMatchObject([{ rank: 1, id: 'drained', severity: 'warning', nodes: [2] }]);
    expect(doctorError(data)).toBeUndefined();
  });
});

describe('why there is no leader', () => {
  const followers = (fields: Partial<NodeStatus>) => {
    const view = [1, 2, 3].reduce((sight, id) => saying(sight, id, { leader: 0, role: 1, ...fields }), steady());
    return { ...view, ledBy: undefined, leader: undefined };
  };

  test('all reachable voters have paused their elections', () => {
    expect(examined(followers({ electionsPaused: true })).findings[0]).toMatchSnapshot({
      id: 'no-leader',
      next: ['raftctl node election resume 1'],
    });
  });

  test('the voters do not reach each other', () => {
    const apart = followers({ links: [link(1, { connected: false, error: 'no route' })] });
    expect(examined(apart).findings[0]?.what).toMatchSnapshot();
  });

  test('an election runs, or the votes are split', () => {
    expect(examined(followers({})).findings[0]?.what).toMatchSnapshot();
    expect(examined(followers({ role: 3 })).findings[0]?.what).toContain('split the votes');
  });

  test('a joint configuration lacks one of its majorities', () => {
    const view = joint();
    const gone = oneDown().nodes.find(({ id }) => id === 3);
    const nodes = view.nodes.map((node) => (node.id === 4 && gone ? { ...gone, id: 4, name: 'n4' } : node));
    const [first] = examined({ ...view, nodes, ledBy: undefined, leader: undefined }).findings;
    expect(first).toMatchObject({ id: 'joint-without-majorities', nodes: [4] });
    expect(first?.what).toMatchSnapshot();
  });
});

describe('single nodes', () => {
  test('an unreachable node that will need a snapshot', () => {
    expect(examined(oneDown()).findings[0]).toMatchObject({
      id: 'unreachable-node',
      next: expect.arrayContaining(['gone for good? raftctl member replace 3 --with HOST:PORT']),
      evidence: expect.arrayContaining(['it is behind the compacted log and will need a snapshot']),
    });
  });

  test('a stalled snapshot is critical, a slow one is a warning', () => {
    const sending = (snapshotStillMs: number) => {
      const view = steady();
      const progress = (view.leader?.progress ?? []).map((peer) =>
        peer.id === 4
          ? { ...peer, state: ProgressState.SNAPSHOT, match: 0, snapshotStillMs, snapshotBytesTotal: 900 }
          : peer,
      );
      return saying(view, 1, { progress });
    };
    expect(ids(sending(20_000))).toEqual([['snapshot-standing-still', 'acts-now']]);
    expect(ids(sending(4000), { before: sending(3000) })).toEqual([['snapshot-running', 'warning']]);
  });

  test('a voter that answers heartbeats but gets no entries is critical', () => {
    const progress = steady().leader!.progress.map((peer) => (peer.id === 3 ? { ...peer, stalledMs: 9000 } : peer));
    const view = saying(steady(), 1, { progress });
    expect(ids(view)).toContainEqual(['stalled-node', 'acts-now']);
  });

  const space = SpaceStatus.fromPartial({ level: SpaceLevel.LOW });
  test.each([
    ['a disk with little space', { storage: StorageStatus.fromPartial({ diskFreeBytes: 500e6 }) }, 'disk', 'warning'],
    [
      'one below its reserve',
      { storage: StorageStatus.fromPartial({ diskFreeBytes: 200e6 }), space },
      'disk',
      'acts-now',
    ],
    ['another data format', { version: '0.8.0', dataFormat: 99 }, 'other-format', 'acts-now'],
    ['another version', { version: '0.8.0' }, 'version-skew', 'warning'],
    ['a certificate that has ended', { certificateEndsMs: now.getTime() - 1 }, 'certificate', 'acts-now'],
    ['one that ends soon', { certificateEndsMs: now.getTime() + 86_400_000 }, 'certificate', 'warning'],
  ] as const)('%s', (_, fields, id, severity) => {
    expect(ids(saying(steady(), 2, fields))).toEqual([[id, severity]]);
  });

  test('a removed node that still runs', () => {
    const view = { ...steady(), confState: { ...steady().confState, learners: [] } };
    expect(ids(view)).toEqual([['removed-node-running', 'warning']]);
    const refused = [1, 2, 3].map((id) => link(id, { connected: false, error: 'node 4 is not a member' }));
    expect(ids(saying(view, 4, { links: refused }))).toEqual([['removed-node-running', 'warning']]);
  });

  const wipedRefusal = 'refused: node 3 has another data directory (12, not 34)';

  test('the peers that refuse a wiped node are not taken for wiped', () => {
    const refusing = saying(steady(), 1, { links: [link(3, { error: wipedRefusal })] });
    const view = saying(refusing, 3, { links: [1, 2].map((id) => link(id, { error: wipedRefusal })) });
    expect(examined(view).findings).toMatchSnapshot();
  });

  test('a wiped node, reported by itself or by its peers', () => {
    const stranger = { address: '10.0.0.3:7400', id: 3, clusterId: '', incarnation: 0 };
    expect(ids({ ...steady(), strangers: [stranger] })).toEqual([['wiped-node', 'acts-now']]);
    const refused = link(3, { error: wipedRefusal });
    const view = saying(steady(), 1, { links: [link(2), refused, link(4)] });
    expect(ids(view)).toEqual([['wiped-node', 'acts-now']]);
  });

  test('a wiped node is one finding, although it is also refused and unreachable', () => {
    const strangers = [{ address: '10.0.0.3:7400', id: 3, clusterId: '', incarnation: 0 }];
    const view = saying({ ...oneDown(), strangers }, 2, { links: [link(3, { error: wipedRefusal })] });
    expect(examined(view).findings).toMatchSnapshot();
  });

  test('a member that runs at another address is not taken for wiped', () => {
    const strangers = [{ address: '10.0.0.1:7400', id: 9, clusterId: '', incarnation: 0 }];
    const view = saying({ ...steady(), strangers }, 2, { links: [link(1, { saysAddress: 'right:1' })] });
    expect(examined(view).findings).toMatchObject([{ next: ['raftctl member update 1 --address right:1'] }]);
  });

  test('a wrong endpoint does not hide a node that is down', () => {
    const strangers = [{ address: '10.9.9.9:7400', id: 3, clusterId: 'ffff', incarnation: 1 }];
    expect(ids({ ...oneDown(), strangers }).map(([id]) => id)).toEqual(['other-cluster', 'unreachable-node']);
  });

  test('a node that is cut off is one finding, with its links as evidence', () => {
    const off = (id: number) => link(id, { connected: false, error: 'no route' });
    const progress = (steady().leader?.progress ?? []).map((peer) => ({ ...peer, recentActive: peer.id !== 3 }));
    const view = saying(saying(steady(), 1, { progress, links: [off(3)] }), 3, { links: [1, 2, 4].map(off) });
    expect(examined(view).findings).toMatchObject([
      { id: 'silent-node', evidence: expect.arrayContaining(['n3 does not hear n2: no route']) },
    ]);
  });

  test('a leader that is cut off from a running majority is not a reason to recover', () => {
    const view = saying(steady(), 1, { links: [2, 3].map((id) => link(id, { connected: false })) });
    const { findings } = examined(view);
    expect(findings[0]).toMatchObject({ id: 'isolated-leader', severity: 'acts-now', nodes: [2, 3] });
    expect(findings.flatMap(({ next }) => next).join()).not.toMatch(/recover|lost-quorum/);
  });

  test('a node that only the leader does not hear: another voter could lead all', () => {
    const progress = (steady().leader?.progress ?? []).map((peer) => ({ ...peer, recentActive: peer.id !== 3 }));
    const cut = saying(steady(), 1, { progress, links: [link(3, { connected: false })] });
    const view = saying(cut, 2, { links: [1, 3, 4].map((id) => link(id)) });
    expect(examined(view).findings[0]?.next).toMatchSnapshot();
    const undialable = saying(view, 4, { links: [link(2, { dialError: 'no answer' })] });
    for (const other of [undialable, saying(view, 2, { electionsPaused: true })])
      expect(examined(other).findings[0]?.next.join()).not.toContain('leader transfer');
    const preferring = saying(view, 1, { preferredZone: 'a' });
    expect(examined(preferring).findings[0]?.next).toContain('after the repair: raftctl leader prefer a');
  });

  test('a node of another cluster or incarnation at a member’s address', () => {
    const at = { address: '10.0.0.3:7400', id: 3 };
    expect(ids({ ...steady(), strangers: [{ ...at, clusterId: 'ffff', incarnation: 1 }] })[0]?.[0]).toBe(
      'other-cluster',
    );
    const before = { ...at, clusterId: steady().clusterId, incarnation: 7 };
    expect(ids({ ...steady(), strangers: [before] })[0]?.[0]).toBe('other-incarnation');
    const withTwin = { ...steady(), strangers: [{ ...before, incarnation: steady().incarnation }] };
    expect(examined(withTwin).findings[0]?.what).toMatchSnapshot();
  });
});

describe('between nodes', () => {
  test('a link works in one direction only', () => {
    const view = saying(saying(steady(), 2, { links: [link(3)] }), 3, {
      links: [link(2, { connected: false, error: 'no route to host' })],
    });
    expect(examined(view).findings).toMatchSnapshot([{ id: 'one-way-partition', nodes: [3, 2] }]);
  });

  test('a short election timeout does not make the time between two pings a broken link', () => {
    const silentFor = (lastSeenMs: number) =>
      ids(saying(steady(), 3, { electionTimeoutMs: 200, links: [link(2, { lastSeenMs })] }));
    expect(silentFor(990)).toEqual([]);
    expect(silentFor(2100)).toEqual([['broken-link', 'acts-now']]);
  });

  test('neither hears the other: one finding, not two', () => {
    const off = { connected: false };
    const view = saying(saying(steady(), 2, { links: [link(3, off)] }), 3, { links: [link(2, off)] });
    expect(ids(view)).toEqual([['broken-link', 'acts-now']]);
  });

  test('a cut between two voters degrades the cluster, because they could not elect a leader', () => {
    const assessment = assessNodes(saying(steady(), 2, { links: [link(3, { connected: false })] }), { now });
    expect(assessment.health).toBe('degraded');
    expect(toHealthData(assessment).checks.find(({ id }) => id === 'quorum')).toMatchObject({ code: 'W_LINK' });
  });

  test('a node that only dials out is a warning, and degrades the cluster while it leads', () => {
    const undialable = (id: number) => saying(steady(), 2, { links: [link(id, { dialError: 'no answer' })] });
    expect(ids(undialable(3))).toEqual([['undialable', 'warning']]);
    expect(assessNodes(undialable(3), { now }).health).toBe('healthy');
    expect(ids(undialable(1))).toEqual([['undialable', 'acts-now']]);
    expect(assessNodes(undialable(1), { now }).health).toBe('degraded');
  });

  test('a leader with a wrong address in the member list is one finding, with the command that repairs it', () => {
    const view = saying(steady(), 2, { links: [link(1, { dialError: 'no answer', saysAddress: 'right:1' })] });
    expect(examined(view, { misplaced: [1] }).findings).toMatchObject([
      { severity: 'acts-now', next: ['raftctl member update 1 --address right:1'] },
    ]);
  });

  test('the leadership is sent only to a voter that all nodes can dial', () => {
    const failing = (view: ClusterView, from: number, ...to: number[]) =>
      saying(view, from, { links: to.map((id) => link(id, { dialError: 'no answer' })) });
    const advice = (view: ClusterView) => examined(view).findings[0]?.next.slice(1);
    expect(advice(failing(steady(), 3, 1))).toEqual(['until then: raftctl leader step-down']);
    expect(advice(failing(steady(), 3, 1, 2))).toEqual(['until then: raftctl leader transfer 3']);
    expect(advice(failing(failing(steady(), 3, 1, 2), 2, 3))).toEqual([]);
    const cut = saying(failing(steady(), 3, 1), 2, { links: [link(4, { connected: false })] });
    expect(advice(cut)).toEqual(['until then: raftctl leader transfer 3']);
  });

  test('a learner that cannot dial a follower is not said to send snapshots', () => {
    const view = saying(steady(), 4, { links: [link(2, { dialError: 'no answer' })] });
    expect(examined(view).findings[0]?.what).toMatchSnapshot();
  });

  test('a cut between a follower and a learner is only a warning', () => {
    const view = saying(steady(), 2, { links: [link(4, { connected: false })] });
    expect(ids(view)).toEqual([['broken-link', 'warning']]);
    expect(assessNodes(view, { now }).health).toBe('healthy');
  });

  test('there are many elections', () => {
    const events = [1, 2, 3, 4].map((minutes) =>
      HistoryEvent.fromPartial({ type: EventType.LEADER, cause: 'elected', atMs: now.getTime() - minutes * 60_000 }),
    );
    expect(ids(steady(), { events })).toEqual([['many-elections', 'warning']]);
    expect(ids(steady(), { events: events.slice(1) })).toEqual([]);
    const future = events.map((event) => ({ ...event, atMs: event.atMs + 7_200_000 }));
    expect(ids(steady(), { events: future })).toEqual([]);
  });
});

describe('clocks', () => {
  const withClocks = (aheadMs: (number | undefined)[], rttMs = 3): ClusterView => {
    const view = steady();
    return { ...view, nodes: view.nodes.map((node, at) => ({ ...node, rttMs, clockAheadMs: aheadMs[at] })) };
  };

  test('are compared with the leader’s, including the clock of this machine', () => {
    const { clocks, findings } = examined(withClocks([9000, 9001, 9002, 9900]));
    expect(clocks.map(({ aheadMs }) => aheadMs)).toEqual([0, 1, 2, 900, -9000]);
    expect(findings.flatMap(({ next }) => next)).toMatchSnapshot();
  });

  test('are read from the fastest answer, and a slow answer is not taken for skew', () => {
    const slow = withClocks([0, 700, 0, 0], 800);
    expect(examined(slow, { before: withClocks([0, 3, 0, 0]) }).clocks[1]?.aheadMs).toBe(3);
    expect(ids(slow)).toEqual([]);
    const { data, seen } = assessNodes(withClocks([0, 390, 9000, 0], 800));
    const { nodes } = withDetails(data, seen);
    expect(nodes.map(({ clockAheadMs }) => clockAheadMs)).toEqual([0, 0, 9000, 0]);
  });

  test('of unreachable nodes come from the leader, or are unknown', () => {
    const view = saying(withClocks([0, undefined, 0, undefined]), 1, { links: [link(2, { clockOffsetMs: 40 })] });
    expect(examined(view).clocks).toMatchObject([{}, { aheadMs: 40, uncertainMs: null }, {}, { aheadMs: null }, {}]);
  });
});

describe('a membership change', () => {
  const startedMs = now.getTime() - 60_000;
  const record = (phase: ChangePhase) =>
    ChangeRecord.fromPartial({ id: 'ab12', phase, text: 'waits for n3', startedMs, updatedMs: startedMs });

  test('that is stuck is reported with the missing voters', () => {
    const view = saying(steady(), 1, { runningChange: 'ab12', change: record(ChangePhase.STUCK) });
    const change = GetChangeResponse.fromPartial({
      fromLeader: true,
      stuck: true,
      stillMs: 60_000,
      quorums: [{ set: 'incoming', voters: [1, 3, 4], needed: 2, acked: [1], missing: [3] }],
      advice: ['bring n3 back'],
    });
    expect(examined(view, { change }).findings).toMatchSnapshot([{ id: 'change-stuck', nodes: [3] }]);
  });

  test('that runs normally is not reported', () => {
    expect(ids(saying(steady(), 1, { runningChange: 'ab12', change: record(ChangePhase.CATCHING_UP) }))).toEqual([]);
  });

  test('whose joint configuration waits to be left by hand', () => {
    expect(ids(joint())).toEqual([['joint-left-open', 'warning']]);
  });
});
