import { getEventListeners } from 'node:events';
import { inspect } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Client, type ClientOptions, createClient } from '../../src/client/library/index.js';
import { CertificateAuthority } from '../../src/credentials/index.js';
import { afterThisTest } from '../clean-up.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

function open(options: ClientOptions): Client {
  const client = createClient(options);
  afterThisTest(() => client.close());
  return client;
}

/** A real cluster of one node. */
async function start(stateMachine = 'kv') {
  const running = new InProcessCluster();
  afterThisTest(() => running.close());
  const { address } = await running.startNode(1, { stateMachine });
  const client = open({ endpoints: [address], timeoutMs: 60_000 });
  await client.bootstrap({ name: 'test', voters: [{ id: 1, address, zone: 'paris' }] });
  await client.leader();
  return { client, running };
}

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}

test('a bootstrap sets the zones of its plan', async () => {
  const { client } = await start();
  expect((await client.listMembers()).members).toMatchObject([{ id: 1, zone: 'paris' }]);
});

test('keys are written, compared, listed and deleted, and every text reads back unchanged', async () => {
  const { kv } = (await start()).client;
  for (const value of [
    'green',
    '',
    '"quoted"',
    ' 1.0 ',
    '{"b": 1, "a": 2}',
    'ä\n',
    '1e999',
    '12345678901234567890',
    '['.repeat(500) + ']'.repeat(500),
  ]) {
    const { version, index } = await kv.put('a', value);
    expect(await kv.get('a')).toEqual({ key: 'a', value, version, modifiedIndex: index });
    expect(await kv.cas('a', { value }, 'next')).toMatchObject({ swapped: true });
  }
  const applied = { index: expect.any(Number), term: expect.any(Number), duplicate: false };
  const { version } = await kv.cas('b', { absent: true }, '1');
  expect(await kv.cas('b', { absent: true }, '2')).toEqual({ swapped: false, version, ...applied });
  expect(await kv.cas('b', { version }, '3')).toMatchObject({ swapped: true });
  expect(await kv.cas('b', { version }, '4')).toMatchObject({ swapped: false });
  expect(await kv.list({ limit: 1 })).toMatchObject({ pairs: [{ key: 'a', value: 'next' }], more: true });
  expect(await kv.list({ after: 'a' })).toMatchObject({ pairs: [{ value: '3' }], more: false });
  expect(await kv.delete('a')).toEqual({ deleted: true, ...applied });
  expect(await kv.get('a', { consistency: 'local' })).toBeUndefined();
});

test('the register takes text and bytes, and a snapshot can be saved', async () => {
  const { client } = await start('register');
  await client.register.write('one');
  const { version, index } = await client.register.cas({ value: 'one' }, Buffer.from('two'));
  expect(await client.register.read()).toEqual({ value: Buffer.from('two'), version, modifiedIndex: index });
  expect(await client.propose('a', { raw: true })).toMatchObject({ duplicate: false });
  expect(await all(client.proposeStream(['b', 'c'], { raw: true }))).toMatchObject([
    { ok: true, position: 0 },
    { ok: true, position: 1 },
  ]);
  expect(Buffer.concat(await all(client.saveSnapshot())).length).toBeGreaterThan(0);
});

test('a change is planned, waits for its promotion, and ends', async () => {
  const { client, running } = await start();
  const peers = await Promise.all(
    [2, 3].map(async (id) => ({
      id,
      address: (await running.startNode(id, { join: [(await client.leader()).address] })).address,
    })),
  );
  const voters = [1, 2, 3];
  expect(await client.planChange({ voters, peers })).toMatchObject({ from: { voters: [1] }, to: { voters } });
  await expect(client.changeMembers({ voters: [1, 2], peers: peers.slice(0, 1) })).rejects.toMatchObject({
    code: 'E_NOT_CONFIRMED',
    changed: 'no',
    facts: expect.arrayContaining([expect.stringMatching(/^even-voters {2}\S/)]),
    hint: expect.stringContaining('acceptWarnings: true'),
  });
  expect(await client.listMembers()).toMatchObject({ voters: [1], learners: [] });
  const phases: string[] = [];
  const { id } = await client.changeMembers(
    { voters, peers, promoteWhen: 'manual', acceptWarnings: true },
    { onProgress: ({ phase }) => phases.push(phase) },
  );
  expect([phases[0], phases.at(-1)]).toEqual(['planned', 'ready']);
  await expect(client.changes.wait(id, { timeoutMs: 1 })).rejects.toMatchObject({ code: 'E_PENDING' });
  await client.changes.promote(id);
  expect(await client.changes.wait(id)).toMatchObject({ phase: 'done', voters });
  expect(await client.changes.list()).toMatchObject([{ id, result: 'done', endedAt: expect.any(Date) }]);
  expect(await client.changeMembers({ voters })).toMatchObject({ phase: 'done', unchanged: true, voters });
  await client.updateMember(2, { name: 'second' });
  await client.changeMembers({ voters: [1, 2], learners: [3], peers, acceptWarnings: true });
  expect(await client.updateMember(2, { zone: 'b' })).toMatchObject({ id: 2, name: 'second', zone: 'b' });
  expect(await client.preferZone('b')).toMatchObject({ previous: '' });
  await expect.poll(() => client.leader()).toMatchObject({ id: 2 });
  expect(await client.status()).toMatchObject({ preferredZone: 'b' });
  const { latency } = await client.planChange({ voters: [2] });
  expect(latency.map(({ zone }) => zone)).toEqual([undefined, 'b', 'paris']);
  expect(await client.preferZone(null)).toMatchObject({ previous: 'b' });
  const unwanted = await client.changeMembers({ voters, learners: [], promoteWhen: 'manual', acceptWarnings: true });
  await client.changes.abort(unwanted.id);
  await expect(client.changes.wait(unwanted.id)).rejects.toMatchObject({ code: 'E_ABORTED', changed: 'yes' });
  expect(new Set((await client.listEvents({ types: ['config'] })).map(({ type }) => type))).toEqual(
    new Set(['config']),
  );
});

test('a call that fails at once lets timers run first, so that a retry loop cannot block them', async () => {
  const { client } = await start();
  const signal = AbortSignal.abort();
  for (const call of [() => client.kv.put('a', '1', { signal }), () => client.watchStatus({ signal }).next()]) {
    let hasRun = false;
    setImmediate(() => (hasRun = true));
    await call().catch(() => {});
    expect(hasRun).toBe(true);
  }
});

test('a read that ends by close or by its timeout has changed nothing', async () => {
  const { client } = await start();
  const timeoutMs = 1;
  const streams = [
    client.kv.watch({ key: 'a' }, { timeoutMs }),
    client.watchStatus({ timeoutMs }),
    client.watchEvents({ timeoutMs }),
  ];
  const errorsOf = (calls: Promise<unknown>[]) => Promise.all(calls.map((call) => call.catch((thrown) => thrown)));
  for (const error of await errorsOf(streams.map((stream) => all<unknown>(stream))))
    expect(error).toMatchObject({ code: 'E_PENDING', changed: 'no' });

  const reads = errorsOf([
    client.kv.get('a'),
    client.kv.list(),
    client.kv.txn({ success: [{ op: 'get', key: 'a' }] }),
    client.register.read(),
    client.query('a'),
    client.status(),
    client.nodeStatus(1),
    client.leader(),
    client.planChange({ voters: [1] }),
    client.changes.list(),
    client.whoAmI(),
    all(client.saveSnapshot()),
  ]);
  const write = client.kv.txn({ failure: [{ op: 'delete', key: 'a' }] });
  client.close();
  await expect(write).rejects.toMatchObject({ code: 'E_STOPPED', changed: 'unknown' });
  for (const error of await reads) expect(error).toMatchObject({ code: 'E_STOPPED', changed: 'no' });
});

test('a signal ends calls and streams, and close ends the rest', async () => {
  const { client } = await start();
  const stop = new AbortController();
  const { signal } = stop;
  async function* stalled() {
    yield 'a';
    await Promise.withResolvers().promise;
  }
  const streams = [
    client.watchStatus({ signal }),
    client.watchEvents({ since: 0, signal }),
    client.proposeStream(stalled(), { raw: true, signal }),
  ];
  for (const stream of streams) await stream.next();
  const ended = Promise.allSettled([
    ...streams.map((stream) => all<unknown>(stream)),
    client.kv.put('a', '1', { signal }),
  ]);
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  stop.abort('enough');
  expect(await ended).toEqual(Array(4).fill({ status: 'rejected', reason: 'enough' }));
  expect(getEventListeners(signal, 'abort')).toEqual([]);
  await expect(client.kv.put('a', '1', { signal })).rejects.toBe('enough');
  await client.kv.put('b', '1');
  expect(await client.kv.get('a')).toBeUndefined();

  const watch = client.watchStatus();
  expect((await watch.next()).value).toMatchObject({ leader: 1, nodes: [{ status: { role: 'leader' } }] });
  const [rest, write] = [all(watch), client.kv.put('c', '1')];
  client.close();
  await expect(write).rejects.toMatchObject({ code: 'E_STOPPED', changed: 'unknown' });
  expect(await rest).toEqual([]);
  await expect(client.leader()).rejects.toMatchObject({ code: 'E_STOPPED', changed: 'no' });
});

test('an expired certificate is named at once, because the nodes would only close the connection', () => {
  const times = { notBefore: new Date('2020-01-01'), notAfter: new Date('2020-01-02') };
  const tls = CertificateAuthority.create({ name: 'ca', ...times }).issue({ name: 'ops', ...times });
  const message = expect.stringContaining('options.tls.cert has expired on Jan  2');
  expect(() => open({ endpoints: ['127.0.0.1:1'], tls })).toThrow(expect.objectContaining({ code: 'E_TLS', message }));
});

describe('from plain JavaScript', () => {
  const endpoints = ['127.0.0.1:1'];

  test.each<[string, (client: Client) => unknown]>([
    ['options must be an object, not undefined', () => createClient(undefined as never)],
    ['options.endpoints must be an array, not a string', () => createClient({ endpoints: 'a:1' as never })],
    [
      'options.tls.ca must be the content of a PEM file, not its path',
      () => createClient({ endpoints, tls: { ca: 'ca.pem' } }),
    ],
    ['key must be a string, not 1', ({ kv }) => kv.get(1 as never)],
    ['value must be a string or a Uint8Array, not an object', ({ kv }) => kv.put('a', {} as never)],
    [
      'condition must have exactly one of version, value, absent',
      ({ kv }) => kv.cas('a', { version: undefined } as never, ''),
    ],
    [
      'txn.compare[0].version must be an integer of 0 or more, not undefined',
      ({ kv }) => kv.txn({ compare: [{ key: 'a', version: undefined as never }] }),
    ],
    [
      'txn.success[0] must have exactly one of key, prefix',
      ({ kv }) => kv.txn({ success: [{ op: 'delete' } as never] }),
    ],
    [
      'options.lease must be the decimal id of a lease, not a string',
      ({ kv }) => kv.put('a', '', { lease: '9'.repeat(19) }),
    ],
    ['prefix must not be empty; use txn to delete all keys', ({ kv }) => kv.deletePrefix('')],
    ['options.timeout is unknown; use signal, timeoutMs', (client) => client.leader({ timeout: 1 } as never)],
    [
      'options must be an object, not an AbortSignal',
      (client) => all(client.watchStatus(AbortSignal.abort() as never)),
    ],
    [
      'change.voters[1] must be an integer of 1 or more, not a string',
      (client) => client.changeMembers({ voters: [1, '2' as never] }),
    ],
  ])('%s', async (message, call) => {
    await expect((async () => call(open({ endpoints })))()).rejects.toMatchObject({ code: 'E_USAGE', message });
  });
});

test('a logged client does not show its token', () => {
  const client = createClient({ endpoints: ['127.0.0.1:1'], token: 'the-token', insecure: true });
  onTestFinished(() => client.close());
  expect(inspect(client, { depth: null })).not.toContain('the-token');
});
