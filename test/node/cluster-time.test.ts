import { afterEach, beforeEach, expect, test } from 'vitest';
import { UpdateMemberRequest } from '../../src/gen/raftctl/v1/member.js';
import { Command, CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { KvMachine } from '../../src/kv/machine/index.js';
import { put } from './calls.js';
import { MemoryCluster, type TestNode } from './memory-cluster.js';

const yearMs = 365 * 24 * 3_600_000;

let cluster: MemoryCluster;
let leader: TestNode;
let followers: number[];

beforeEach(async () => {
  const newMachine = () => Object.assign(new KvMachine(), { isStamped: true });
  cluster = await MemoryCluster.bootstrapped([1, 2, 3], {}, { newMachine });
  leader = await cluster.leader();
  followers = [1, 2, 3].filter((id) => id !== leader.node.id);
});
afterEach(() => cluster.close());

const yearsFromNow = (timeMs = 0) => Math.round((timeMs - Date.now()) / yearMs) || 0;

/** Writes a key, and returns by how many years the time of its entry is wrong. */
async function yearsOffInLog(): Promise<number> {
  const { index } = await put(leader, 'a');
  const [written] = leader.node.logEntries(index, index, 1);
  return yearsFromNow(Command.decode(written!.entry.data).timeMs);
}

test.each([1, -1])('a leader whose clock jumps by %i year takes the time of its followers', async (years) => {
  cluster.clockAheadMs.set(leader.node.id, years * yearMs);
  expect(await yearsOffInLog()).toBe(0);
  await leader.node.updateMember(UpdateMemberRequest.fromPartial({ id: 1, zone: 'a' }));
  const { events } = leader.node.listEvents({ since: 0, types: [], limit: 1 });
  expect(events.map(({ cause, atMs }) => [cause, yearsFromNow(atMs)])).toEqual([['updated', 0]]);
});

test('followers that disagree with each other do not change the time', async () => {
  for (const [at, id] of followers.entries()) cluster.clockAheadMs.set(id, (at + 1) * yearMs);
  expect(await yearsOffInLog()).toBe(0);
});

test.each([1, -1])(
  'one follower that is %i year off does not change the time while the other is down',
  async (years) => {
    cluster.clockAheadMs.set(followers[0]!, years * yearMs);
    await cluster.crash(followers[1]!);
    expect(await yearsOffInLog()).toBe(0);
  },
);

test('the time follows a jump of all clocks', async () => {
  for (const id of [1, 2, 3]) cluster.clockAheadMs.set(id, yearMs);
  expect(await yearsOffInLog()).toBe(1);
});

test.each([1, -1])('a leader whose clock jumps by %i year keeps the time while a follower is down', async (years) => {
  await cluster.crash(followers[1]!);
  cluster.clockAheadMs.set(leader.node.id, years * yearMs);
  expect(await yearsOffInLog()).toBe(0);
});

test.each([1, -1])('a node that restarts %i year off and leads keeps the time while a voter is down', async (years) => {
  const { id } = leader.node;
  // After the restart, the time comes from the history. The first event is recorded only after the election.
  await cluster.until(() => leader.node.listEvents({ since: 0, types: [], limit: 1 }).events[0]);
  await cluster.crash(followers[1]!);
  // Only this node has the last entry, so only it can be elected.
  cluster.network.silence(id, followers[0]!);
  leader.node.propose({ kind: CommandKind.RAW, payload: Uint8Array.of(1) }).catch(() => {});
  await cluster.turns(id, 3);
  await cluster.crash(id);
  cluster.network.heal();
  cluster.clockAheadMs.set(id, years * yearMs);
  await cluster.start(id);
  leader = await cluster.leader();
  expect(leader.node.id).toBe(id);
  expect(await yearsOffInLog()).toBe(0);
  const { events } = leader.node.listEvents({ since: 0, types: [], limit: 100 });
  expect(new Set(events.map(({ atMs }) => yearsFromNow(atMs)))).toEqual(new Set([0]));
});

test('a tie keeps the latest agreed time, even if the history has no event since', async () => {
  for (const id of [1, 2, 3]) cluster.clockAheadMs.set(id, 2 * yearMs);
  expect(await yearsOffInLog()).toBe(2);
  await cluster.crash(followers[1]!);
  cluster.clockAheadMs.set(leader.node.id, yearMs);
  expect(await yearsOffInLog()).toBe(2);
});
