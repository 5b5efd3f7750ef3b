import { afterEach, beforeEach, expect, test } from 'vitest';
import { change, lead, sets } from './changes/changes.js';
import { MemoryCluster } from './memory-cluster.js';

let cluster: MemoryCluster;
let certificate: { names: string[]; endsMs: number; covers: () => boolean; mismatch: () => undefined };

const leader = async () => (await cluster.leader()).node;

beforeEach(async () => {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  certificate = { names: [], endsMs: Number.MAX_SAFE_INTEGER, covers: () => true, mismatch: () => undefined };
  cluster.certificates.set(2, certificate);
  await cluster.crash(2);
  await cluster.start(2);
  await cluster.until(() => cluster.at(2).node.status().leader || undefined);
  await (await leader()).transferLeader(2, undefined);
});
afterEach(() => cluster.close());

test('a leader whose certificate expires hands over, and leads again only after the renewal', async () => {
  certificate.endsMs = 0;
  await cluster.until(() => !cluster.at(2).node.isLeader() || undefined);
  await expect((await leader()).transferLeader(2, undefined)).rejects.toMatchObject({
    message: 'node 2 does not want to lead: its certificate has expired, or does not name its address',
    hint: 'raftctl doctor',
  });
  certificate.endsMs = Number.MAX_SAFE_INTEGER;
  const next = await leader();
  await cluster.until(() => next.status().links.every((link) => !link.declinesLeadership) || undefined);
  expect(await next.transferLeader(2, undefined)).toMatchObject({ to: 2 });
});

test('a change is refused if its majority would need the voter with the expired certificate', async () => {
  cluster.certificates.set(1, { ...certificate });
  await cluster.crash(1);
  await cluster.start(1);
  certificate.endsMs = 0;
  await cluster.until(() => !cluster.at(2).node.isLeader() || undefined);
  await expect(change(await lead(cluster, 1), { voters: sets(1, 2) })).rejects.toMatchObject({
    code: 'E_REFUSED',
    facts: [expect.stringContaining('tls-identity  expired or misnamed certificate on n2')],
  });
});

test('a leader whose certificate does not name its address hands over', async () => {
  certificate.covers = () => false;
  await cluster.until(() => !cluster.at(2).node.isLeader() || undefined);
  await expect((await leader()).transferLeader(2, undefined)).rejects.toMatchObject({ code: 'E_TARGET_DECLINES' });
});

test('peers get the names of a renewed certificate', () => {
  certificate.names = ['DNS:moved.example'];
  expect(cluster.network.ends.get(2)?.identity?.abilities?.certificateNames).toEqual(['DNS:moved.example']);
});
