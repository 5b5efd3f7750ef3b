import { status } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import type { Caller } from '../../../src/server/callers/callers.js';
import { toEtcdStatus } from '../../../src/server/etcd/errors.js';
import { InProcessCluster } from '../../harness/in-process-cluster.js';
import { JsonClient } from './json-client.js';

let running: InProcessCluster;
beforeEach(() => {
  running = new InProcessCluster();
});
afterEach(() => running.close());

test('a client lists the members, compares their hashes, and moves the leader, which is audited', async () => {
  const info = vi.spyOn(running.logger, 'info');
  const config = { tickMs: 100 };
  const nodes = [await running.startNode(1, { config }), await running.startNode(2, { config })];
  await running.bootstrapOverGrpc(nodes);
  const leader = nodes.indexOf(await running.writeOnLeader(nodes, 'a')) + 1;
  const follower = 3 - leader;
  const ask = async (id: number, route: string, body = {}) =>
    (await new JsonClient(nodes[id - 1]?.address ?? '').call(`/v3/${route}`, body)).body;

  expect((await ask(follower, 'cluster/member/list', { linearizable: true })).members).toMatchObject(
    nodes.map(({ address }, at) => ({ ID: `${at + 1}`, name: `n${at + 1}`, clientURLs: [`http://${address}`] })),
  );
  const { hash } = await ask(leader, 'maintenance/hashkv');
  expect(await ask(follower, 'maintenance/hashkv')).toMatchObject({ hash, compact_revision: '-1' });
  expect(await ask(follower, 'maintenance/hash')).toMatchObject({ hash });

  const move = (id: number, targetID: number) => ask(id, 'maintenance/transfer-leadership', { targetID });
  expect(await move(follower, follower)).toMatchObject({ code: 9, message: 'etcdserver: not leader' });
  expect(await move(leader, 0)).toMatchObject({ code: 9, message: 'etcdserver: bad leader transferee' });
  await move(leader, follower);
  expect(await ask(leader, 'maintenance/status')).toMatchObject({ leader: `${follower}`, version: '3.6.0' });
  const record = { verb: 'leader transfer', target: `leader ${leader} -> ${follower}`, result: 'ok' };
  expect(info).toHaveBeenCalledWith('audit', expect.objectContaining(record));
});

test("a transfer that timed out has etcd's status, after which the Go client does not repeat it", () => {
  const error = new RaftctlError('E_TRANSFER_TIMEOUT', 'node 2 may still cause an election', { changed: 'unknown' });
  expect(toEtcdStatus(error, { role: 'admin' } as Caller)).toMatchObject({
    code: status.UNKNOWN,
    details: 'raftctl: node 2 may still cause an election',
  });
});

test('a node without disk space has an alarm that no client can clear', async () => {
  const daemon = await running.startNode(1, { bootstrap: true, config: { tickMs: 20, spaceReserveBytes: 2 ** 52 } });
  const client = new JsonClient(daemon.address);
  await expect.poll(async () => (await client.call('/health')).body.reason).toBe('ALARM NOSPACE');
  expect((await client.call('/v3/maintenance/alarm', {})).body.alarms).toEqual([{ memberID: '1', alarm: 'NOSPACE' }]);
  expect((await client.call('/v3/maintenance/alarm', { action: 'DEACTIVATE' })).status).toBe(400);
});
