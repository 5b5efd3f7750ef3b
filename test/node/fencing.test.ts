import { afterEach, describe, expect, it } from 'vitest';
import { CheckStatus } from '../../src/gen/raftctl/v1/member.js';
import { CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { change, lead, sets } from './changes/changes.js';
import { MemoryCluster } from './memory-cluster.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

const later = 4711;

/** Node `at` meets a node that claims to be member `id` of a later incarnation, by default at that member's address. */
function meet(at: number, id: number, { address = MemoryCluster.member(id).address, isDialled = true } = {}): void {
  cluster.network.ends.get(at)?.events?.onSuperseded?.(id, later, { address, isDialled });
}

const statusOf = (id: number) => cluster.at(id).node.status();
const write = () =>
  cluster.onLeader(({ node }) => node.propose({ kind: CommandKind.RAW, payload: new Uint8Array([1]) }));

/** Restarts nodes 1 and 2 together. Node 3 stays down. */
async function startAgain(): Promise<void> {
  for (const id of [1, 2, 3]) if (cluster.nodes.has(id)) await cluster.crash(id);
  for (const id of [1, 2]) await cluster.start(id);
}

describe('a node that hears of a later incarnation of its cluster', () => {
  it('continues if it has a leader, also after that leader is lost', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    for (const id of [1, 2]) meet(id, 3);
    const { id: leader } = await cluster.leader();
    await cluster.crash(leader);
    for (const id of cluster.nodes.keys()) meet(id, leader);
    await write();
    for (const id of cluster.nodes.keys()) expect(statusOf(id).supersededBy).toBeUndefined();
  });

  it('treats it as a copy from then on, so the cluster can restart beside the copy', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    for (const id of [1, 2]) {
      await cluster.until(() => statusOf(id).leader || undefined);
      meet(id, 3);
      await cluster.until(() => cluster.at(id).store.identity.copies);
    }
    await startAgain();
    for (const id of [1, 2]) meet(id, 3);
    await write();
  });

  it('neither votes nor campaigns without a leader, is fenced off after a while, and stays so', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await startAgain();
    for (const id of [1, 2]) meet(id, 3);
    const { term } = statusOf(1).hardState ?? {};
    for (const id of [1, 2]) await cluster.until(() => cluster.at(id).store.identity.supersededBy);
    expect([statusOf(1).hardState?.term, statusOf(1).leader, statusOf(2).leader]).toEqual([term, 0, 0]);
    await startAgain();
    expect([1, 2].map((id) => statusOf(id).supersededBy)).toEqual([later, later]);
    expect(cluster.at(1).node.absence()).toBe('out-of-service');
    await expect(
      cluster.at(1).node.propose({ kind: CommandKind.RAW, payload: new Uint8Array() }),
    ).rejects.toMatchObject({
      code: 'E_STOPPED',
      hint: expect.stringContaining('raftctl node unfence'),
    });
  });

  it('still follows a leader of its own incarnation', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const { id: leader } = await cluster.leader();
    const follower = leader === 1 ? 2 : 1;
    await cluster.crash(follower);
    await cluster.start(follower);
    meet(follower, 3);
    await cluster.until(() => statusOf(follower).leader || undefined);
    await cluster.until(() => cluster.at(follower).store.identity.copies);
    expect(statusOf(follower).supersededBy).toBeUndefined();
  });

  it('only reports it if it is not at the address of a member', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await startAgain();
    for (const id of [1, 2]) {
      meet(id, 3, { isDialled: false });
      meet(id, 3, { address: '127.0.0.1:7999' });
    }
    await write();
    expect(statusOf(1).laterNodes).toEqual([
      { id: 3, address: '127.0.0.1:7003', incarnation: later },
      { id: 3, address: '127.0.0.1:7999', incarnation: later },
    ]);
  });
});

describe('a removed voter', () => {
  /** Removes node 4 while it is down, and asks to add it again. */
  async function bringBack(laterIncarnation?: number) {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3, 4]);
    const leader = await lead(cluster, 1);
    await cluster.until(() => leader.node.listMembers().members.every(({ instance }) => instance) || undefined);
    await cluster.crash(4);
    if (laterIncarnation !== undefined) cluster.network.laterIncarnations.set(4, laterIncarnation);
    await change(leader, { voters: sets(1, 2, 3) });
    const [event] = await change(leader, { voters: sets(1, 2, 3), learners: sets(4), dryRun: true });
    return event?.plan?.checks.find(({ id }) => id === 'node-identity');
  }

  it('may not return if it was last seen in a copy of the cluster', async () => {
    expect(await bringBack(later)).toMatchObject({
      status: CheckStatus.FAIL,
      message: expect.stringContaining(`${later}`),
    });
  });

  it('stays out under later leaders too, because the cluster forgets its data directory', async () => {
    await bringBack(later);
    const forgets = (id: number) => cluster.at(id).node.listMembers().removed[0]?.member?.instance === undefined;
    await cluster.until(() => [1, 2, 3].every(forgets) || undefined);
    await startAgain();
    await expect(change(await cluster.leader(), { learners: sets(4) })).rejects.toMatchObject({
      facts: [expect.stringContaining('id-reuse')],
    });
  });

  it('may return if it was only down', async () => {
    expect(await bringBack()).toMatchObject({ status: CheckStatus.OK });
    await write();
    expect(cluster.at(1).node.listMembers().removed[0]?.member?.instance).toBeDefined();
  });
});
