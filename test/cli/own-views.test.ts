import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import ClusterHealth from '../../commands/cluster/health.js';
import NodeShow from '../../commands/node/show.js';
import Progress from '../../commands/progress.js';
import Status from '../../commands/status.js';
import { healthText } from '../../src/cli/health/health.js';
import { progressText, toProgressListData } from '../../src/cli/status/progress.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import { toHealthData } from '../../src/diagnosis/health.js';
import { PeerProgress } from '../../src/gen/raftctl/v1/cluster.js';
import { GetLogInfoResponse } from '../../src/gen/raftctl/v1/log.js';
import { ChangePhase, ChangeRecord } from '../../src/gen/raftctl/v1/member.js';
import { plainStyle } from '../../src/output/style.js';
import { type FakeNode, startTrio, withoutLeader } from '../client/fake-node.js';
import { documentOf, runCommand } from './run-command.js';
import { joint, leaderless, oneDown, steady } from './views.js';

let nodes: [FakeNode, FakeNode, FakeNode];
let at: string[];

beforeEach(async () => {
  nodes = await startTrio();
  at = ['-e', nodes[0].address];
});

afterEach(() => {
  for (const node of nodes) node.stop();
  vi.unstubAllEnvs();
});

describe('progress', () => {
  test('shows the trackers of the leader', async () => {
    const run = await runCommand(Progress, 'progress', [...at, '--json']);
    expect(documentOf(run)).toMatchObject({ ok: true, data: { peers: [{ id: 1 }, { id: 2 }, { id: 3 }], nodes: [] } });
  });

  test('shows each node’s own view without a leader, and exits with 6', async () => {
    withoutLeader(nodes);
    // The command waits this long for a leader.
    at.push('--timeout', '2s');
    const text = await runCommand(Progress, 'progress', at);
    expect(text.exitCode).toBe(6);
    expect(text.stderr).toContain('error: no leader');
    expect(text.stdout).toMatchSnapshot();
    const json = await runCommand(Progress, 'progress', [...at, '--json']);
    expect(json.exitCode).toBe(6);
    expect(documentOf(json)).toMatchObject({ data: { peers: [], nodes: [{ id: 1 }, { id: 2 }, { id: 3 }] } });
  });

  test('has no match and no lag for a node that the leader has not heard from', async () => {
    const status = steady().leader;
    if (status === undefined) throw new Error('a steady cluster has a leader');
    status.progress = [PeerProgress.fromPartial({ id: 3, next: 2001 })];
    const data = toProgressListData(status);
    expect(data.peers).toMatchObject([{ match: null, next: 2001, lag: null, etaMs: null, bytesBehind: null }]);
    expect(await progressText(data, false, { headers: true, width: undefined })).toMatchSnapshot();
  });

  test('rounds a tiny rate to zero', () => {
    const status = steady().leader;
    if (status === undefined) throw new Error('a steady cluster has a leader');
    status.progress = [
      PeerProgress.fromPartial({ id: 2, rate: 7.1e-13 }),
      PeerProgress.fromPartial({ id: 3, rate: 12.34 }),
    ];
    expect(toProgressListData(status).peers.map(({ rate }) => rate)).toEqual([0, 12.3]);
  });
});

describe('status --watch', () => {
  test('refuses a bad interval, and names the flag that was typed', async () => {
    const errorOf = async (...flags: string[]) =>
      (await runCommand(Status, 'status', [...at, ...flags])).stderr.split('\n', 1)[0];
    expect(await errorOf('--watch=0s')).toMatchSnapshot();
    expect(await errorOf('--watch=1')).toMatchSnapshot();
    expect(await errorOf('--watch', '--interval=99ms')).toMatchSnapshot();
  });
});

describe('status of one node', () => {
  test('is that node’s own view', async () => {
    const run = await runCommand(Status, 'status', [...at, '--node', '2', '--json']);
    expect(documentOf(run)).toMatchObject({ kind: 'Node', source: { node: 2 }, data: { id: 2, name: 'n2' } });
    expect((await runCommand(Status, 'status', [...at, '--node', '2'])).stdout).toContain(`NODE     2  n2`);
    expect((await runCommand(Status, 'status', [...at, '--node', '2', '-q'])).stdout).toBe('2\n');
  });

  test('includes the terms and the snapshot of its log, and defaults to the leader', async () => {
    const terms = [{ term: 3, first: 8, last: 9 }];
    nodes[0].on('getLogInfo', () => GetLogInfoResponse.create({ nodeId: 1, snapshotIndex: 7, snapshotTerm: 2, terms }));
    const { stdout } = await runCommand(NodeShow, 'node:show', at);
    expect(stdout).toMatchSnapshot();
  });

  test('fails for an unknown node', async () => {
    const run = await runCommand(Status, 'status', [...at, '--node', '77']);
    expect(run.stdout).toBe('');
    expect(run.exitCode).not.toBe(0);
    expect(run.stderr).toMatch(/error: .*77/);
  });
});

describe('a check with an unknown result is not ok', () => {
  const statuses = (view: ReturnType<typeof steady>) =>
    Object.fromEntries(toHealthData(assessNodes(view)).checks.map(({ id, status }) => [id, status]));

  test('without a leader, lag and configuration are unknown', () => {
    expect(statuses(leaderless())).toMatchObject({ leader: 'fail', replication: 'unknown', configuration: 'unknown' });
  });

  test('with a leader, they are known', () => {
    expect(Object.values(statuses(steady()))).not.toContain('unknown');
  });

  test('lag is unknown for a node that the leader never heard from, but other nodes are still judged', () => {
    const view = oneDown();
    const peers = view.leader?.progress ?? [];
    const tell = (id: number, match: number | undefined) =>
      Object.assign(peers.find((peer) => peer.id === id) ?? {}, { match, needsSnapshot: false });
    tell(3, undefined);
    expect(statuses(view)).toMatchObject({ members: 'warn', replication: 'unknown' });
    tell(2, 900);
    expect(statuses(view)).toMatchObject({ members: 'warn', replication: 'warn' });
  });

  test('storage is unknown if no node reports it', async () => {
    for (const node of nodes) node.status.storage = undefined;
    const run = await runCommand(ClusterHealth, 'cluster:health', [...at, '--json']);
    const { checks } = documentOf(run).data as { checks: { id: string; status: string }[] };
    expect(checks).toContainEqual(expect.objectContaining({ id: 'storage', status: 'unknown' }));
  });
});

describe('a check', () => {
  const now = new Date('2026-09-15T10:22:31Z');
  const health = (view: ReturnType<typeof steady>) =>
    toHealthData(assessNodes(view, { now, requireTolerance: 1, maxLag: 100 }));
  const found = (view: ReturnType<typeof steady>, id: string) => health(view).checks.find((check) => check.id === id);

  test('has a start time, a value, a threshold and a warning code', () => {
    expect(found(oneDown(), 'members')).toMatchObject({
      status: 'warn',
      value: 3,
      threshold: 4,
      since: '2026-09-15T10:10:27.000Z',
      code: 'W_UNREACHABLE',
    });
    expect(found(oneDown(), 'quorum')).toMatchObject({ value: 0, threshold: 1, since: null, code: 'W_NO_MARGIN' });
    expect(found(oneDown(), 'replication')).toMatchObject({ value: 500, threshold: 100, code: 'W_NEEDS_SNAPSHOT' });
    expect(found(oneDown(), 'leader')).toMatchObject({ value: 1, since: '2026-09-15T10:22:01.000Z', code: null });
    expect(found(oneDown(), 'tolerance')).toMatchObject({
      status: 'fail',
      value: 0,
      threshold: 1,
      code: 'W_TOLERANCE',
    });
    expect(found(joint(), 'configuration')).toMatchObject({ value: 'joint', threshold: 'stable', code: 'W_JOINT' });
    expect(found(leaderless(), 'leader')).toMatchObject({ value: null, since: null, code: 'W_NO_LEADER' });
  });

  test('warns of lag and mixed versions, although status and wait call the cluster healthy', () => {
    const view = steady();
    Object.assign(view.leader ?? {}, { version: '1.0.0' });
    Object.assign(view.leader?.progress[1] ?? {}, { match: 500 });
    expect(health(view).checks.flatMap(({ code }) => code ?? [])).toEqual(['W_LAG', 'W_VERSIONS']);
    expect([health(view).verdict, assessNodes(view).health]).toEqual(['degraded', 'healthy']);
  });

  test('of the network is unknown if a member does not answer', () => {
    expect(found(oneDown(), 'network')).toMatchObject({ status: 'unknown', nodes: [3] });
  });

  test('wraps its message to fit the terminal', async () => {
    const text = await healthText(health(leaderless()), false, plainStyle, { headers: true, width: 80 });
    expect(text).toMatchSnapshot();
    expect(text).not.toMatch(/.{81}/);
  });

  test('that is ok has no code', () => {
    expect(health(steady()).checks.map(({ code }) => code)).toEqual(Array.from({ length: 9 }, () => null));
  });

  test('shows these details only with -o wide', async () => {
    const options = { headers: true, width: undefined };
    const [head, ...rows] = (await healthText(health(oneDown()), true, plainStyle, options)).split('\n');
    expect(head).toMatchSnapshot();
    expect(rows.find((row) => row.startsWith('members'))).toMatch(/ 2026-09-15 10:10:27Z +3 +4 +W_UNREACHABLE$/);
    expect(rows.find((row) => row.startsWith('storage'))).toMatch(/ - +1\.0 TiB +1\.0 GiB +-$/);
    expect(await healthText(health(oneDown()), false, plainStyle, options)).not.toContain('SINCE');
  });

  test('of the configuration is ok while a change only waits for its promotion', () => {
    const view = steady();
    const waits = ChangeRecord.fromPartial({ id: 'ab12', phase: ChangePhase.READY, text: '4 ready: waiting' });
    if (view.leader !== undefined) Object.assign(view.leader, { runningChange: 'ab12', change: waits });
    expect(found(view, 'configuration')).toMatchSnapshot({ status: 'ok' });
    expect(assessNodes(view, { now }).findings).toMatchObject([{ code: 'W_CHANGE' }]);
  });
});
