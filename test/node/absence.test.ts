import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { authService } from '../../src/server/raftctl/node-service.js';
import { put } from './calls.js';
import { change, lead, sets } from './changes/changes.js';
import { MemoryCluster } from './memory-cluster.js';
import { MemoryTransport } from './memory-network.js';

let cluster: MemoryCluster;
beforeEach(async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  await lead(cluster, 1);
});
afterEach(() => cluster.close());

test('a follower that gets heartbeats but no entries is stalled, until the network is repaired', async () => {
  const { node } = cluster.at(3);
  cluster.network.lose(MessageType.APPEND, 3);
  await put(cluster.at(1), 'key');
  expect(node.absence()).toBeUndefined();
  expect(await cluster.until(() => node.absence())).toBe('stalled');
  const events = node.watchEvents({ types: [] })[Symbol.asyncIterator]();
  await expect(events.next()).rejects.toMatchObject({ code: 'E_NO_LEADER' });
  cluster.network.heal();
  await cluster.until(() => node.absence() === undefined || undefined);
});

test('a node stops waiting for an entry as soon as it is removed', async () => {
  const { node } = cluster.at(3);
  const waited = node.untilApplied(1000).catch(({ code }) => code);
  await change(cluster.at(1), { voters: sets(1, 2) });
  expect(await cluster.until(() => node.absence())).toBe('removed');
  const removedAtMs = cluster.clock.nowMs;
  expect(await waited).toBe('E_CONN_TIMEOUT');
  expect(cluster.clock.nowMs).toBe(removedAtMs);
});

test('a node that missed its removal names no members once a peer has told it', async () => {
  const { node } = cluster.at(3);
  const { run } = authService(node, undefined).getMemberIds as unknown as { run(): { members: number[] } };
  for (const id of [1, 2]) cluster.network.silence(id, 3);
  await change(cluster.at(1), { voters: sets(1, 2) });
  await cluster.until(() => node.status().leader === 0 || undefined);
  expect(run().members).toEqual([1, 2, 3]);
  const removedAsOf = cluster.at(1).node.listMembers().configIndex;
  const { links } = MemoryTransport.prototype;
  using _ = vi.spyOn(MemoryTransport.prototype, 'links').mockImplementation(function (this: MemoryTransport) {
    return links.call(this).map((link) => ({ ...link, removedAsOf }));
  });
  expect(run().members).toEqual([]);
});
