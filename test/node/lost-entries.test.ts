import { afterEach, describe, expect, it } from 'vitest';
import { CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { MemoryCluster, type TestNode } from './memory-cluster.js';

let cluster: MemoryCluster;
afterEach(() => cluster.close());

const propose = ({ node }: TestNode) => node.propose({ kind: CommandKind.RAW, payload: new Uint8Array([1]) });
const lostBy = (id: number) => cluster.at(id).node.status().lost;

/** Three voters. Node 3 does not lead, and comes back with a disk that lacks the newest three commands. */
async function withOlderDisk(): Promise<{ readonly end: number }> {
  cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
  await cluster.onLeader(async (leader) => {
    if (leader.id === 3) await leader.node.transferLeader(1, undefined);
  });
  await cluster.onLeader((leader) => cluster.untilCaughtUp(leader, 3));
  const putBack = await cluster.copyDisk(3);
  await cluster.start(3);
  let end = 0;
  for (let count = 0; count < 3; count++) end = (await cluster.onLeader(propose)).index;
  await cluster.onLeader((leader) => cluster.untilCaughtUp(leader, 3));
  await putBack();
  await cluster.start(3);
  return { end };
}

describe('a voter that comes back with an older copy of its disk', () => {
  it('reports the lost entries and goes out of service', async () => {
    const { end } = await withOlderDisk();
    const lost = await cluster.until(() => lostBy(3));
    expect(lost).toMatchObject({ byOthers: false });
    expect(lost.last).toBeGreaterThanOrEqual(end);
    expect(lost.first).toBeLessThanOrEqual(end - 2);
    expect(cluster.at(3).node.status().leader).toBe(0);
    await expect(propose(cluster.at(3))).rejects.toMatchObject({
      code: 'E_STOPPED',
      message: `node 3 has lost entries ${lost.first} to ${lost.last}: it is out of service`,
      hint: 'raftctl member replace 3 --with HOST:PORT',
    });
    expect((await cluster.onLeader(propose)).index).toBeGreaterThan(end);
  });

  it('remembers the loss after a restart, even without peers', async () => {
    await withOlderDisk();
    const lost = await cluster.until(() => lostBy(3));
    await cluster.until(() => cluster.at(3).store.identity.lost);
    for (const id of [1, 2, 3]) await cluster.crash(id);
    await cluster.start(3);
    expect(lostBy(3)).toEqual(lost);
  });

  it('forms no majority with another voter, which reports why', async () => {
    await withOlderDisk();
    await cluster.until(() => lostBy(3));
    await cluster.crash(2);
    const { node } = cluster.at(1);
    await cluster.until(() => (node.status().leader === 0 ? true : undefined));
    const refused = propose(cluster.at(1));
    await expect(refused).rejects.toMatchObject({ code: 'E_NO_QUORUM' });
    await expect(refused).rejects.toMatchObject({
      facts: expect.arrayContaining([expect.stringMatching(/^n3 .* node 3 has lost entries \d+ to \d+: replace it$/)]),
    });
    await cluster.start(2);
    await cluster.onLeader(propose);
  });
});

describe('a cluster starts as usual', () => {
  it('when all disks are restored to the same moment', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const before = (await cluster.onLeader(propose)).index;
    const putBack = [await cluster.copyDisk(1), await cluster.copyDisk(2), await cluster.copyDisk(3)];
    for (const id of [1, 2, 3]) await cluster.start(id);
    for (let count = 0; count < 3; count++) await cluster.onLeader(propose);
    for (const put of putBack) await put();
    for (const id of [1, 2, 3]) await cluster.start(id);
    expect((await cluster.onLeader(propose)).index).toBeGreaterThan(before);
    expect([1, 2, 3].map(lostBy)).toEqual([undefined, undefined, undefined]);
  });

  it('when a voter is killed again and again while others write', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    for (let round = 0; round < 5; round++) {
      await cluster.onLeader(propose);
      const id = 1 + (round % 3);
      await cluster.crash(id);
      await cluster.onLeader(propose);
      await cluster.start(id);
    }
    await cluster.onLeader(propose);
    expect([1, 2, 3].map(lostBy)).toEqual([undefined, undefined, undefined]);
  });
});
