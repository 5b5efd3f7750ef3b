import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ServerDuplexStream } from '@grpc/grpc-js';
import { describe, expect, test, vi } from 'vitest';
import { overloaded, RaftctlError } from '../../src/base/errors.js';
import { SESSION_RESULTS_MAX } from '../../src/base/limits.js';
import { type ClientOptions, createClient } from '../../src/client/index.js';
import { newToken, tokenLine } from '../../src/credentials/index.js';
import type { DaemonOptions } from '../../src/daemon/index.js';
import { Changed, ErrorDetail } from '../../src/gen/raftctl/v1/errors.js';
import { type GetRequest, GetResponse, KvCommand, KvResult, PutResponse } from '../../src/gen/raftctl/v1/kv.js';
import { Consistency, type ProposeStreamRequest, ProposeStreamResponse } from '../../src/gen/raftctl/v1/proposal.js';
import { toStatus } from '../../src/server/calls/error-status.js';
import { afterThisTest } from '../clean-up.js';
import { TestAuthority } from '../daemon/test-certificates.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { skipTime } from '../skip-time.js';
import { waitUntil } from '../wait-until.js';
import { startTrio } from './fake-node.js';

type Stream = ServerDuplexStream<ProposeStreamRequest, ProposeStreamResponse>;

const keysOf = (count: number) => Array.from({ length: count }, (_, at) => `k${at}`);
const codeOf = (call: Promise<unknown>) => call.then(() => 'ok').catch(({ code }) => code);

function connect(options: ClientOptions) {
  const client = createClient({ timeoutMs: 60_000, ...options });
  afterThisTest(() => client.close());
  return client;
}

describe('on a real node', () => {
  async function start(options?: Partial<DaemonOptions>) {
    const running = new InProcessCluster();
    const node = await running.startNode(1, options);
    afterThisTest(() => running.close());
    await running.bootstrapOverGrpc([node]);
    const endpoints = [node.address];
    const client = connect({ endpoints });
    await client.leader();
    return { client, kv: client.kv, endpoints };
  }

  test('more concurrent calls than a session holds each get their own result', async () => {
    const { kv } = await start();
    const keys = keysOf(3000);
    const puts = await Promise.all(keys.map((key) => kv.put(key, `of ${key}`)));
    expect(new Set(puts.map(({ version }) => version)).size).toBe(keys.length);
    expect(new Set(puts.map(({ index }) => index)).size).toBeLessThan(20);
    const pairs = await Promise.all(['none', ...keys, 'none'].map((key) => kv.get(key)));
    const written = keys.map((key, at) => ({ key, value: `of ${key}`, version: puts[at]?.version }));
    expect(pairs).toMatchObject([undefined, ...written, undefined]);

    const bytes = Buffer.of(0xff);
    const mixed = await Promise.all([
      kv.cas('k0', { value: 'of k0' }, bytes),
      kv.cas('k1', { absent: true }, 'x', { withPrevious: true }),
      kv.delete('k2', { withPrevious: true }),
      kv.delete('none'),
    ]);
    expect(mixed).toMatchObject([
      { swapped: true },
      { swapped: false, previous: { value: 'of k1' } },
      { deleted: true, previous: { value: 'of k2' } },
      { deleted: false },
    ]);
    expect(await Promise.all([kv.get('k2'), kv.get('k0')])).toMatchObject([undefined, { rawValue: bytes }]);
  });

  test('single calls do not overtake a long queue, which would expire its session', async () => {
    const { kv } = connect({ endpoints: (await start()).endpoints, clientId: 'job' });
    const puts = keysOf(3000).map((key) => kv.put(key, ''));
    const txns = keysOf(20).map((key) => kv.txn({ success: [{ op: 'put', key, value: '' }] }));
    await Promise.all([...puts, ...txns]);
    expect((await kv.list({ limit: 1 })).revision).toBe(1 + 3020);
  });

  test('a bad or oversized call fails alone', async () => {
    const { kv } = await start({ config: { tickMs: 20, proposalBytesMax: 32 * 1024 } });
    const sized = [40_000, 2_000_000, 5_000_000].map((bytes) => kv.put('large', 'x'.repeat(bytes)));
    const calls = [
      kv.put('a', '1'),
      kv.put('', '1'),
      ...sized,
      kv.get('a'),
      kv.get('k'.repeat(2000)),
      kv.put('b', '1'),
    ];
    const tooLarge = sized.map(() => 'E_TOO_LARGE');
    expect(await Promise.all(calls.map(codeOf))).toEqual(['ok', 'E_USAGE', ...tooLarge, 'ok', 'E_USAGE', 'ok']);
  });

  test('gets of more bytes than a message holds are all answered', async () => {
    const { kv } = await start();
    const values = { large: 'x'.repeat(1_000_000), medium: 'y'.repeat(100_000), small: 'z' };
    await Promise.all(Object.entries(values).map(([key, value]) => kv.put(key, value)));
    const wanted = Array.from({ length: 20 }, () => Object.entries(values).reverse()).flat();
    const pairs = await Promise.all(wanted.map(([key]) => kv.get(key)));
    expect(pairs.map((pair) => pair?.value.length)).toEqual(wanted.map(([, value]) => value.length));
  });

  test('a later client with the same id repeats batched writes one by one, and none is applied again', async () => {
    const { client, kv, endpoints } = await start();
    const first = await Promise.all(keysOf(5).map((key) => kv.put(key, '1')));
    const later = connect({ endpoints, clientId: client.clientId });
    for (const [at, key] of keysOf(5).entries()) {
      expect(await later.kv.put(key, '1')).toEqual({ ...first[at], duplicate: true });
    }
  });

  test('with TLS, a token has the same rights on the stream and on the second connection', async () => {
    const running = new InProcessCluster();
    afterThisTest(() => running.close());
    const authority = new TestAuthority();
    const clientTokens = join(running.folder, 'tokens');
    const [operator, viewer] = [newToken(), newToken()];
    const lines = [tokenLine('operator', 'o', operator), tokenLine('viewer', 'v', viewer)];
    writeFileSync(clientTokens, `${lines.join('\n')}\n`, { mode: 0o600 });
    const tls = authority.issueNode(join(running.folder, 'tls'), 1);
    const { address } = await running.startNode(1, { tls, clientTokens, bootstrap: true });
    const callsOf = async (token: string) => {
      const { kv } = connect({ endpoints: [address], tls: { ca: authority.cert }, token });
      await kv.get('a');
      const calls = [kv.put('a', ''), kv.delete('b'), kv.put('c', 'x'.repeat(100_000)), kv.get('a'), kv.get('b')];
      return Promise.all(calls.map((call) => call.then(() => 'ok').catch(({ code, changed }) => `${code} ${changed}`)));
    };
    expect(await callsOf(operator)).toEqual(['ok', 'ok', 'ok', 'ok', 'ok']);
    expect(await callsOf(viewer)).toEqual([...Array(3).fill('E_PERMISSION no'), 'ok', 'ok']);
  });

  test('no command of the store reaches another state machine', async () => {
    const { client, kv } = await start({ stateMachine: 'register' });
    const codes = await Promise.all([kv.put('a', '1'), kv.put('b', '1'), kv.get('a'), kv.get('b')].map(codeOf));
    expect(new Set(codes)).toEqual(new Set(['E_WRONG_STATE_MACHINE']));
    expect(await client.register.read()).toMatchObject({ version: 0 });
  });
});

describe('on a scripted node', () => {
  /** The leader records the proposals of its streams. The test answers them. */
  async function start() {
    const nodes = await startTrio();
    afterThisTest(() => {
      for (const node of nodes) node.stop();
    });
    const [leader] = nodes;
    for (const node of nodes) node.status.stateMachine = 'kv';
    const streams: Stream[] = [];
    const received: { key: string; tag: number; stream: Stream; session: object | undefined }[] = [];
    leader.on('put', () => PutResponse.create({ version: 1 }));
    leader.onProposals = (stream) => {
      streams.push(stream);
      stream.on('end', () => stream.end());
      stream.on('data', ({ firstTag, commands }: ProposeStreamRequest) => {
        for (const [at, { payload, session }] of commands.entries()) {
          const { op } = KvCommand.decode(payload);
          received.push({ key: op?.$case === 'put' ? op.value.key : '', tag: firstTag + at, stream, session });
        }
      });
    };
    /** Waits for `count` proposals, and takes them. */
    const next = async (count: number) => {
      await waitUntil(() => received.length >= count);
      return received.splice(0);
    };
    const apply = (proposals: typeof received, duplicate = false) => {
      const results = [KvResult.encode({ applied: true, version: 2 }).finish()];
      for (const { tag, stream } of proposals) {
        stream.write(ProposeStreamResponse.create({ applied: [{ firstTag: tag, results, duplicate }] }));
      }
    };
    const client = connect({ endpoints: [leader.address] });
    await client.kv.put('first', '');
    return { leader, client, kv: client.kv, streams, next, apply };
  }

  test('a lone write is a single call, and a stream ends with its writes', async () => {
    const { kv, streams, next, apply } = await start();
    expect(streams).toHaveLength(0);
    const puts = Promise.all([kv.put('a', ''), kv.put('b', '')]);
    apply(await next(2));
    await puts;
    await waitUntil(() => streams[0]?.readableEnded);
    expect(await kv.put('c', '')).toMatchObject({ version: 1 });
  });

  test('a write that ends before it is sent has changed nothing, and is never sent', async () => {
    const { kv, next, apply } = await start();
    const sent = Promise.all(keysOf(SESSION_RESULTS_MAX).map((key) => kv.put(key, '')));
    const window = await next(SESSION_RESULTS_MAX);
    const abort = new AbortController();
    const aborted = kv.put('aborted', '', { signal: abort.signal }).catch((thrown) => thrown);
    await expect(kv.put('late', '', { timeoutMs: 20 })).rejects.toMatchObject({
      code: 'E_CONN_TIMEOUT',
      changed: 'no',
    });
    abort.abort();
    expect(await aborted).toBe(abort.signal.reason);

    const last = Promise.all([kv.put('next', ''), kv.put('last', '')]);
    apply(window);
    const rest = await next(2);
    expect(rest.map(({ key }) => key)).toEqual(['next', 'last']);
    apply(rest);
    await Promise.all([sent, last]);
  });

  test('a write that times out after it was sent is unknown, and only the others are resent', async () => {
    const { kv, streams, next, apply } = await start();
    const timers = vi.spyOn(globalThis, 'setTimeout');
    afterThisTest(() => timers.mockRestore());
    const timeoutMs = 3_600_000;
    const [brief, patient] = [kv.put('brief', '', { timeoutMs }).catch((thrown) => thrown), kv.put('patient', '')];
    const [, lost] = await next(2);
    // The test fires the timer, so that the write is sent first on a busy machine too.
    const [expire] = timers.mock.calls.findLast(([, delayMs = 0]) => delayMs > timeoutMs / 2)!;
    const skipped = skipTime(timeoutMs);
    expire();
    expect(await brief).toMatchObject({ code: 'E_OUTCOME_UNKNOWN', changed: 'unknown' });
    skipped.mockRestore();
    const other = kv.put('other', '');
    await next(1);
    streams[0]?.end();
    const resent = await next(2);
    expect(resent.map(({ key }) => key).sort()).toEqual(['other', 'patient']);
    expect(resent.find(({ key }) => key === 'patient')?.session).toEqual(lost?.session);
    apply(resent, true);
    expect(await Promise.all([patient, other])).toMatchObject([{ duplicate: false }, { duplicate: false }]);
  });

  test('more writes than the window holds move to a new session if the cluster has lost theirs', async () => {
    const { kv, next, apply } = await start();
    const count = 2 * SESSION_RESULTS_MAX;
    const puts = Promise.all(keysOf(count).map((key) => kv.put(key, '')));
    const [first] = await next(SESSION_RESULTS_MAX);
    const error = ErrorDetail.create({ code: 'E_SESSION_EXPIRED', changed: Changed.UNKNOWN });
    first?.stream.write({ applied: [], failed: [{ firstTag: 0, count: SESSION_RESULTS_MAX, error }] });
    const keys: string[] = [];
    while (keys.length < count) {
      const proposals = await next(1);
      keys.push(...proposals.map(({ key }) => key));
      apply(proposals);
    }
    await puts;
    expect(keys.sort()).toEqual(keysOf(count).sort());
  });

  test('a refused stream has changed nothing, and a node without free streams gets single calls', async () => {
    const { leader, kv } = await start();
    const refuse = (error: RaftctlError) => {
      leader.onProposals = (stream) => stream.emit('error', toStatus(error));
      return Promise.all([kv.put('a', ''), kv.put('b', '')].map((put) => put.catch((thrown) => thrown)));
    };
    const denied = { code: 'E_PERMISSION', changed: 'no' };
    expect(await refuse(new RaftctlError('E_PERMISSION', 'a viewer'))).toMatchObject([denied, denied]);
    expect(await refuse(overloaded('too many streams'))).toMatchObject([{ version: 1 }, { version: 1 }]);
  });

  test('closing the client ends its stream', async () => {
    const { client, kv, streams, next } = await start();
    const codes = Promise.all([kv.put('a', ''), kv.put('b', '')].map(codeOf));
    await next(2);
    client.close();
    expect(await codes).toEqual(['E_STOPPED', 'E_STOPPED']);
    await waitUntil(() => streams[0]?.cancelled);
  });

  test('a large write has its own connection', async () => {
    const { leader, kv } = await start();
    await kv.put('large', 'x'.repeat(100_000));
    await kv.put('small', '');
    const [first, large, small] = leader.calls.filter(({ method }) => method === 'put').map(({ peer }) => peer);
    expect(small).toBe(first);
    expect(large).not.toBe(first);
  });

  test('a get joins no request that was sent already, and none with another consistency', async () => {
    const { leader, kv } = await start();
    const held = Promise.withResolvers<void>();
    leader.on('get', async ({ further }: GetRequest) => {
      const pair = { version: leader.requests('get').length };
      await held.promise;
      return GetResponse.create({ pair, further: { pairs: further?.keys.map(() => pair) ?? [] } });
    });
    const early = [kv.get('a'), kv.get('b')];
    await waitUntil(() => leader.requests('get').length === 1);
    const late = [kv.get('a'), kv.get('b')];
    await nextTurn();
    const other = kv.get('c', { consistency: 'leader' });
    await waitUntil(() => leader.requests('get').length === 3);
    held.resolve();
    const [a, b, ...later] = (await Promise.all([...early, ...late, other])).map((pair) => pair?.version);
    expect([a, b]).toEqual([1, 1]);
    expect(later).not.toContain(1);
    const both = { key: 'a', further: { keys: ['b'] }, consistency: Consistency.LINEARIZABLE };
    const requests = leader.requests<GetRequest>('get').sort((x, y) => x.consistency - y.consistency);
    expect(requests).toEqual([both, both, { key: 'c', consistency: Consistency.LEASE }]);
  });

  test('a get that times out leaves the others, also on a node that reads one key in each call', async () => {
    const { leader, kv } = await start();
    const held = Promise.withResolvers<void>();
    leader.on('get', ({ key }: GetRequest) => held.promise.then(() => GetResponse.create({ pair: { key } })));
    const [first, brief, last] = [kv.get('a'), kv.get('b', { timeoutMs: 50 }), kv.get('c')];
    await expect(brief).rejects.toMatchObject({ code: 'E_CONN_TIMEOUT', changed: 'no' });
    held.resolve();
    expect(await Promise.all([first, last])).toMatchObject([{ key: 'a' }, { key: 'c' }]);
    expect(leader.requests<GetRequest>('get').map(({ key }) => key)).toEqual(['a', 'c']);
  });
});
