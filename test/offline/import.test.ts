/** Restores from snapshots of etcd. test/clusters/etcd/moving.products.test.ts has the real one. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, test } from 'vitest';
import Apply from '../../commands/snapshot/restore/apply.js';
import Plan from '../../commands/snapshot/restore/plan.js';
import { KV_KEY_BYTES_MAX, KV_REQUEST_BYTES_DEFAULT } from '../../src/base/kv-limits.js';
import { offlineHash } from '../../src/offline/index.js';
import { withStore } from '../../src/storage/offline/index.js';
import { runCommand } from '../cli/run-command.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { freePorts } from '../harness/ports.js';
import { base64, JsonClient } from '../server/etcd/json-client.js';
import { etcdSnapshot, memberDatabase } from '../snapshots/etcd/database.js';
import { comparable, type ListedStore, readStore, writeEtcdFile, written } from '../snapshots/etcd-writer/stores.js';

let running: InProcessCluster;
let addresses: string[];
beforeEach(async () => {
  running = new InProcessCluster();
  addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
});
afterEach(() => running.close());

const pathOf = (name: string) => join(running.folder, name);
const given = (store: Partial<ListedStore>) =>
  writeEtcdFile(pathOf('etcd.db'), { revision: 100, leases: [], changes: [], ...store });
const run = (...args: string[]) => runCommand(Plan, 'snapshot:restore:plan', [pathOf('etcd.db'), ...args]);
const plan = (...args: string[]) =>
  run('--name=prod', `--peer=1=${addresses[0]}`, `--out=${pathOf('plan.json')}`, '--confirm=prod', ...args);
const apply = (id: number, file = 'etcd.db') =>
  runCommand(Apply, 'snapshot:restore:apply', [
    ...[pathOf('plan.json'), `--snapshot=${pathOf(file)}`, '--confirm=prod'],
    ...[`--data-dir=${running.dataDir(id)}`, `--id=${id}`],
  ]);

/** Applies the plan to a node, and returns a snapshot of the result. */
async function restored(id = 1, file?: string): Promise<string> {
  expect(await apply(id, file)).toMatchObject({ exitCode: 0 });
  const { index, term } = await withStore(running.dataDir(id), { nodeId: id, stateMachine: 'kv' }, (store) =>
    store.snapshots.create(),
  );
  return join(running.dataDir(id), `snapshots/${index}-${term}.snap`);
}

async function started() {
  const client = new JsonClient((await running.startNode(1, { listen: addresses[0]! })).address);
  return async (route: string, body: object) => (await client.call(`/v3/${route}`, body)).body;
}

test.each([
  ['snapshot', etcdSnapshot],
  ['database', memberDatabase()],
])('every node gets the same state, with the current keys and the leases of a real %s', async (_, bytes) => {
  writeFileSync(pathOf('etcd.db'), bytes);
  writeFileSync(pathOf('etcd.db.gz'), gzipSync(bytes));
  const stdout = expect.stringContaining('users, roles and passwords do not travel');
  expect(await plan(`--peer=2=${addresses[1]}`)).toMatchObject({ exitCode: 0, stdout });
  const first = await restored(1);
  await restored(2, 'etcd.db.gz');
  expect((await offlineHash(running.dataDir(2))).state).toEqual((await offlineHash(running.dataDir(1))).state);
  const [before, after] = [await readStore(pathOf('etcd.db')), await readStore(first)];
  expect(after.changes).toEqual(before.changes.filter(({ isCurrent }) => isCurrent));
  expect(after).toMatchObject({ leases: before.leases, compactedRevision: after.revision });
  expect(after.revision).toBeGreaterThan(before.revision);
});

test('a node continues the versions and the leases, whatever their ids and times are', async () => {
  const leases = [
    { id: '7', ttlSeconds: -3 },
    { id: '9223372036854775807', ttlSeconds: 2 ** 62 },
    { id: '-9223372036854775808', ttlSeconds: 600 },
  ];
  const changes = [
    written('count', 50, { createRevision: 3, version: 31 }),
    ...leases.map(({ id }) => written(`leased/${id}`, 60, { lease: id })),
    written('leased/other', 61, { lease: leases[2]!.id }),
    written('orphan', 70, { lease: '8' }),
  ];
  await given({ revision: 2 ** 51, leases, changes });
  expect((await plan()).stdout).toMatch(/no lease +1 key, .*\n +orphan: lease 8\n/);
  await restored();
  const ask = await started();
  const get = async (key: string, revision = 0) => (await ask('kv/range', { key: base64(key), revision })).kvs?.[0];

  const { header } = await ask('kv/put', { key: base64('count') });
  expect(Number(header.revision)).toBeGreaterThan(2 ** 51);
  expect(await get('count')).toMatchObject({ create_revision: '3', version: '32' });
  expect(await get('count', header.revision - 1)).toMatchObject({ mod_revision: '50', version: '31' });
  expect((await ask('kv/range', { key: base64('count'), revision: 50 })).message).toContain('compacted');

  await expect.poll(() => get('leased/7')).toBeUndefined();
  expect(await ask('lease/timetolive', { ID: leases[1]!.id })).toMatchObject({ grantedTTL: '9000000000' });
  await ask('lease/revoke', { ID: leases[2]!.id });
  await ask('lease/grant', { ID: 8, TTL: 600 });
  await ask('lease/revoke', { ID: 8 });
  const { kvs } = await ask('kv/range', { key: base64('leased/'), range_end: base64('p') });
  expect(kvs.map(({ key }: { key: string }) => atob(key))).toEqual([`leased/${leases[1]!.id}`, 'orphan']);
});

test('keys that do not fit refuse the plan by name, or are left out', async () => {
  const sized = (key: string, bytes: number) => written(key, 3, { value: Buffer.alloc(bytes - key.length) });
  const fitting = [written('k'.repeat(KV_KEY_BYTES_MAX), 2), sized('largest', KV_REQUEST_BYTES_DEFAULT)];
  const long = Array.from({ length: 21 }, (_, at) => written(Buffer.alloc(KV_KEY_BYTES_MAX + 1, 0xe0 + at), 4));
  await given({ changes: [...fitting, sized('larger\u001b', KV_REQUEST_BYTES_DEFAULT + 1), ...long] });
  const { exitCode, stderr } = await plan();
  expect(exitCode).toBe(9);
  for (const text of ['22 keys', 'larger\\u{1b}: key and value have 1572865', '0xe0e0', 'and 2 more']) {
    expect(stderr).toContain(text);
  }
  expect((await plan('--accept-risk=oversized-keys')).stdout).toMatch(/left out +22 keys/);
  expect((await readStore(await restored())).changes).toEqual(fitting.map(comparable));
});

test('a plan needs a new cluster, a revision that leaves room, and its own file', async () => {
  await given({ revision: 2 ** 51 + 1 });
  expect(await plan()).toMatchObject({ exitCode: 9, stderr: expect.stringContaining('revision') });
  await given({});
  for (const args of [[], ['--name=prod'], [`--peer=1=${addresses[0]}`], ['--same-cluster']]) {
    const stderr = expect.stringContaining('makes a new cluster');
    expect(await run('--dry-run', ...args)).toMatchObject({ exitCode: 2, stderr });
  }
  await plan();
  await given({ revision: 101 });
  expect(await apply(1)).toMatchObject({
    exitCode: 9,
    stderr: expect.stringContaining('not the snapshot of this plan'),
  });
});
