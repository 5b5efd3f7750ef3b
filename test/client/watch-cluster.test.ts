import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { viewCluster, watchCluster } from '../../src/client/cluster-view.js';
import type { Client } from '../../src/client/index.js';
import { openClient } from '../../src/client/library/client.js';
import { Role } from '../../src/gen/raftctl/v1/cluster.js';
import { type FakeNode, startTrio } from './fake-node.js';

let nodes: [FakeNode, FakeNode, FakeNode];
let client: Client;

beforeEach(async () => {
  nodes = await startTrio();
  client = openClient({ endpoints: [nodes[0].address], timeoutMs: 3000 });
});
afterEach(() => {
  client.close();
  for (const node of nodes) node.stop();
});

/** Streams the status continuously while a client listens. */
async function* busy(node: FakeNode, onEnd = () => {}): AsyncGenerator<object> {
  try {
    for (;;) {
      yield { status: node.status };
      await new Promise(setImmediate);
    }
  } finally {
    onEnd();
  }
}

test('a restarted node is noticed even if the others send constant updates', async () => {
  const [leader, other, late] = nodes;
  for (const node of [leader, other, late]) node.onStream('watchStatus', () => busy(node));
  late.stop();
  const stop = new AbortController();
  let isBack = false;
  for await (const sight of watchCluster(client.context, stop.signal)) {
    if (sight instanceof RaftctlError) throw sight;
    const isSeen = sight.nodes.some(({ id, status }) => id === 3 && status !== undefined);
    expect(isSeen && !isBack).toBe(false);
    if (isSeen) break;
    if (!isBack) await late.listen();
    isBack = true;
  }
  stop.abort();
});

test('the streams end when the caller aborts or stops iterating', async () => {
  const ends = nodes.map((node) => {
    const ended = Promise.withResolvers<void>();
    node.onStream('watchStatus', () => busy(node, ended.resolve));
    return ended.promise;
  });
  for await (const _ of watchCluster(client.context, new AbortController().signal)) {
    if (nodes.every((node) => node.requests('watchStatus').length > 0)) break;
  }
  await Promise.all(ends);
});

test('a watch of many nodes makes Node print no warning', async () => {
  const warn = vi.spyOn(process, 'emitWarning');
  const dead = Array.from({ length: 12 }, (_, at) => `127.0.0.${at + 2}:1`);
  const wide = openClient({ endpoints: [nodes[0].address, ...dead] });
  onTestFinished(() => wide.close());
  nodes[0].onStream('watchStatus', () => busy(nodes[0]));
  let sights = 0;
  for await (const _ of watchCluster(wide.context, new AbortController().signal)) if (++sights === 5) break;
  expect(warn).not.toHaveBeenCalled();
});

test('a clock that jumps during the watch is read again', async () => {
  const [leader] = nodes;
  let aheadMs = 0;
  const status = () => ({ status: { ...leader.status, wallClockMs: Date.now() + aheadMs } });
  leader.on('getStatus', status);
  leader.onStream('watchStatus', async function* () {
    aheadMs = 3_600_000;
    yield status();
    await Promise.withResolvers<void>().promise;
  });
  let readMs = 0;
  for await (const sight of watchCluster(client.context, new AbortController().signal)) {
    if (sight instanceof RaftctlError) throw sight;
    readMs = sight.nodes[0]?.clockAheadMs ?? 0;
    if (readMs > aheadMs / 2 && aheadMs > 0) break;
  }
  expect(Math.round(readMs / 60_000)).toBe(60);
});

test('a view that falls into a hand-over is taken again', async () => {
  for (const node of nodes) {
    const during = { ...node.status, leader: 0, role: Role.FOLLOWER };
    node.on('getStatus', () => ({ status: node.requests('getStatus').length === 1 ? during : node.status }));
  }
  expect(await viewCluster(client.context)).toMatchObject({ ledBy: { id: 1 }, absence: undefined });
});
