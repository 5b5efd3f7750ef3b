import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { status } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Daemon } from '../../../src/daemon/index.js';
import { MaintenanceClient, type SnapshotResponse } from '../../../src/gen/etcdserverpb/etcd.js';
import { openSnapshot } from '../../../src/input/snapshot-input.js';
import { ETCD_SNAPSHOTS_MAX } from '../../../src/server/etcd/snapshot-stream.js';
import { verifySnapshot } from '../../../src/snapshots/readers.js';
import { InProcessCluster } from '../../harness/in-process-cluster.js';
import { base64, JsonClient } from './json-client.js';

let running: InProcessCluster;
beforeEach(() => {
  running = new InProcessCluster();
});
afterEach(() => running.close());

const begin = (daemon: Daemon) => running.clientOf(MaintenanceClient, daemon).snapshot({});
const ask = (daemon: Daemon, route: string, body: object) => new JsonClient(daemon.address).call(`/v3/${route}`, body);

async function verified(stream: AsyncIterable<SnapshotResponse>) {
  const responses = await Array.fromAsync(stream);
  const path = join(running.folder, 'etcd.db');
  writeFileSync(path, Buffer.concat(responses.map(({ blob }) => blob)));
  return { responses, ...(await verifySnapshot(await openSnapshot(path))) };
}

/** Starts a node whose snapshot is too large for the buffers of a connection. */
async function largeNode(): Promise<Daemon> {
  const daemon = await running.startNode(1, { bootstrap: true });
  const value = base64('x'.repeat(1_000_000));
  for (let at = 0; at < 16; at++) await ask(daemon, 'kv/put', { key: base64(`large/${at}`), value });
  return daemon;
}

test('the snapshot of a follower has the last write, is audited, and needs a quorum', async () => {
  const info = vi.spyOn(running.logger, 'info');
  const config = { tickMs: 50 };
  const nodes = [await running.startNode(1, { config }), await running.startNode(2, { config })];
  await running.bootstrapOverGrpc(nodes);
  const leader = await running.writeOnLeader(nodes, 'a');
  const follower = nodes.find((node) => node !== leader)!;
  await ask(leader, 'lease/grant', { TTL: 600, ID: '-5' });
  await ask(leader, 'kv/deleterange', { key: base64('a') });
  const { revision } = (await ask(leader, 'kv/put', { key: base64('b'), lease: '-5' })).body.header;

  const { details, responses, bytes } = await verified(begin(follower));
  expect(details).toMatchObject({ revision: Number(revision), compactRevision: Number(revision), keys: 1, leases: 1 });
  expect(responses[0]).toMatchObject({
    header: { revision: Number(revision) },
    remainingBytes: bytes - 32 - responses[0]!.blob.length,
  });
  const record = { verb: 'snapshot save', target: `node ${nodes.indexOf(follower) + 1}`, result: 'ok' };
  expect(info).toHaveBeenCalledWith('audit', expect.objectContaining(record));

  await leader.stop();
  await expect(verified(begin(follower))).rejects.toMatchObject({ code: status.UNAVAILABLE });
});

test('writes and a compaction go on during a snapshot, and do not change it', async () => {
  const daemon = await largeNode();
  const stream = begin(daemon);
  await once(stream, 'readable');
  const all = { key: base64('\0'), range_end: base64('\0') };
  const { revision } = (await ask(daemon, 'kv/deleterange', all)).body.header;
  expect((await ask(daemon, 'kv/compaction', { revision })).status).toBe(200);
  expect((await verified(stream)).details).toMatchObject({ revision: revision - 1, keys: 16 });
});

test('a node sends a few snapshots at a time, and a caller that leaves makes room', async () => {
  const daemon = await largeNode();
  const streams = Array.from({ length: ETCD_SNAPSHOTS_MAX }, () => begin(daemon));
  await Promise.all(streams.map((stream) => once(stream, 'readable')));
  await expect(verified(begin(daemon))).rejects.toThrow('too many requests');
  for (const stream of streams) stream.on('error', () => {}).cancel();
  await expect.poll(() => verified(begin(daemon)).catch(String)).toMatchObject({ details: { keys: 16 } });
});
