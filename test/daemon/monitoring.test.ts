import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { Registry } from '@prometheus-io/client';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { parse } from 'yaml';
import type { ErrorCode } from '../../src/base/error-codes.js';
import { createClient } from '../../src/client/index.js';
import type { Daemon } from '../../src/daemon/index.js';
import { CallMetrics } from '../../src/daemon/monitoring/call-metrics.js';
import { KvServiceService } from '../../src/gen/raftctl/v1/kv.js';
import { afterThisTest } from '../clean-up.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { dashboardQueries, rules } from '../monitoring/prometheus.js';

let running: InProcessCluster;
beforeEach(() => {
  running = new InProcessCluster();
});
afterEach(() => running.close());

const start = (id: number, config = {}) =>
  running.startNode(id, { metrics: '127.0.0.1:0', config: { tickMs: 20, ...config } });

async function get({ metricsAddress }: Daemon, path: string): Promise<[number, string]> {
  const response = await fetch(`http://${metricsAddress}${path}`);
  return [response.status, await response.text()];
}

/** The samples of a node, by their names without the prefix. */
async function scrape(node: Daemon): Promise<Record<string, number>> {
  const [, text] = await get(node, '/metrics?x=1');
  return Object.fromEntries(
    [...text.matchAll(/^raftctl_(\S+) (\S+)$/gm)].map(([, name, value]) => [name, Number(value)]),
  );
}

function clientOf({ address }: Daemon) {
  const client = createClient({ endpoints: [address] });
  afterThisTest(() => client.close());
  return client;
}

async function soleLeader(config = {}): Promise<Daemon> {
  const node = await start(1, config);
  await running.bootstrapOverGrpc([node]);
  await running.untilStatus(node, ({ leader }) => leader === 1);
  return node;
}

test('a node is live without a cluster or a leader, but not ready', async () => {
  const [node, peer] = await Promise.all([start(1), start(2)]);
  expect(await get(node, '/livez')).toEqual([200, 'ok\n']);
  expect(await get(node, '/readyz')).toEqual([503, 'not ready: it belongs to no cluster yet\n']);
  await running.bootstrapOverGrpc([node, peer]);
  await expect.poll(() => get(node, '/readyz?verbose')).toEqual([200, 'ok\n']);
  await peer.stop();
  await expect.poll(() => get(node, '/readyz')).toEqual([503, 'not ready: it knows no leader\n']);
  expect((await fetch(`http://${node.metricsAddress}/livez`, { method: 'HEAD' })).status).toBe(200);
});

test('a caller that pipelines requests is cut off, because each page takes time from Raft', async () => {
  const node = await start(1);
  const socket = connect(Number(node.metricsAddress?.split(':')[1]), '127.0.0.1');
  let answers = '';
  socket.on('data', (chunk) => (answers += chunk)).on('error', () => {});
  const request = 'GET /metrics HTTP/1.1\r\nHost: n1\r\n';
  socket.write(`${`${request}\r\n`.repeat(20)}${request}Connection: close\r\n\r\n`);
  await new Promise((resolve) => socket.once('close', resolve));
  expect(answers.split('HTTP/1.1 200').length - 1).toBeLessThanOrEqual(1);
  expect(await get(node, '/livez')).toEqual([200, 'ok\n']);
});

test('a node counts single and streamed writes, and a closed watch is not a failure', async () => {
  const node = await soleLeader({ proposalBytesMax: 1024 });
  await running.put(node, 'a');
  const items = [1, 1, 2000].map((bytes) => new Uint8Array(bytes));
  for await (const _ of clientOf(node).proposeStream(items, { raw: true }));
  await expect
    .poll(() => scrape(node))
    .toMatchObject({
      is_leader: 1,
      voters: 1,
      leader_changes_total: 0,
      proposal_seconds_count: 3,
      proposals_pending: 0,
      'proposals_failed_total{code="E_TOO_LARGE"}': 1,
      'calls_total{method="KvService/Put",code="OK"}': 1,
      'call_seconds_count{method="KvService/Put"}': 1,
      'calls_total{method="ClusterService/WatchStatus",code="CANCELLED"}': 1,
    });
  const { db_used_bytes: used = 0, db_bytes: all = 0 } = await scrape(node);
  expect([used > 0, used < all]).toEqual([true, true]);
});

test('a refused write counts once as a call, and once as a proposal', async () => {
  const node = await start(1);
  await expect(running.put(node, 'a')).rejects.toThrow();
  expect(await scrape(node)).toMatchObject({
    'calls_total{method="KvService/Put",code="E_NOT_BOOTSTRAPPED"}': 1,
    'refused_total{code="E_NOT_BOOTSTRAPPED"}': 1,
    'proposals_failed_total{code="E_NOT_BOOTSTRAPPED"}': 1,
    proposals_pending: 0,
  });
});

test('an election is one leader change, although the node knows no leader meanwhile', async () => {
  const [node, peer] = await Promise.all([start(1), start(2)]);
  await running.bootstrapOverGrpc([node, peer]);
  const before = await running.untilStatus(node, ({ leader }) => leader !== 0);
  await clientOf(node).transferLeader(3 - before.leader);
  await running.untilStatus(
    node,
    ({ leader, hardState }) => leader !== 0 && hardState?.term !== before.hardState?.term,
  );
  // The first leader has term 2. A stall of the machine can cause further elections.
  const { term = 0, leader_changes_total: changes } = await scrape(node);
  expect(changes).toBeGreaterThan(0);
  expect(changes).toBeLessThanOrEqual(term - 2);
});

test('a code that a state machine invents does not become a label', async () => {
  const registry = new Registry();
  new CallMetrics(registry).observerOf(KvServiceService.get)('E_KEY_17' as ErrorCode, 1);
  expect(await registry.metrics()).toContain('{method="KvService/Get",code="E_INTERNAL"} 1');
  expect(await registry.metrics()).not.toContain('E_KEY_17');
});

test('the page lists exactly the metrics and alerts, and rules and dashboard use no other metrics', async () => {
  const page = readFileSync(new URL('../../docs/monitoring.md', import.meta.url), 'utf8');
  const rows = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(({ groups }) => ({ ...groups }));
  const [, text] = await get(await start(1), '/metrics');
  const served = rows(text, /^# HELP (?<name>raftctl_\w+) (?<help>.*)\n# TYPE \w+ (?<type>\w+)$/gm);
  expect(rows(page, /^\| `(?<name>raftctl_\w+)\S* \| (?<type>\w+) \| (?<help>.*) \|$/gm)).toEqual(served);

  const alerts: { alert: string; for?: string; labels: object }[] = parse(rules).groups[0].rules;
  expect(rows(page, /^\| `(?<alert>Raftctl\w+)` \| (?<severity>\w+) \| (?<after>\w+)/gm)).toEqual(
    alerts.map(({ alert, for: after = '0m', labels }) => ({ alert, after, ...labels })),
  );
  const used = [rules, ...dashboardQueries].join().match(/raftctl_\w+/g) ?? [];
  expect(used.filter((name) => !text.includes(`TYPE ${name.replace(/_(bucket|count)$/, '')} `))).toEqual([]);
});
