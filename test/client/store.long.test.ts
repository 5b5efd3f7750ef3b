import { once } from 'node:events';
import { Etcd3, EtcdLockFailedError } from 'etcd3';
import { describe, expect, test } from 'vitest';
import { createClient } from '../../src/client/library/index.js';
import { afterThisTest } from '../clean-up.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

/** Real nodes with both clients. That of etcd uses the last node. */
async function start(ids = [1]) {
  const running = new InProcessCluster();
  const nodes = await Promise.all(ids.map((id) => running.startNode(id, ids.length > 1 ? { config: {} } : {})));
  const endpoints = nodes.map(({ address }) => address);
  const client = createClient({ endpoints, timeoutMs: 60_000 });
  const etcd = new Etcd3({ hosts: endpoints.slice(-1) });
  afterThisTest(() => {
    client.close();
    etcd.close();
    return running.close();
  });
  await running.bootstrapOverGrpc(nodes);
  if ((await client.leader()).id !== 1) await client.transferLeader(1);
  return { client, kv: client.kv, leases: client.leases, etcd, first: nodes[0]! };
}

async function reasonOf(signal: AbortSignal): Promise<unknown> {
  if (!signal.aborted) await once(signal, 'abort');
  return signal.reason;
}

describe('raftctl/client', () => {
  test('a transaction whose response is too large says whether it has changed a key', async () => {
    const { kv } = await start();
    await kv.put('large', 'x'.repeat(1_000_000));
    await kv.put('old', '');
    const reads = Array.from({ length: 16 }, () => ({ op: 'get', key: 'large' }) as const);
    const remove = () => kv.txn({ success: [{ op: 'delete', key: 'old' }, ...reads] });
    await expect(remove()).rejects.toMatchObject({ code: 'E_TOO_LARGE', changed: 'yes' });
    await expect(remove()).rejects.toMatchObject({ code: 'E_TOO_LARGE', changed: 'no' });
  });

  test("values near etcd's limit pass through the relay, both clients, watches and a snapshot", async () => {
    const { client, kv, etcd } = await start([1, 2, 3]);
    const [a, b] = ['a', 'b'].map((letter) => letter.repeat(1.5 * 2 ** 20 - 32)) as [string, string];
    await etcd.put('a').value(a);
    await kv.put('b', a);
    const [{ previous }] = await Promise.all([kv.put('b', b, { withPrevious: true }), kv.put('c', b)]);
    const range = await etcd.getAll().inRange({ start: 'b', end: 'd' }).strings();
    const seen = [previous?.value, (await kv.get('a'))?.value, (await kv.list()).pairs[0]?.value];
    seen.push(...Object.values(range));
    for await (const { value } of kv.watch({ key: 'b' }, { fromRevision: 2 })) if (seen.push(value) === 7) break;
    expect(seen.map((value) => [a, b].indexOf(value ?? ''))).toEqual([0, 0, 0, 1, 1, 0, 1]);
    const snapshot = Buffer.concat(await Array.fromAsync(client.saveSnapshot()));
    expect([snapshot.includes(a), snapshot.includes(b)]).toEqual([true, true]);
    await expect(kv.put('a', 'a'.repeat(1.5 * 2 ** 20))).rejects.toMatchObject({ code: 'E_TOO_LARGE', changed: 'no' });
  });

  test.each([false, true])('a write returns what the key held only on request (lease: %s)', async (hasLease) => {
    const { kv, leases } = await start();
    const lease = hasLease ? (await leases.grant(600)).id : undefined;
    const options = { lease, withPrevious: true };
    expect(await kv.put('a', '1', options)).not.toHaveProperty('previous');
    expect(await kv.put('a', '2', { lease })).not.toHaveProperty('previous');
    expect(await kv.put('a', '3', options)).toMatchObject({ version: 4, previous: { value: '2', version: 3 } });
    const previous = { value: '3', version: 4 };
    expect(await kv.cas('a', { value: '2' }, '4', options)).toMatchObject({ swapped: false, version: 4, previous });
    expect(await kv.cas('a', { value: '3' }, '4', options)).toMatchObject({ swapped: true, version: 5, previous });
    expect(await kv.count({ prefix: '' })).toBe(1);
    expect(await kv.delete('a', { withPrevious: true })).toMatchObject({ previous: { value: '4' } });
  });

  test('a watch continues a list, and sees binary data and an expiry', async () => {
    const { kv, etcd } = await start();
    // A transaction that only reads must leave the session usable.
    await kv.txn({ success: [{ op: 'get', prefix: '' }] });
    await kv.put('a/old', '1');
    const { revision } = await kv.list();
    const bytes = Buffer.from('a/\xff', 'latin1');
    await etcd.put(bytes).value(bytes);
    await kv.cas('a/brief', { absent: true }, 'x', { ttlSeconds: 1 });
    const events = [];
    for await (const event of kv.watch({ prefix: 'a/' }, { fromRevision: revision + 1 })) {
      if (events.push(event) === 3) break;
    }
    expect(events).toEqual([
      { type: 'put', key: 'a/\ufffd', rawKey: bytes, value: '', rawValue: bytes, version: 3 },
      { type: 'put', key: 'a/brief', value: 'x', version: 4 },
      { type: 'delete', key: 'a/brief', value: '', version: 5 },
    ]);
    expect(await kv.get('a/brief', { revision: 4 })).toEqual({ key: 'a/brief', value: 'x', version: 4 });
    expect(await kv.deletePrefix('a/')).toEqual({ deleted: 2, revision: 6, duplicate: false });
  });

  test('a list of the past ends a page among many later keys, and the next page gets past them', async () => {
    const { kv } = await start();
    for (const key of ['a', 'c']) await kv.put(key, 'old');
    const { revision } = await kv.list();
    for (let first = 0; first < 4250; first += 125) {
      await kv.txn({
        success: Array.from({ length: 125 }, (_, at) => ({ op: 'put', key: `b${first + at}`, value: '' })),
      });
    }
    expect(await kv.list({ revision })).toMatchObject({ pairs: [{ key: 'a' }], more: true });
    expect(await kv.list({ revision, after: 'a' })).toMatchObject({ pairs: [{ key: 'c' }], more: false, revision });
    expect(await kv.list({ revision, prefix: 'b' })).toEqual({ pairs: [], more: false, revision });
  });

  test('a watch gets all of a revision that arrives in fragments', async () => {
    const { kv } = await start();
    const keys = Array.from({ length: 2000 }, (_, at) => String(at).padStart(1000, '0'));
    for (let at = 0; at < keys.length; at += 125) {
      await kv.txn({ success: keys.slice(at, at + 125).map((key) => ({ op: 'put', key, value: '' })) });
    }
    const { revision } = await kv.deletePrefix('0');
    await kv.put('end', '');
    const seen = [];
    for await (const { key } of kv.watch({ prefix: '' }, { fromRevision: revision })) {
      if (key === 'end') break;
      seen.push(key);
    }
    expect(seen).toEqual(keys);
  });

  test('many watches leave room for other calls, and a refusal ends only its own watch', async () => {
    const { kv } = await start();
    const watch = () => kv.watch({ key: 'a' }, { fromRevision: 2 }).next();
    const waiting = Array.from({ length: 1500 }, watch);
    await expect(kv.watch({ key: 'b', end: 'a' }).next()).rejects.toMatchObject({ code: 'E_REFUSED' });
    await kv.put('a', '1');
    for (const { value } of await Promise.all([...waiting, watch()])) expect(value.version).toBe(2);
  });

  test('a watch that is not read delays no other, and misses nothing', async () => {
    const { kv } = await start();
    const watch = () => kv.watch({ key: 'a' }, { fromRevision: 2 });
    const [slow, fast] = [watch(), watch()];
    const first = slow.next();
    for (let version = 2; version < 16; version++) {
      await kv.put('a', 'x'.repeat(1_000_000));
      expect((await fast.next()).value.version).toBe(version);
    }
    await first;
    for (let version = 3; version < 16; version++) expect((await slow.next()).value.version).toBe(version);
  });

  test('a held lease outlives a plain one and its leader, and reports its revocation', async () => {
    const { kv, leases, first } = await start([1, 2, 3]);
    const held = await leases.hold(6);
    const plain = await leases.grant(7);
    const { version } = await kv.cas('held', { absent: true }, '', { lease: held.id });
    expect(await kv.cas('held', { absent: true }, '', { lease: plain.id })).toEqual({
      swapped: false,
      version,
      duplicate: false,
    });
    await kv.put('plain', '', { lease: plain.id });
    await first.stop();
    const events = kv.watch({ prefix: '' }, { fromRevision: version + 2 });
    expect((await events.next()).value).toMatchObject({ type: 'delete', key: 'plain' });
    await expect(leases.renew(plain.id)).rejects.toMatchObject({ code: 'E_NOT_FOUND' });
    await expect(kv.put('plain', '', { lease: plain.id })).rejects.toMatchObject({ code: 'E_NOT_FOUND' });
    expect(held.signal.aborted).toBe(false);
    await leases.revoke(held.id);
    expect(await reasonOf(held.signal)).toMatchObject({ code: 'E_NOT_FOUND' });
    expect(await kv.get('held')).toBeUndefined();
    await held.release();
  });

  test('a held lease is lost if no node answers in time, or the client is closed', async () => {
    const { client, leases, first } = await start();
    const [long, short] = [await leases.hold(2 ** 31 - 1), await leases.hold(1)];
    await first.stop();
    expect(await reasonOf(short.signal)).toMatchObject({ code: 'E_CONN_TIMEOUT' });
    client.close();
    expect(await reasonOf(long.signal)).toMatchObject({ code: 'E_STOPPED' });
  });
});

test('etcd3 on a follower keeps its lock, lease, watch and election while the leader stops', async () => {
  const { kv, etcd, first } = await start([1, 2, 3]);
  const lock = await etcd.lock('lock').acquire();
  const lease = etcd.lease(60);
  const watcher = await etcd.watch().prefix('ships/').withPreviousKV().create();
  const seen: string[] = [];
  watcher.on('put', ({ key, value }) => seen.push(`${key} is ${value}`));
  watcher.on('delete', ({ key }, previous) => seen.push(`${key} was ${previous?.value}`));
  await lease.put('ships/1').value('Kon-Tiki');
  const election = etcd.election('captain');
  const anna = await election.campaign('anna').wait();
  const campaign = election.campaign('ben').wait();
  const observer = await election.observe();

  await first.stop();

  await expect(etcd.lock('lock').acquire()).rejects.toThrow(EtcdLockFailedError);
  await lock.release();
  expect(await etcd.lock('lock').do(() => 'mine')).toBe('mine');

  expect(await lease.keepaliveOnce()).toMatchObject({ TTL: '60' });
  expect(await kv.get('ships/1')).toMatchObject({ value: 'Kon-Tiki' });
  await lease.revoke();
  await etcd.lease(3, { autoKeepAlive: false }).put('ships/2').value('Ra');
  await expect
    .poll(() => seen)
    .toEqual(['ships/1 is Kon-Tiki', 'ships/1 was Kon-Tiki', 'ships/2 is Ra', 'ships/2 was Ra']);

  expect(observer.leader()).toBe('anna');
  await anna.resign();
  const ben = await campaign;
  await expect.poll(() => observer.leader()).toBe('ben');
  await observer.cancel();
  await watcher.cancel();
  await ben.resign();
});
