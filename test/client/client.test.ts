import dns from 'node:dns/promises';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, createServer as createNetServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { viewCluster } from '../../src/client/cluster-view.js';
import type { Client, ClientOptions } from '../../src/client/index.js';
import { transferLeader } from '../../src/client/leadership.js';
import { openClient } from '../../src/client/library/client.js';
import { nodeStatus, statusAt } from '../../src/client/node-calls.js';
import { saveSnapshot } from '../../src/client/snapshot.js';
import { LogStatus, NodeStatus, Role, SnapshotInfo } from '../../src/gen/raftctl/v1/cluster.js';
import type { PutRequest } from '../../src/gen/raftctl/v1/kv.js';
import { listenOn } from '../../src/server/connections/listener.js';
import { skipTime } from '../skip-time.js';
import { waitUntil } from '../wait-until.js';
import { errorOf, type FakeNode, notLeader, startTrio, withoutLeader } from './fake-node.js';

const written = { index: 7, term: 1, version: 1 };

describe('a client of three nodes', () => {
  let nodes: [FakeNode, FakeNode, FakeNode];
  let adapter: Client;
  const open: Client[] = [];

  function connect(options: Partial<ClientOptions> = {}): Client {
    const made = openClient({ endpoints: [nodes[1].address], timeoutMs: 5000, ...options });
    open.push(made);
    return made;
  }

  /** A client whose timeout expires after the first failed attempt. */
  const connectBriefly = () => connect({ timeoutMs: 60_000, onRetry: () => skipTime(60_000) });

  beforeEach(async () => {
    nodes = await startTrio();
    adapter = connect();
  });
  afterEach(() => {
    for (const made of open.splice(0)) made.close();
    for (const node of nodes) node.stop();
  });

  test('finds the leader from any endpoint, and sends the request only there', async () => {
    nodes[0].on('put', () => written);
    expect(await adapter.kv.put('key', '1')).toMatchObject(written);
    expect(nodes[1].requests('put')).toEqual([]);
  });

  // Only Linux has 127.0.0.2 without a set-up.
  test.runIf(process.platform === 'linux')('resolves a name again if its old address is silent', async () => {
    const port = Number(nodes[0].address.split(':')[1]);
    const lookup = vi.spyOn(dns, 'lookup');
    const moveTo = (address: string) => lookup.mockResolvedValue([{ address, family: 4 }] as never);
    const silent = createNetServer((socket) => {
      socket.on('error', () => {}).unref();
      moveTo('127.0.0.1');
    });
    onTestFinished(() => {
      lookup.mockRestore();
      silent.close();
    });
    await once(silent.listen(port, '127.0.0.2'), 'listening');
    moveTo('127.0.0.2');
    const moved = connect({ insecure: true, dialTimeoutMs: 250 });
    await expect
      .poll(() => statusAt(moved.context, `pod.invalid:${port}`), { timeout: 10_000 })
      .toMatchObject({ id: 1 });
  });

  test('dials a silent IP address again, instead of waiting for the first attempt', async () => {
    let dials = 0;
    const silent = createNetServer((socket) => {
      socket.on('error', () => {}).unref();
      dials++;
    });
    onTestFinished(() => void silent.close());
    const address = `127.0.0.1:${await listenOn(silent, '127.0.0.1:0')}`;
    const cutOff = connect({ dialTimeoutMs: 100 });
    await waitUntil(() => statusAt(cutOff.context, address).catch(() => dials > 1));
  });

  test('a timeout of a month does not overflow the timer of the server', async () => {
    nodes[0].on('put', () => sleep(50, written));
    const onRetry = (error: RaftctlError) => expect.fail(error.message);
    expect(await connect({ timeoutMs: 30 * 86_400_000, onRetry }).kv.put('key', '1')).toMatchObject(written);
  });

  test('follows the hint of a former leader', async () => {
    nodes[0].on('put', () => notLeader(nodes[2]));
    nodes[2].on('put', () => written);
    expect(await adapter.kv.put('key', '1')).toMatchObject(written);
    await adapter.kv.put('key', '2');
    expect([nodes[0].requests('put').length, nodes[2].requests('put').length]).toEqual([1, 2]);
  });

  test('times out if hints form a cycle', async () => {
    const impatient = connect({ timeoutMs: 1500 });
    nodes[0].on('put', () => notLeader(nodes[2]));
    nodes[2].on('put', () => notLeader(nodes[0]));
    // The outcome is unknown if the last call was in flight at the deadline.
    expect(['E_NOT_LEADER', 'E_OUTCOME_UNKNOWN']).toContain((await errorOf(impatient.kv.put('key', '1'))).code);
  });

  test('waits for a running election', async () => {
    withoutLeader(nodes);
    nodes[2].on('put', () => written);
    let looks = 0;
    nodes[1].on('getStatus', () => {
      looks += 1;
      if (looks === 3) for (const node of nodes) node.status.leader = 3;
      return { status: nodes[1].status };
    });
    expect(await adapter.kv.put('key', '1')).toMatchObject(written);
    expect(looks).toBeGreaterThanOrEqual(3);
  });

  test('retries a write with the same session if the response was lost', async () => {
    let first = true;
    nodes[0].on('put', () => {
      const answer = first ? 'lost' : written;
      first = false;
      return answer;
    });
    expect(await adapter.kv.put('key', '1')).toMatchObject(written);
    const [sent, again] = nodes[0].requests<PutRequest>('put');
    expect(sent?.session).toMatchObject({ sequence: 1, lowestPending: 1 });
    expect(again).toEqual(sent);
  });

  test('reuses a session only for the same client id and the same write', async () => {
    nodes[0].on('put', () => written);
    const job = (key: string) => connect({ clientId: 'job-1' }).kv.put(key, '1');
    for (const key of ['a', 'a', 'b']) await job(key);
    const [first, again, other] = nodes[0].requests<PutRequest>('put').map(({ session }) => session);
    expect(again).toEqual(first);
    expect(other?.clientId).not.toBe(first?.clientId);
  });

  test('numbers its writes and reports the lowest pending one', async () => {
    nodes[0].on('put', () => written);
    await adapter.kv.put('key', '1');
    await adapter.kv.put('key', '2');
    const sessions = nodes[0].requests<PutRequest>('put').map(({ session }) => session);
    expect(sessions.map((session) => [session?.sequence, session?.lowestPending])).toEqual([
      [1, 1],
      [2, 2],
    ]);
  });

  test('does not retry a permanent refusal', async () => {
    nodes[0].on('put', () => new RaftctlError('E_NO_SPACE', 'the disk has too little room'));
    expect((await errorOf(adapter.kv.put('key', '1'))).code).toBe('E_NO_SPACE');
    expect(nodes[0].requests('put').length).toBe(1);
  });

  test('reports an unknown outcome with the request id for a retry', async () => {
    const brief = connectBriefly();
    nodes[0].on('put', () => 'lost');
    const error = await errorOf(brief.kv.put('key', '1'));
    expect([error.code, error.changed]).toEqual(['E_OUTCOME_UNKNOWN', 'unknown']);
    expect(error.hint).toContain(`--request-id ${brief.clientId}`);
  });

  test('lists its unanswered writes with a hint for each', async () => {
    const seen: unknown[] = [];
    const look = () => seen.push([...adapter.context.unanswered].map(({ hint }) => hint));
    nodes[0].on('get', () => {
      look();
      return { index: 7 };
    });
    nodes[0].on('put', () => {
      look();
      return written;
    });
    await adapter.kv.get('key');
    await adapter.kv.put('key', '1');
    look();
    expect(seen).toEqual([[], [expect.stringContaining(`--request-id ${adapter.clientId}`)], []]);
  });

  test('treats a server-side timeout of a write as an unknown outcome', async () => {
    const brief = connectBriefly();
    nodes[0].on('put', () => {
      withoutLeader(nodes);
      return 'expired';
    });
    expect(await errorOf(brief.kv.put('key', '1'))).toMatchObject({
      code: 'E_OUTCOME_UNKNOWN',
      changed: 'unknown',
    });
  });

  test.each(['quorum', 'local'] as const)('says that a %s read without an answer changed nothing', async (kind) => {
    for (const node of nodes) node.on('get', () => 'expired');
    const error = await errorOf(connectBriefly().kv.get('key', { consistency: kind }));
    expect(error).toMatchObject({ code: 'E_CONN_TIMEOUT', changed: 'no' });
  });

  test('keeps the outcome unknown if the retry of a lost write is refused', async () => {
    const denied = new RaftctlError('E_PERMISSION', 'the certificate has ended');
    let calls = 0;
    nodes[0].on('put', () => (++calls === 1 ? 'expired' : denied));
    const error = await errorOf(adapter.kv.put('key', '1'));
    expect(error).toMatchObject({ code: 'E_PERMISSION', changed: 'unknown' });
    expect(error.facts.join()).toContain(`sent to ${nodes[0].address}`);
  });

  test('does not retry a refused write just before the deadline', async () => {
    const overloaded = new RaftctlError('E_OVERLOADED', 'too much is under way', { retryable: true });
    // Each attempt takes 13 of the 60 minutes. After the third, less than the time of two attempts is left.
    nodes[0].on('put', () => {
      skipTime(nodes[0].requests('put').length * 13 * 60_000);
      return overloaded;
    });
    const error = await errorOf(connect({ timeoutMs: 60 * 60_000 }).kv.put('key', '1'));
    expect(error).toMatchObject({ code: 'E_OVERLOADED', changed: 'no' });
    expect(nodes[0].requests('put')).toHaveLength(3);
  });

  test('gives up early on a full disk', async () => {
    nodes[0].on('put', () => new RaftctlError('E_NO_SPACE', 'the disk is full', { retryable: true }));
    const patient = connect({ timeoutMs: 600_000 });
    expect(await errorOf(patient.kv.put('key', '1'))).toMatchObject({ code: 'E_NO_SPACE', changed: 'no' });
  });

  test('never sends a transfer a second time when the first may have arrived', async () => {
    nodes[0].on('transferLeader', () => 'lost');
    expect((await errorOf(transferLeader(adapter.context, 2))).code).toBe('E_OUTCOME_UNKNOWN');
    expect(nodes[0].requests('transferLeader').length).toBe(1);
  });

  test('does not speak of a lost answer if the leader says that a transfer still runs', async () => {
    nodes[0].on(
      'transferLeader',
      () => new RaftctlError('E_TRANSFER_TIMEOUT', 'it still runs', { changed: 'unknown' }),
    );
    expect(await errorOf(transferLeader(adapter.context, 2))).toMatchObject({
      code: 'E_OUTCOME_UNKNOWN',
      message: 'it still runs',
    });
  });

  test('gives up early without a quorum, and lists the voters', async () => {
    withoutLeader(nodes);
    nodes[1].stop();
    nodes[2].stop();
    const alone = connect({ endpoints: [nodes[0].address], timeoutMs: 3_600_000 });
    const error = await errorOf(alone.kv.put('key', '1'));
    expect([error.code, error.changed]).toEqual(['E_NO_QUORUM', 'no']);
    expect(error.message).toBe('no leader — 1 of 3 voters is reachable, 2 are needed');
    expect(error.facts).toEqual([
      `n1  ${nodes[0].address}  up, term 1, pre-candidate`,
      `n2  ${nodes[1].address}  connection refused`,
      `n3  ${nodes[2].address}  connection refused`,
    ]);
  });

  test('sees the whole cluster without a leader', async () => {
    withoutLeader(nodes);
    nodes[2].stop();
    const view = await viewCluster(adapter.context);
    expect(view.leader).toBeUndefined();
    expect(view.absence?.code).toBe('E_NO_LEADER');
    expect(view.nodes.map(({ id, status, error }) => [id, status !== undefined, error?.code])).toEqual([
      [1, true, undefined],
      [2, true, undefined],
      [3, false, 'E_CONN_REFUSED'],
    ]);
  });

  test('saves a stale snapshot from the most up-to-date node if there is no leader', async () => {
    withoutLeader(nodes);
    for (const [place, applied] of [5, 7, 6].entries()) {
      const node = nodes[place];
      if (node !== undefined) node.status.log = LogStatus.fromPartial({ applied });
      node?.onStream('saveSnapshot', async function* () {
        yield { part: { $case: 'snapshot', value: SnapshotInfo.create({ bytes: applied }) } };
      });
    }
    const { bytes, cancel } = await saveSnapshot(adapter.context, true, '');
    cancel();
    expect(bytes).toBe(7);
  });

  test('prefers the higher term if two nodes claim to lead', async () => {
    Object.assign(nodes[2].status, { role: Role.LEADER, leader: 3 });
    nodes[2].status.hardState = { term: 2, vote: 3, commit: 0 };
    expect((await viewCluster(adapter.context)).leader?.id).toBe(3);
  });

  test('refuses the wrong cluster before it sends anything', async () => {
    const pinned = connect({ clusterId: 'd'.repeat(32) });
    nodes[0].on('put', () => written);
    expect((await errorOf(pinned.kv.put('key', '1'))).code).toBe('E_WRONG_CLUSTER');
    expect(nodes[0].requests('put')).toEqual([]);
  });

  test('ignores the leader of another cluster at the address of a member', async () => {
    withoutLeader(nodes);
    for (const { status } of nodes) status.clusterId = 'a'.repeat(32);
    nodes[2].status = NodeStatus.fromPartial({
      ...{ id: 3, clusterId: 'b'.repeat(32), leader: 3, role: Role.LEADER, hardState: { term: 9 }, configIndex: 99 },
      members: [{ id: 3, address: nodes[2].address }],
    });
    for (const node of nodes) node.on('put', () => written);
    const waiting = connect({ timeoutMs: 1500 });
    expect(['E_NO_LEADER', 'E_NO_QUORUM']).toContain((await errorOf(waiting.kv.put('key', '1'))).code);
    expect(nodes.flatMap((node) => node.requests('put'))).toEqual([]);
    expect(await viewCluster(adapter.context)).toMatchObject({ clusterId: 'a'.repeat(32), strangers: [{ id: 3 }] });
  });

  test.each([
    ['a new learner', [3], undefined, []],
    ['a learner that has lost its data directory', [3], 'c'.repeat(32), [{ id: 3 }]],
    ['a voter', [], undefined, [{ id: 3 }]],
  ])('a node without a cluster is a stranger unless it is joining: %s', async (_, learners, instance, strangers) => {
    const members = nodes.map(({ address }, at) => ({ id: at + 1, address, instance }));
    const confState = { voters: [1, 2, 3].filter((id) => id !== learners[0]), learners };
    for (const node of nodes)
      node.status = NodeStatus.fromPartial({ ...node.status, clusterId: 'a'.repeat(32), members, confState });
    nodes[2].status = NodeStatus.fromPartial({ id: 3, instance: 'd'.repeat(32) });
    const view = await viewCluster(adapter.context);
    expect(view.strangers).toMatchObject(strangers);
    expect(view.nodes[2]?.status !== undefined).toBe(strangers.length === 0);
  });

  test('changes nothing if the endpoints belong to two clusters', async () => {
    const members = nodes.slice(0, 2).map(({ address }, at) => ({ id: at + 1, address }));
    for (const node of nodes.slice(0, 2)) {
      node.status = NodeStatus.fromPartial({ ...node.status, clusterId: 'a'.repeat(32), members });
    }
    nodes[2].status = NodeStatus.fromPartial({
      ...{ id: 1, clusterId: 'b'.repeat(32), leader: 1, role: Role.LEADER, hardState: { term: 9 }, configIndex: 99 },
      members: [{ id: 1, address: nodes[2].address }],
    });
    for (const node of nodes) node.on('put', () => written);
    for (let round = 0; round < 5; round++) {
      const error = await errorOf(connect({ endpoints: nodes.map(({ address }) => address) }).kv.put('key', '1'));
      expect([error.code, error.facts.length]).toEqual(['E_WRONG_CLUSTER', expect.any(Number)]);
    }
    expect(nodes.flatMap((node) => node.requests('put'))).toEqual([]);
  });

  test('does not follow hints if a node is chosen', async () => {
    const pinned = connect({ node: 2 });
    nodes[1].on('put', () => notLeader(nodes[0]));
    expect((await errorOf(pinned.kv.put('key', '1'))).code).toBe('E_NOT_LEADER');
    expect(nodes[0].requests('put')).toEqual([]);
    expect((await errorOf(nodeStatus(adapter.context, 9))).code).toBe('E_NOT_FOUND');
  });

  test('uses only the endpoints if discovery is off', async () => {
    const confined = connect({ discover: false });
    const view = await viewCluster(confined.context);
    expect(view.nodes.map(({ id, status }) => [id, status !== undefined])).toEqual([
      [1, false],
      [2, true],
      [3, false],
    ]);
    expect(nodes[0].calls).toEqual([]);
  });
});

describe('an unusable endpoint', () => {
  test.each([
    ['an address that refuses', '127.0.0.1:1', 'E_CONN_REFUSED'],
    ['a socket that is not there', 'unix:/nowhere/at/all.sock', 'E_CONN_REFUSED'],
    ['a name without an address', 'no-such-host.invalid:7400', 'E_TLS|E_DNS'],
  ])('has its own error code: %s', async (_, endpoint, code) => {
    const adapter = openClient({ endpoints: [endpoint], timeoutMs: 3000 });
    const error = await errorOf(adapter.kv.get('key'));
    adapter.close();
    expect(code.split('|')).toContain(error.code);
    expect(error.exitCode).toBe(3);
    expect(error.message).toContain(endpoint);
  });

  test('has its own error code: a server with another protocol', async () => {
    const server = createServer((_, response) => response.end('hello'));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const plain = openClient({ endpoints: [endpoint] });
    expect((await errorOf(viewCluster(plain.context))).code).toBe('E_NOT_RAFTNODE');
    const secured = openClient({ endpoints: [endpoint], tls: {} });
    expect((await errorOf(viewCluster(secured.context))).code).toBe('E_TLS');
    plain.close();
    secured.close();
    server.close();
  });

  test.each(['', 'host', 'host:', 'host:0', 'host:65536', ':7400', 'a b:1', '[::1]', 'unix:'])(
    'is rejected as malformed: %j',
    (text) => {
      expect(() => openClient({ endpoints: [text] })).toThrowError(/is not an address/);
    },
  );
});
