import { describe, expect, test } from 'vitest';
import { statusScreen } from '../../src/cli/status/screen.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import { toStatusData } from '../../src/clusters/raftctl/diagnosis/cluster-data.js';
import { type NodeStatus, SpaceStatus, StorageStatus } from '../../src/gen/raftctl/v1/cluster.js';
import { ChangePhase, ChangeRecord, SpaceLevel } from '../../src/gen/raftctl/v1/member.js';
import { plainStyle } from '../../src/output/style.js';
import { joint, leaderless, link, oneDown, saying, steady } from './views.js';

const now = new Date('2026-09-15T10:22:31Z');

function rendered(view: ReturnType<typeof steady>, width?: number, wide = false) {
  const options = { style: plainStyle, headers: true, width, wide, hints: width !== undefined };
  return statusScreen(assessNodes(view, { now }), options);
}

const screen = (...args: Parameters<typeof rendered>) => rendered(...args).text();

describe('status on a screen', () => {
  test('shows a healthy cluster', async () => {
    expect(await screen(steady())).toMatchSnapshot();
  });

  test('fits 80 columns by dropping columns and wrapping lines', async () => {
    expect(await screen(oneDown(), 80)).toMatchSnapshot();
  });

  test('drops more columns for long addresses, but never name, address or lag', async () => {
    const view = oneDown();
    const far = 'raft-node.eu-west-1.internal.example.com:7400';
    const members = view.leader?.members.map((member) => ({ ...member, address: far })) ?? [];
    if (view.leader !== undefined) view.leader.members = members;
    const nodes = view.nodes.map((node) => ({ ...node, address: far }));
    const lines = (await screen({ ...view, nodes }, 80)).split('\n');
    expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(80);
    expect(lines.find((line) => line.startsWith('ID'))).toMatchSnapshot();
  });

  test('has more columns with -o wide', async () => {
    const [machine, , head = '', first = ''] = (await screen(steady(), undefined, true)).split('\n').slice(4);
    expect(machine).toMatchSnapshot();
    expect(head).toMatchSnapshot();
    expect(first).toMatch(/0\.9\.0 +- +- +7 +2000 +2000 +- +a +0\.0ms$/);
  });

  test('drops and wraps nothing without a width', async () => {
    const text = await screen(oneDown());
    expect(text).toMatchSnapshot();
    expect(text).not.toContain('next:');
  });

  test('works without a leader', async () => {
    const text = await screen(leaderless());
    expect(text).toMatchSnapshot();
  });

  test('shows both halves of a joint configuration', async () => {
    const data = toStatusData(joint(), now);
    expect(data.nodes.map(({ id, set }) => [id, set])).toEqual([
      [1, 'voter'],
      [2, 'voter(out)'],
      [3, 'learner(next)'],
      [4, 'voter(in)'],
    ]);
    const text = await screen(joint());
    expect(text).toMatchSnapshot();
  });

  test('escapes control characters in node names', async () => {
    const view = steady();
    const [first] = view.nodes;
    const evil = { ...view, nodes: [{ ...first, name: 'n1\u001b[2J\nroot' } as typeof first & object] };
    const text = await screen(evil);
    expect(text).not.toContain('\u001b');
    expect(text).toContain('n1\\u{1b}[2J\\nroot');
  });
});

describe('what status warns of', () => {
  const messages = (view: ReturnType<typeof steady>) => rendered(view).warnings;
  const withStatus = (id: number, fields: Partial<NodeStatus>, more: object = {}) => {
    const view = steady();
    const nodes = view.nodes.map((node) =>
      node.id === id && node.status ? { ...node, status: { ...node.status, ...fields }, ...more } : node,
    );
    const leader = nodes.find((node) => node.id === view.leader?.id)?.status;
    return { ...view, nodes, leader };
  };

  test('nothing in a healthy cluster', () => expect(messages(steady())).toEqual([]));

  test.each([
    ['a drained node', withStatus(2, { drained: true }), 'W_DRAINED'],
    ['a drained leader', withStatus(1, { drained: true }), 'W_DRAINED'],
    ['a cooldown', withStatus(3, { cooldownMs: 90_000 }), 'W_ELECTIONS_PAUSED'],
    ['paused elections', withStatus(3, { electionsPaused: true }), 'W_ELECTIONS_PAUSED'],
    ['a clock', withStatus(3, {}, { clockAheadMs: -700 }), 'W_CLOCK'],
    [
      'credentials that cannot be used',
      withStatus(2, { credentialsProblem: 'key.pem is not a PEM file' }),
      'W_CREDENTIALS',
    ],
    ['a full disk', withStatus(4, { storage: disk(512 * 1024 ** 2) }), 'W_DISK'],
    [
      'one below its reserve',
      withStatus(4, { storage: disk(200 * 1024 ** 2), space: space(SpaceLevel.LOW) }),
      'W_NO_SPACE',
    ],
    [
      'one below the reserve for appends',
      withStatus(4, { storage: disk(20 * 1024 ** 2), space: space(SpaceLevel.FULL) }),
      'W_NO_SPACE',
    ],
    [
      'a certificate that ends soon',
      withStatus(2, { certificateEndsMs: now.getTime() + 3 * 86_400_000 }),
      'W_CERTIFICATE',
    ],
    ['one that has ended', withStatus(2, { certificateEndsMs: now.getTime() - 3_600_000 }), 'W_CERTIFICATE'],
    [
      'a change that runs',
      withStatus(1, { runningChange: 'ab12', change: change(ChangePhase.CATCHING_UP, 2_000) }),
      'W_CHANGE',
    ],
    [
      'one that is stuck',
      withStatus(1, { runningChange: 'ab12', change: change(ChangePhase.STUCK, 45_000) }),
      'W_CHANGE_STUCK',
    ],
  ])('%s', (_, view, code) => {
    const [warning, ...others] = messages(view);
    expect(others).toEqual([]);
    expect(warning?.code).toBe(code);
    expect(warning?.message).toMatchSnapshot();
  });

  test('that writes have stopped, while the majority needs a voter that gets a snapshot', () => {
    const view = steady();
    const [second, third] = [2, 3].map((id) => view.leader!.progress.find((peer) => peer.id === id));
    const stopped = { code: 'W_LATE_MAJORITY', message: expect.stringContaining('caught up; late: n3') };
    third!.needsSnapshot = true;
    expect(messages(view)).not.toContainEqual(expect.objectContaining(stopped));
    second!.recentActive = false;
    for (const link of view.leader!.links) link.connected = link.id !== 2;
    expect(messages(view)).toContainEqual(expect.objectContaining(stopped));
  });

  test('a voter that no node can dial degrades the cluster, so that a rollout halts', () => {
    const dialling = (view: ReturnType<typeof steady>, from: number, toSecond: Parameters<typeof link>[1]) =>
      saying(view, from, { links: [link(2, toSecond), link(from === 1 ? 3 : 1)] });
    const failed = dialling(dialling(steady(), 1, { dialError: 'no answer' }), 4, { dialError: 'no answer' });
    expect(assessNodes(dialling(failed, 3, {}), { now }).health).toBe('healthy');
    expect(assessNodes(dialling(failed, 3, { dialUntested: true }), { now }).health).toBe('degraded');
  });

  test('not the clock of the machine that runs the command', () => {
    const view = steady();
    expect(messages({ ...view, nodes: view.nodes.map((node) => ({ ...node, clockAheadMs: 90_000 })) })).toEqual([]);
  });

  function disk(diskFreeBytes: number): StorageStatus {
    return StorageStatus.fromPartial({ diskFreeBytes });
  }

  function space(level: SpaceLevel): SpaceStatus {
    return SpaceStatus.fromPartial({ level });
  }

  function change(phase: ChangePhase, stillMs: number): ChangeRecord {
    const at = now.getTime();
    return ChangeRecord.fromPartial({
      id: 'ab12',
      phase,
      text: 'waits for n4',
      startedMs: at - 60_000,
      updatedMs: at - stillMs,
    });
  }
});

describe('status as data', () => {
  test('counts connected peers as live just after the tracker was reset', () => {
    const view = steady();
    if (view.leader === undefined) throw new Error('a steady cluster has a leader');
    view.leader.electionTimeoutMs = 1000;
    for (const peer of view.leader.progress) peer.recentActive = false;
    expect(rendered(view).data).toMatchObject({ health: 'healthy', quorum: { available: true, tolerates: 1 } });
    for (const link of view.leader.links) if (link.id !== 4) link.lastSeenMs = 1500;
    expect(rendered(view).data).toMatchObject({ health: 'unavailable', quorum: { available: false } });
  });

  test('names the smallest losses that stop writes', () => {
    expect(toStatusData(steady(), now).quorum).toEqual({
      sets: [{ name: 'voters', size: 3, needed: 2, live: 3 }],
      available: true,
      tolerates: 1,
      toleratesNominal: 1,
      minimalCuts: [
        [1, 2],
        [1, 3],
        [2, 3],
      ],
    });
  });

  test('uses null for unknown values, never -1 or an empty string', () => {
    const down = toStatusData(oneDown(), now).nodes.find(({ id }) => id === 3);
    expect(down).toMatchObject({
      role: 'unknown',
      reachable: false,
      term: null,
      commit: null,
      rttMs: null,
      version: null,
    });
    expect(down?.error).toEqual({ code: 'E_CONN_REFUSED', message: '10.0.0.3:7400 refused the connection' });
    expect(JSON.stringify(toStatusData(leaderless(), now))).not.toMatch(/:-1|:""/);
  });
});
