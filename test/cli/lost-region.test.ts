import { beforeEach, expect, test } from 'vitest';
import ClusterVerify from '../../commands/cluster/verify.js';
import Doctor from '../../commands/doctor.js';
import LogList from '../../commands/log/list.js';
import NodeDrain from '../../commands/node/drain.js';
import NodeOkToStop from '../../commands/node/ok-to-stop.js';
import SnapshotList from '../../commands/snapshot/list.js';
import { createClient } from '../../src/client/index.js';
import { GetStateHashResponse, NodeStatus, StateHashPhase } from '../../src/gen/raftctl/v1/cluster.js';
import { ListEventsResponse } from '../../src/gen/raftctl/v1/history.js';
import { PutResponse } from '../../src/gen/raftctl/v1/kv.js';
import { GetLogInfoResponse, ListEntriesResponse } from '../../src/gen/raftctl/v1/log.js';
import { DrainResponse } from '../../src/gen/raftctl/v1/node.js';
import { ListSnapshotsResponse } from '../../src/gen/raftctl/v1/snapshot.js';
import { afterThisTest } from '../clean-up.js';
import { FakeNode, startTrio } from '../client/fake-node.js';
import { documentOf, runCommand } from './run-command.js';

let nodes: [FakeNode, FakeNode, FakeNode];
let at: string[];
const never = () => new Promise<never>(() => {});

beforeEach(async () => {
  nodes = await startTrio();
  at = ['-e', nodes.map(({ address }) => address).join()];
  return () => {
    for (const node of nodes) node.stop();
  };
});

/** Drops the connection at the first call of a method, and answers the second. */
function loseFirstAnswer(node: FakeNode, method: string, answer: object): void {
  node.on(method, () => (node.requests(method).length === 1 ? 'lost' : answer));
}

test.each([
  { silent: 1, lastSeenMs: 900, ok: true },
  { silent: 1, lastSeenMs: 2000, ok: false },
  { silent: 3, lastSeenMs: 900, ok: true },
  { silent: 3, lastSeenMs: 2000, ok: false },
])('ok-to-stop counts a node behind an open link only if its pings arrive: %j', async ({ silent, lastSeenMs, ok }) => {
  const seen = {
    electionTimeoutMs: 3000,
    log: { last: 5, lastTerm: 1 },
    links: [{ id: silent, connected: true, lastSeenMs }],
  };
  for (const node of nodes) node.status = NodeStatus.create({ ...node.status, ...seen });
  nodes[silent - 1]!.stop();
  expect(documentOf(await runCommand(NodeOkToStop, 'node:ok-to-stop', ['2', '--json', ...at]))).toMatchObject({
    data: { ok },
  });
});

test('a write that waits too long for a silent endpoint is not sent, and a later one is', async () => {
  const removed = await FakeNode.start(4);
  afterThisTest(() => removed.stop());
  removed.on('getStatus', never);
  nodes[0].on('put', () => PutResponse.create());
  const client = createClient({ endpoints: [removed.address, nodes[0].address], timeoutMs: 2000, dialTimeoutMs: 2500 });
  afterThisTest(() => client.close());
  const refusal = { changed: 'no', message: `no answer from ${removed.address} in time` };
  await expect(client.kv.put('k', 'v')).rejects.toMatchObject(refusal);
  await client.kv.put('k', 'v');
  expect(nodes[0].requests('put')).toHaveLength(1);
});

test('ok-to-stop does not count a voter that was last heard before the command began', async () => {
  for (const node of nodes) node.status = NodeStatus.create({ ...node.status, log: { last: 5, lastTerm: 1 } });
  const cutMs = performance.now() - 500;
  nodes[0].on('getStatus', () => {
    const links = [{ id: 3, connected: true, lastSeenMs: Math.round(performance.now() - cutMs) }];
    return { status: NodeStatus.create({ ...nodes[0].status, links }) };
  });
  expect((await runCommand(NodeOkToStop, 'node:ok-to-stop', ['2', ...at])).stdout).toContain('there is no majority');
});

test('the doctor does not blame the address of a node that fails during the examination', async () => {
  nodes[0].on('listEvents', () => {
    nodes[2].stop();
    return ListEventsResponse.create();
  });
  const { stdout } = await runCommand(Doctor, 'doctor', at);
  expect(stdout).toContain('3 nodes checked, 2 reachable');
  expect(stdout).not.toContain('advertises');
});

test('log list reads from another node if the leader fails meanwhile', async () => {
  for (const node of nodes) {
    const { id } = node.status;
    node.on('getLogInfo', () => GetLogInfoResponse.create({ nodeId: id, log: { first: 1, last: id } }));
    node.onStream('listEntries', async function* () {
      if (id === 1) node.stop();
      else yield ListEntriesResponse.create({ entry: { index: id } });
    });
  }
  nodes[2].stop();
  expect(documentOf(await runCommand(LogList, 'log:list', ['--json', ...at]))).toMatchObject({
    data: { node: 2, last: 2, entries: [{ index: 2 }] },
  });
});

test('cluster verify starts again after a lost answer', async () => {
  loseFirstAnswer(nodes[0], 'beginStateHash', { index: 7 });
  for (const node of nodes) {
    node.on('getStateHash', () =>
      GetStateHashResponse.create({ nodeId: node.status.id, phase: StateHashPhase.DONE, hash: 'ab' }),
    );
  }
  expect(await runCommand(ClusterVerify, 'cluster:verify', at)).toMatchObject({ exitCode: 0 });
});

test('snapshot list does not wait for a silent node twice', async () => {
  for (const node of nodes) node.on('listSnapshots', () => ListSnapshotsResponse.create());
  nodes[2].on('getStatus', () => 'expired');
  expect(documentOf(await runCommand(SnapshotList, 'snapshot:list', ['--json', ...at]))).toMatchObject({
    data: { failed: [{ node: 3 }] },
  });
  expect(nodes[2].requests('listSnapshots')).toEqual([]);
});

test('a drain says why it keeps waiting', async () => {
  loseFirstAnswer(nodes[1], 'drain', DrainResponse.create());
  expect(await runCommand(NodeDrain, 'node:drain', ['2', ...at])).toMatchObject({
    exitCode: 0,
    stderr: 'no answer from node 2; trying again until --timeout\n',
  });
});
