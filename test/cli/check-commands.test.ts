import { readdirSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import CheckDisk from '../../commands/check/disk.js';
import CheckNet from '../../commands/check/net.js';
import { checkText } from '../../src/cli/measure/checks.js';
import { checkDiskError, type DiskFacts, toCheckDiskData } from '../../src/cli/measure/disk-check.js';
import { checkNetError, netLinksText, toCheckNetData } from '../../src/cli/measure/net-check.js';
import type { ClusterView } from '../../src/client/index.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import { toHealthData } from '../../src/diagnosis/health.js';
import { plainStyle } from '../../src/output/style.js';
import { type FakeNode, startTrio } from '../client/fake-node.js';
import { temporaryFolder } from '../offline/offline-fixture.js';
import { documentOf, runCommand } from './run-command.js';
import { oneDown, steady } from './views.js';

afterEach(() => vi.unstubAllEnvs());

describe('check disk', () => {
  const good: DiskFacts = {
    ...{ dir: '/data', electionTimeoutMs: 1000, writeBytes: 4096, freeBytes: 2 ** 40 },
    fileSystem: { kind: 'disk', name: 'disk' },
    flushes: { count: 900, mean: 1, p50: 1, p90: 2, p99: 5, p999: 9, max: 20 },
  };
  const failed = (facts: Partial<DiskFacts>) =>
    toCheckDiskData({ ...good, ...facts }).results.filter(({ pass }) => !pass);

  test('writes to the disk as a node does, and leaves nothing behind', async () => {
    const dir = temporaryFolder();
    const run = await runCommand(CheckDisk, 'check disk', ['--dir', dir, '--duration', '100ms', '--json']);
    const { kind, data } = documentOf(run);
    expect({ kind, data }).toMatchObject({ kind: 'CheckDisk', data: { dir, writeBytes: 4096 } });
    expect((data as { writes: number }).writes).toBeGreaterThan(0);
    expect(readdirSync(dir)).toEqual([]);
  });

  test('says what is wrong with a disk, and what to do', () => {
    expect(failed({})).toEqual([]);
    expect(checkDiskError(toCheckDiskData(good))).toBeUndefined();
    expect(failed({ freeBytes: 1000 })).toMatchObject([
      { name: 'free', advice: expect.stringContaining('free some space') },
    ]);
    expect(failed({ fileSystem: { kind: 'memory', name: 'tmpfs' } })).toMatchObject([{ value: 'tmpfs' }]);
    expect(failed({ fileSystem: { kind: 'network', name: 'NFS' }, flushes: undefined })).toMatchObject([
      { value: 'NFS', advice: expect.stringContaining('a local disk') },
    ]);
  });

  test('compares flush times with the election timeout', () => {
    const flushes = { count: 100, mean: 9, p50: 8, p90: 9, p99: 40, p999: 50, max: 60 };
    expect(failed({ flushes })).toEqual([]);
    expect(failed({ flushes, electionTimeoutMs: 200 }).map(({ name }) => name)).toEqual(['fsync-p99']);
    const error = checkDiskError(toCheckDiskData({ ...good, flushes, electionTimeoutMs: 200 }));
    expect(error).toMatchObject({ exitCode: 5, facts: ['fsync-p99: 40ms, must be <= 20ms'] });
  });

  test('has the same fields in each row, however slow the disk is', () => {
    const rows = [5, 40, 4000].flatMap((p99) => {
      const flushes = { count: 100, mean: 1, p50: 1, p90: 2, p99, p999: p99, max: p99 };
      return toCheckDiskData({ ...good, flushes }).results;
    });
    expect(rows.flatMap(({ warning }) => warning ?? [])).toEqual(['etcd needs less than 10ms']);
    expect(new Set(rows.map((row) => Object.keys(row).join()))).toEqual(
      new Set(['name,value,unit,limit,bound,pass,warning,advice']),
    );
  });

  test.each([
    [['--dir', '/nowhere'], 'there is no folder /nowhere'],
    [['--duration', '0'], '--duration: 0 is too little'],
    [['--size', '1GiB'], '--size: 1GiB is too much'],
    [['--size', '4096'], '"4096" is not a size'],
  ])('refuses %j', async (argv, message) => {
    const run = await runCommand(CheckDisk, 'check disk', argv);
    expect([run.exitCode, run.stdout]).toEqual([2, '']);
    expect(run.stderr).toContain(message);
  });
});

/** Adds the links between all nodes. The fixtures have only the leader's. */
function linked(view: ClusterView, rttMs = 0.4): ClusterView {
  const ids = view.nodes.map(({ id }) => id);
  const isUp = (id: number) => view.nodes.some((node) => node.id === id && node.status !== undefined);
  for (const { id, status } of view.nodes) {
    if (status === undefined) continue;
    status.electionTimeoutMs = 1000;
    status.tickMs = 100;
    status.links = ids
      .filter((other) => other !== id)
      .map((other) => ({
        ...{ id: other, address: '', connected: isUp(other), rttMs, baseRttMs: rttMs },
        error: isUp(other) ? '' : 'connection refused',
      }));
  }
  return view;
}

describe('check net', () => {
  test('passes if all nodes reach each other', () => {
    const data = toCheckNetData([linked(steady()), linked(steady())]);
    // Four from here, six between four nodes.
    expect(data.links).toHaveLength(10);
    expect(data.links.every(({ connected, lost }) => connected && lost === 0)).toBe(true);
    expect(checkNetError(data)).toBeUndefined();
  });

  test('reports a node that is down once', () => {
    const error = checkNetError(toCheckNetData([linked(oneDown())]));
    expect(error).toMatchObject({ exitCode: 5, message: 'no answer from n3' });
    expect(error?.facts.filter((fact) => fact.includes('n3'))).toMatchSnapshot();
  });

  test('fails a link that only one end reports as connected', async () => {
    const view = linked(steady());
    const link = view.nodes[1]?.status?.links.find(({ id }) => id === 3);
    Object.assign(link ?? {}, { connected: false, error: 'no answer' });
    const error = checkNetError(toCheckNetData([view]));
    expect(error?.facts).toContain('n2 - n3: no answer');
    expect(error?.hint).toContain('raftctl member list');
    const matrix = await netLinksText(toCheckNetData([view]), { headers: true, width: 80 });
    expect(matrix).toMatch(/^FROM\/TO +n1 +n2 +n3 +n4$/m);
    expect(matrix).toMatch(/^n2 +\S+s +- +DOWN +\S+s\nn3 +\S+s +\S+s +- +\S+s$/m);
  });

  test.each([
    ['is cut', 3, { connected: false }],
    ['is open but silent', 3, { lastSeenMs: 2500 }],
    ['takes no new connection', 3, { dialError: 'no answer' }],
    ['to a learner is cut', 4, { connected: false }],
    ['to a learner takes no new connection', 4, { dialError: 'no answer' }],
  ])('agrees with the findings and with cluster health if a link %s', (_, to, fault) => {
    const view = linked(steady());
    Object.assign(view.nodes[1]?.status?.links.find(({ id }) => id === to) ?? {}, fault);
    const assessment = assessNodes(view);
    expect(checkNetError(toCheckNetData([view]))?.facts).toContain('links-up: 5, must be >= 6');
    expect(assessment.causes[0]?.code).toBe('W_LINK');
    const { checks } = toHealthData(assessment);
    expect(checks).toContainEqual(expect.objectContaining({ id: 'network', status: 'warn', code: 'W_LINK' }));
  });

  test.each([
    [250, 'warn'],
    [600, 'FAIL'],
  ])('labels the sentence about a round trip of %i ms as its row does: %s', async (rttMs, label) => {
    const { results } = toCheckNetData([linked(steady(), rttMs)]);
    const text = await checkText(results, '', plainStyle, { headers: true, width: 80 });
    expect(text).toMatch(new RegExp(`^rtt-between-nodes .* ${label}$[^]*^${label}: the election timeout`, 'm'));
  });

  test('counts a connection that was lost and came back', () => {
    const broken = linked(steady());
    for (const link of broken.nodes[1]?.status?.links ?? []) link.connected = false;
    const data = toCheckNetData([broken, linked(steady())]);
    expect(data.results.filter(({ pass }) => !pass)).toMatchObject([{ name: 'links-lost', value: 3 }]);
  });

  test('fails a single node that went away and came back', () => {
    const alone = (view: ClusterView) => ({ ...view, nodes: view.nodes.filter(({ id }) => id === 3) });
    const { results } = toCheckNetData([alone(oneDown()), alone(steady())]);
    expect(results.filter(({ pass }) => !pass)).toMatchObject([{ name: 'links-lost', value: 1 }]);
  });

  test('warns of long round trips as status and doctor do, with the tick to set and its price', () => {
    const view = linked(steady(), 250);
    const data = toCheckNetData([view]);
    const advice =
      'restart the nodes one at a time with --tick 300ms; a silent leader is then replaced after 3.0s to 6.0s instead of 1.0s to 2.0s';
    const { findings, health } = assessNodes(view);
    expect([checkNetError(data), health]).toEqual([undefined, 'healthy']);
    expect(findings).toMatchObject([{ severity: 'warning', next: [advice] }]);
    expect(data.results.at(-1)).toMatchObject({ warning: findings[0]?.what, advice });
  });

  test('warns of an unfinished change of the tick as status and doctor do', () => {
    const view = linked(steady());
    Object.assign(view.nodes[0]!.status!, { tickMs: 300, electionTimeoutMs: 3000 });
    Object.assign(view.nodes[1]!.status!, { tickMs: 100, electionTimeoutMs: 1000 });
    const { what, next } = assessNodes(view).findings[0]!;
    const row = { name: 'election-timeouts', pass: true, warning: what, advice: next?.[0] };
    expect(what).toContain('different election timeouts');
    expect(toCheckNetData([view]).results.at(-1)).toMatchObject(row);
  });

  test('fails if an election does not fit into its timeout, but not for a distant learner', () => {
    expect(checkNetError(toCheckNetData([linked(steady(), 600)]))?.hint).toContain(
      '500ms, then again with --tick 700ms',
    );
    const assessment = assessNodes(linked(steady(), 600));
    expect([toHealthData(assessment).verdict, assessment.health]).toEqual(['degraded', 'healthy']);
    const view = linked(steady());
    view.leader!.links.find(({ id }) => id === 4)!.baseRttMs = 600;
    expect(checkNetError(toCheckNetData([view]))).toBeUndefined();
  });
});

describe('with nodes that answer', () => {
  let nodes: [FakeNode, FakeNode, FakeNode];
  let at: string[];
  beforeEach(async () => {
    nodes = await startTrio();
    at = ['-e', nodes[0].address];
    for (const node of nodes) node.on('getStatus', () => ({ status: { ...node.status, wallClockMs: Date.now() } }));
  });
  afterEach(() => {
    for (const node of nodes) node.stop();
  });

  test('check net reports its result in words and in the exit code', async () => {
    const net = await runCommand(CheckNet, 'check net', [...at, '--duration', '0']);
    expect([net.exitCode, net.stderr]).toEqual([5, expect.not.stringContaining('error')]);
    expect(net.stdout).toContain('! n1 - n2: not connected\n');
    expect(net.stdout).toMatch(/^nodes-reached +3 +>= 3 +ok$/m);
    expect(net.stdout).toMatch(/^links-up +0 +>= 3 +FAIL$/m);
    expect(net.stdout).toMatch(/\nFAIL: the network is not good enough for the cluster\n {2}do: let each node/);
  });
});
