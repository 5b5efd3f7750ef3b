import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { viewCluster } from '../../src/client/cluster-view.js';
import { watchEvents } from '../../src/client/events.js';
import type { Client, ClientOptions } from '../../src/client/index.js';
import { findLeader } from '../../src/client/leadership.js';
import { openClient } from '../../src/client/library/client.js';
import { Directory } from '../../src/client/routing/directory.js';
import { NodeStatus, Role } from '../../src/gen/raftctl/v1/cluster.js';
import { HistoryEvent } from '../../src/gen/raftctl/v1/history.js';
import { afterThisTest } from '../clean-up.js';
import { waitUntil } from '../wait-until.js';
import { type FakeNode, startTrio } from './fake-node.js';

const written = { index: 7, term: 1, version: 1 };

describe('a client after a recovery', () => {
  let nodes: [FakeNode, FakeNode, FakeNode];
  const open: Client[] = [];

  function connect(options: Partial<ClientOptions> = {}): Client {
    const made = openClient({ endpoints: [nodes[1].address], timeoutMs: 5000, ...options });
    open.push(made);
    return made;
  }

  beforeEach(async () => {
    nodes = await startTrio();
  });
  afterEach(() => {
    for (const made of open.splice(0)) made.close();
    for (const node of nodes) node.stop();
  });

  test('writes although an endpoint is a node that a recovery has left behind', async () => {
    const members = nodes.slice(0, 2).map(({ address }, at) => ({ id: at + 1, address }));
    const clusterId = 'a'.repeat(32);
    for (const node of nodes)
      node.status = NodeStatus.fromPartial({ ...node.status, clusterId, members, incarnation: 2 });
    nodes[2].status = NodeStatus.fromPartial({ id: 3, clusterId, incarnation: 1 });
    nodes[0].on('put', () => written);
    for (let round = 0; round < 5; round++) {
      await connect({ endpoints: nodes.map(({ address }) => address) }).kv.put('key', '1');
    }
  });

  test('writes to a recovered cluster that it finds only while it checks the endpoints', async () => {
    const [old, , recovered] = nodes;
    Object.assign(old.status, { incarnation: 1, members: old.status.members.slice(0, 1) });
    Object.assign(recovered.status, { incarnation: 2, leader: 3, members: recovered.status.members.slice(2) });
    for (const node of nodes) node.on('put', () => written);
    let isSlow = true;
    recovered.on('getStatus', () => (isSlow ? new Promise(() => {}) : { status: recovered.status }));
    const writer = connect({ endpoints: [old.address, recovered.address] });
    expect((await findLeader(writer.context)).leader.id).toBe(1);

    isSlow = false;
    await Promise.all([writer.kv.put('a', '1'), writer.kv.put('b', '1')]);
    expect([old.requests('put').length, recovered.requests('put').length]).toEqual([0, 2]);
  });

  describe('if node 3 was recovered without the others, which have met it since', () => {
    const connectToAll = () => connect({ endpoints: nodes.map(({ address }) => address) });
    function split(): void {
      const laterNodes = [{ id: 3, address: nodes[2].address, incarnation: 2 }];
      for (const { status } of nodes.slice(0, 2)) Object.assign(status, { incarnation: 1, laterNodes });
      Object.assign(nodes[2].status, { incarnation: 2, leader: 3, members: nodes[2].status.members.slice(2) });
    }
    beforeEach(() => {
      for (const node of nodes) {
        node.on('put', () => written);
        node.on('get', () => ({ index: 7 }));
      }
    });

    test.each(['put', 'get'] as const)('a first %s goes to node 3, although the others answer first', async (call) => {
      split();
      nodes[2].on('getStatus', async () => {
        await waitUntil(() => nodes[0].requests('getStatus').length + nodes[0].requests(call).length > 1);
        return { status: nodes[2].status };
      });
      const { kv } = connectToAll();
      await (call === 'put' ? kv.put('key', '1') : kv.get('key'));
      expect(nodes.map((node) => node.requests(call).length)).toEqual([0, 0, 1]);
    });

    test('a call keeps half of its time if node 3 is silent', async () => {
      split();
      nodes[2].on('getStatus', () => new Promise(() => {}));
      const endpoints = nodes.map(({ address }) => address);
      await connect({ endpoints, timeoutMs: 3000, dialTimeoutMs: 3000 }).kv.put('key', '1');
      expect(nodes[0].requests('put')).toHaveLength(1);
    });

    test('a running client moves to node 3', async () => {
      const running = connectToAll();
      await viewCluster(running.context);
      await running.kv.put('key', '1');
      split();
      await expect.poll(() => running.kv.put('key', '2').then(() => nodes[2].requests('put').length)).toBe(1);
    });

    test('a quiet watch of events moves to node 3', async () => {
      for (const node of nodes) {
        node.status.incarnation = 1;
        node.onStream('watchEvents', async function* () {
          if (node.status.incarnation === 2) yield { event: HistoryEvent.fromPartial({ seq: 9 }) };
          split();
          await new Promise(() => {});
        });
      }
      nodes[2].status.leader = 0;
      const first = await watchEvents(connectToAll().context, { since: 1 }, new AbortController().signal).next();
      expect(first.value).toMatchObject({ seq: 9 });
    });
  });

  describe('if node 3 was recovered without the others, which never meet it', () => {
    function split(): void {
      for (const { status } of nodes.slice(0, 2)) status.incarnation = 1;
      Object.assign(nodes[2].status, { incarnation: 2, leader: 3, members: nodes[2].status.members.slice(2) });
    }

    test('a quiet watch of events moves to node 3', async () => {
      for (const node of nodes) {
        node.status.incarnation = 1;
        node.onStream('watchEvents', async function* () {
          if (node.status.incarnation === 2) yield { event: HistoryEvent.fromPartial({ seq: 9 }) };
          split();
          await new Promise(() => {});
        });
      }
      nodes[2].status.leader = 0;
      const watcher = connect({ endpoints: nodes.map(({ address }) => address) });
      const first = await watchEvents(watcher.context, { since: 1 }, new AbortController().signal).next();
      expect(first.value).toMatchObject({ seq: 9 });
    });

    test('a first local read goes to node 3, although another node answers first', async () => {
      split();
      const [old, , recovered] = nodes;
      old.status.members.length = 2;
      for (const node of nodes) node.on('get', () => ({ index: 7 }));
      // Only the check of the endpoints gets an answer. The survey before it has ended by then.
      const check = vi.spyOn(Directory.prototype, 'unknownEndpoints');
      afterThisTest(() => check.mockRestore());
      recovered.on('getStatus', () =>
        check.mock.calls.length === 0 ? new Promise(() => {}) : { status: recovered.status },
      );
      const options = { endpoints: [old.address, recovered.address], timeoutMs: 60_000, dialTimeoutMs: 60_000 };
      await connect(options).kv.get('key', { consistency: 'local' });
      expect(nodes.map((node) => node.requests('get').length)).toEqual([0, 0, 1]);
    });
  });

  test('ignores the leader of an old incarnation', async () => {
    for (const { status } of nodes) Object.assign(status, { clusterId: 'a'.repeat(32), incarnation: 2, leader: 1 });
    Object.assign(nodes[2].status, { incarnation: 1, leader: 3, role: Role.LEADER, hardState: { term: 9 } });
    for (const node of nodes) node.on('put', () => written);
    const late = connect({ endpoints: nodes.map(({ address }) => address) });
    nodes[0].on('getStatus', async () => {
      await new Promise((resolve) => setImmediate(resolve));
      return { status: nodes[0].status };
    });
    await viewCluster(late.context);
    await late.kv.put('key', '1');
    expect(nodes[2].requests('put')).toEqual([]);
  });
});
