import { afterEach, describe, expect, it } from 'vitest';
import { whyNotReady } from '../../src/base/readiness.js';
import { UpdateMemberRequest } from '../../src/gen/raftctl/v1/member.js';
import { MemoryCluster } from './memory-cluster.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

const listedBy = (at: number) =>
  cluster
    .at(at)
    .node.status()
    .members.map(({ address }) => address);
const addresses = (...ports: number[]) => ports.map((port) => `127.0.0.1:${port}`);

/** All nodes know these addresses of the members. */
const untilListed = async (...ports: number[]) => {
  for (const id of [1, 2, 3]) {
    await cluster.until(() => `${listedBy(id)}` === `${addresses(...ports)}` || undefined);
  }
};

/** Starts all nodes at other addresses. */
async function startAt(...ports: number[]): Promise<void> {
  for (const id of [1, 2, 3]) await cluster.crash(id);
  for (const [at, address] of addresses(...ports).entries()) await cluster.start(at + 1, address);
}

describe('the address of a member', () => {
  it('is updated when the node restarts at a new address', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await startAt(8001, 8002, 7003);
    await untilListed(8001, 8002, 7003);
    const events = cluster.at(1).node.listEvents({ since: 0, types: [], limit: 0 }).events;
    expect(events.filter(({ cause }) => cause === 'updated').map(({ by, text }) => [by, text])).toEqual(
      expect.arrayContaining([['node 2', 'address 127.0.0.1:7002 -> 127.0.0.1:8002']]),
    );
    await cluster.until(() => cluster.at(2).store.settings.address === '127.0.0.1:8002' || undefined);
  });

  it('makes a voter not ready if no peer can dial it, unless they can dial no majority either', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const reasons = () => whyNotReady(cluster.at(2).node.status());
    await cluster.until(() => reasons().length === 0 || undefined);
    cluster.network.blockDialling(1, 2);
    expect(reasons()).toEqual([]);
    cluster.network.blockDialling(3, 2);
    expect(reasons()).toEqual(['its peers cannot dial it: raftctl doctor']);
    cluster.network.blockDialling(1, 3);
    expect(reasons()).toEqual([]);
  });

  it('can be swapped with that of another member', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await startAt(7002, 7003, 7001);
    await untilListed(7002, 7003, 7001);
  });

  it('stays as an operator set it until the node moves', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const update = UpdateMemberRequest.fromPartial({ id: 3, address: '127.0.0.1:9003' });
    await cluster.onLeader(({ node }) => node.updateMember(update));
    await startAt(7001, 7002, 7003);
    await cluster.onLeader(({ id }) => cluster.turns(id, 40));
    expect(listedBy(1)).toEqual(addresses(7001, 7002, 9003));
    // After a move, the node's own address is the newer one.
    await startAt(7001, 7002, 8003);
    await untilListed(7001, 7002, 8003);
  });
});
