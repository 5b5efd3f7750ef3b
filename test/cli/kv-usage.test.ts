import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { storedOutput } from '../../src/cli/kv/usage-report.js';
import type { Client } from '../../src/client/index.js';
import { openClient } from '../../src/client/library/client.js';
import type { Keys } from '../../src/clusters/keys/keys.js';
import { measureCluster } from '../../src/clusters/keys/usage/measure.js';
import { Tally } from '../../src/clusters/keys/usage/tally.js';
import { ownKeys } from '../../src/clusters/raftctl/keys.js';
import type { Daemon } from '../../src/daemon/index.js';
import { KVClient, KVService } from '../../src/gen/etcdserverpb/etcd.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { unary } from '../server/control-server.js';
import { waitUntil } from '../wait-until.js';
import { allCommands } from './all-commands.js';
import { runCommand } from './run-command.js';

const commands = await allCommands();
const running = new InProcessCluster();
let node: Daemon;
let nodes: Client;

beforeAll(async () => {
  node = await running.startNode(1);
  await running.bootstrapOverGrpc([node]);
  nodes = openClient({ endpoints: [node.address], timeoutMs: 60_000 });
});
afterAll(async () => {
  nodes.close();
  await running.close();
});
afterEach(() => vi.unstubAllEnvs());

const run = (id: string, ...args: string[]) => runCommand(commands.get(id)!, id, args);
const online = (id: string, ...args: string[]) => run(id, ...args, '-e', node.address, '--timeout', '1m');
const compact = (revision: number) =>
  unary(running.clientOf(KVClient, node), KVService.compact, { revision: String(revision), physical: true });

/** Writes 30 keys in one revision. */
async function putAll(prefix: string): Promise<number> {
  const success = Array.from(
    { length: 30 },
    (_, at) => ({ op: 'put', key: `${prefix}${at + 10}`, value: 'x' }) as const,
  );
  return (await ownKeys(nodes).txn({ success })).revision;
}

test('a scan counts the old revisions that are stored, also if they are compacted while it runs', async () => {
  const revisions = [await putAll('s/'), await putAll('s/'), await putAll('s/'), await putAll('s/')];
  await compact(revisions[1]!);
  const options = { prefix: 's/', top: 1 };
  const whole = await measureCluster(ownKeys(nodes), options);
  expect(whole).toMatchObject({
    oldestRevision: revisions[1],
    total: { keys: 30, oldRevisions: 60, historyBytes: 300 },
  });

  let pages = 0;
  const range: Keys['range'] = async (query, limit) => {
    if (query.revision === undefined && ++pages === 2) await compact(revisions[2]!);
    return ownKeys(nodes).range(query, limit);
  };
  const disturbed = await measureCluster({ range }, options);
  expect(disturbed).toMatchObject({ oldestRevision: revisions[2], total: { keys: 30, oldRevisions: 8 * 2 + 22 } });
});

test('a file needs no cluster, lists in pages, and says if a deleted key is beyond its history', async () => {
  await putAll('f/');
  const { revision } = await ownKeys(nodes).txn({ success: [{ op: 'delete', key: 'f/10' }] });
  await compact(revision);
  const file = join(running.folder, 'keys.snap');
  await online('snapshot:save', file);
  const list = (...args: string[]) => run('kv:list', '--snapshot', file, '--prefix', 'f/', ...args);
  expect((await list('--after', 'f/36', '-q')).stdout).toBe('f/37\nf/38\nf/39\n');
  expect((await list('--limit', '2')).stderr).toContain('there are more keys: --after f/12');
  const gone = await run('kv:get', 'f/10', '--snapshot', file);
  expect(gone).toMatchObject({ exitCode: 1, stderr: expect.not.stringContaining('--rev') });
  expect((await list('--rev', String(revision - 1))).exitCode).toBe(9);
});

test('--watch ranks what is written in its period', async () => {
  const success = ['w/busy/key', 'x'].map((key) => ({ op: 'put', key, value: 'abc' }) as const);
  const { kind, data } = await waitUntil(async () => {
    let isWatching = true;
    const watch = online('kv:usage', '--watch', '1s', '--prefix', 'w/', '--json').finally(() => (isWatching = false));
    while (isWatching) await ownKeys(nodes).txn({ success });
    const document = JSON.parse((await watch).stdout);
    return document.data.total.writes > 0 && document;
  });
  const total = { writes: data.total.writes, bytes: data.total.writes * 13 };
  expect([kind, data]).toMatchObject([
    'KvWriteUsage',
    { total, prefixes: [{ prefix: 'w/busy/', ...total }], mostWritten: [{ key: 'w/busy/key', ...total }] },
  ]);
});

test('the report names the cause, fits 80 columns, and cuts no name in a pipe', async () => {
  const tally = new Tally({ prefix: '', top: 3 });
  const add = (key: string | Buffer, liveBytes: number, oldRevisions = 0, lease = '0') =>
    tally.add(Buffer.from(key), { keys: 1, liveBytes, oldRevisions, historyBytes: oldRevisions * liveBytes }, lease);
  for (let at = 0; at < 3000; at++) add(`/registry/pods/team-${at % 3}/web-${at}`, 4000);
  for (let at = 0; at < 2000; at++) add(`/registry/events/default/web-${at}`, 700, 0, String(-(at % 2) - 1));
  const long = '/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example.com';
  add(long, 2_000_000);
  add('/registry/configmaps/default/state', 2 ** 20, 29);
  add(Buffer.from('\xff\x1b[2J', 'latin1'), 10, 500);
  const database = { name: 'infra1', bytes: 50 * 2 ** 20, inUseBytes: 48 * 2 ** 20, quotaBytes: 2 ** 31 };
  const report = async (width?: number) => {
    const usage = { ...tally.usage(), kubernetes: null, revision: 5530, oldestRevision: 1 };
    const origin = { source: 'cluster', prefix: '', database, needsMaintenance: true } as const;
    const { text } = storedOutput(usage, origin, { headers: true, width, isUtf8: true });
    return typeof text === 'string' ? text : text();
  };
  expect(await report(80)).toMatchSnapshot();
  expect((await report(80)).split('\n').filter((line) => line.length > 80)).toEqual([]);
  expect(await report()).toContain(long);
});
