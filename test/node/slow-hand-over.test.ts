import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { put } from './calls.js';
import { change, peers, sets } from './changes/changes.js';
import { tickMs } from './cluster-clock.js';
import { cluster, inZones, leaderAfter, node, prefer } from './zones.js';

beforeEach(async () => {
  await inZones('abc');
  for (const id of [2, 3]) await cluster.untilCaughtUp(cluster.at(1), id);
});
afterEach(() => cluster.close());

const delay = (type: MessageType, elections: number, ...to: number[]) =>
  cluster.network.delay(type, elections * 10 * tickMs, ...to);

/** Node 1 takes writes for three election timeouts, and each commits two and a half timeouts later. */
async function fillBothLines(): Promise<Promise<unknown>[]> {
  delay(MessageType.APPEND_RESPONSE, 2.5, 1);
  const writes = [];
  for (let count = 0; count < 6; count++) {
    writes.push(put(cluster.at(1), `key-${count}`));
    await leaderAfter(0.5);
  }
  return writes;
}

test('a successor that gets the last entry late still has time for its election', async () => {
  delay(MessageType.APPEND, 0.7, 3);
  delay(MessageType.TIMEOUT_NOW, 0.7, 3);
  await put(cluster.at(1), 'a');
  expect(await node(1).transferLeader(3, 10)).toMatchObject({ to: 3 });
});

test('a leader behind full lines is drained in one attempt, after its writes have committed', async () => {
  const writes = await fillBothLines();
  const transfer = vi.spyOn(node(1)['context'].core, 'transferLeader');
  expect(await node(1).drain()).toMatchObject({ leader: 2 });
  expect(transfer).toHaveBeenCalledOnce();
  await Promise.all(writes);
});

/** Node 1 takes two writes. Node 3 gets them 1.5 and 3 election timeouts from now. */
async function trickleToNode3(): Promise<Promise<unknown>[]> {
  const writes = [];
  for (const elections of [1.5, 2.9]) {
    delay(MessageType.APPEND, elections, 3);
    writes.push(put(cluster.at(1), `key-${elections}`));
    await leaderAfter(0.1);
  }
  delay(MessageType.APPEND, 2.8, 3);
  return writes;
}

test.each([
  ['outlasts gaps of more than an election timeout between commits', 4],
  ['gives the successor as long again after the commit', 1.6],
])('a hand-over %s', async (_, commitElections) => {
  delay(MessageType.APPEND, commitElections, 2);
  const writes = await trickleToNode3();
  expect(await node(1).transferLeader(3, 10)).toMatchObject({ to: 3 });
  await Promise.all(writes);
});

test.each([
  ['after an election timeout, if no write waits', 0, 1.5],
  ['soon, even if writes wait', 5, 3.5],
])('a hand-over to a successor that gets nothing ends %s', async (_, commitElections, elections) => {
  delay(MessageType.APPEND, commitElections, 2);
  delay(MessageType.APPEND, 20, 3);
  const write = put(cluster.at(1), 'a');
  await leaderAfter(0.2);
  const failure = expect(node(1).transferLeader(3, 10)).rejects.toMatchObject({
    code: 'E_TRANSFER_TIMEOUT',
    message: expect.stringContaining('outcome checked: node 1 is still leader'),
    changed: 'no',
  });
  await leaderAfter(elections);
  expect(node(1).status().transferee).toBe(0);
  await Promise.all([failure, write]);
});

test('a transfer whose target falls silent in its campaign reports the silence and the new election', async () => {
  cluster.network.lose(MessageType.REQUEST_VOTE_RESPONSE, 3);
  cluster.network.lose(MessageType.REQUEST_PRE_VOTE_RESPONSE, 2, 3);
  cluster.network.lastSeenMs.set(3, 1400);
  await expect(node(1).transferLeader(3, 10)).rejects.toMatchObject({
    message: expect.stringContaining('outcome checked: node 1 was elected again'),
    facts: expect.arrayContaining(['node 3: connected, last heard 1.4s ago']),
    changed: 'yes',
  });
});

test('a drain that fails behind uncommitted writes names them', async () => {
  delay(MessageType.APPEND_RESPONSE, 25, 1);
  const write = put(cluster.at(1), 'a');
  await leaderAfter(0.5);
  await expect(node(1).drain()).rejects.toMatchObject({
    code: 'E_REFUSED',
    message: 'no other voter could take over from node 1: it remains the leader',
    facts: expect.arrayContaining([expect.stringContaining('earlier writes still wait')]),
  });
  await write;
});

test('a voter behind a full line may take over, if no other voter gets the entries sooner', async () => {
  const writes = await fillBothLines();
  expect(await node(1).transferLeader(3, undefined)).toMatchObject({ to: 3 });
  await Promise.all(writes);
});

test.each([
  ['a transfer', () => node(1).transferLeader(3, undefined)],
  ['a preference', () => prefer('c')],
])('%s lets writes continue until the successor has the committed entries', async (_, handOver) => {
  delay(MessageType.APPEND, 0.5, 3);
  await put(cluster.at(1), 'a');
  const handedOver = handOver();
  await leaderAfter(0.2);
  expect(node(1).status().transferee).toBe(0);
  await handedOver;
  expect(node(3).isLeader()).toBe(true);
});

test('a new leader does not refuse a plan whose successor is only a moment behind', async () => {
  delay(MessageType.APPEND, 0.5, 3);
  await put(cluster.at(1), 'a');
  await node(1).transferLeader(2, undefined);
  // The leader learns the position of node 3 before that node gets the write.
  node(2)['context'].core.raft.tracker.progress.get(3)!.matched = 1;
  const [planned] = await change(cluster.at(2), { learners: sets(4), peers: peers(4), leaderAfter: 3, dryRun: true });
  expect(planned?.plan?.checks.find(({ id }) => id === 'leader-removed')?.message).toContain('hands over to n3');
});

test('the leader can be kept in place while its link to another voter keeps breaking', async () => {
  cluster.network.flap(3, 1);
  await leaderAfter(2);
  expect(await node(1).transferLeader(1, undefined)).toMatchObject({ to: 1, unchanged: true });
});
