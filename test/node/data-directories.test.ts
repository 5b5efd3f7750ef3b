import { afterEach, describe, expect, it } from 'vitest';
import { DATA_FORMAT, features } from '../../src/base/peer-facts.js';
import { ChangeMembersRequest, ChangePhase } from '../../src/gen/raftctl/v1/member.js';
import { CommandKind } from '../../src/gen/raftctl/v1/proposal.js';
import { change as changeAt, lead, shape } from './changes/changes.js';
import { MemoryCluster, type TestNode } from './memory-cluster.js';

const abilities = { dataFormat: DATA_FORMAT, features: [...features], certificateNames: [] };

let cluster: MemoryCluster;
afterEach(() => cluster.close());

const instanceOf = (id: number) => cluster.at(id).store.identity.instance;
const propose = ({ node }: TestNode) => node.propose({ kind: CommandKind.RAW, payload: new Uint8Array([1]) });

let changes = 0;
function change(wanted: Partial<ChangeMembersRequest>): Promise<void> {
  const request = { ...ChangeMembersRequest.create(), requestId: `change-${++changes}`, ...wanted };
  return cluster.onLeader(async ({ node }) => {
    for await (const { phase } of node.changeMembers(request)) expect(phase).not.toBe(ChangePhase.FAILED);
  });
}

/** Node `id` does not lead. */
function leadsNot(id: number): Promise<void> {
  return cluster.onLeader(async (leader) => {
    if (leader.id === id) await leader.node.transferLeader(id === 1 ? 2 : 1, undefined);
  });
}

/** The tombstones that a node knows, as ids. */
const removedIn = ({ node }: TestNode) => node.listMembers().removed.map(({ member }) => member?.id);

const linkTo = ({ node }: TestNode, id: number) => node.status().links.find((link) => link.id === id);

describe('a voter that has lost its disk', () => {
  it('is refused by all peers, and does not count towards a quorum', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await cluster.wipe(3);
    const wiped = await cluster.start(3);
    for (const id of [1, 2]) {
      await cluster.until(() => linkTo(cluster.at(id), 3)?.error.includes('another data directory') || undefined);
    }
    await cluster.onLeader(propose);
    // A majority would now need the wiped node.
    await cluster.crash(2);
    await cluster.until(() => (cluster.at(1).node.status().leader === 0 ? true : undefined));
    await expect(propose(cluster.at(1))).rejects.toMatchObject({ code: 'E_NO_QUORUM' });
    expect(wiped.node.status()).toMatchObject({ clusterId: '', log: { last: 0 }, hardState: { term: 0, vote: 0 } });
    // The returning node restores the majority, with all acknowledged writes.
    const before = cluster.at(1).node.status().log?.commit ?? 0;
    await cluster.start(2);
    expect((await cluster.onLeader(propose)).index).toBeGreaterThan(before);
  });

  it('is told so when it announces itself', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const announce = (instance: string) =>
      cluster.onLeader(async ({ node }) => {
        const member = { ...MemoryCluster.member(2), instance };
        return node.announce({ member, version: '1', clusterId: '', incarnation: 1, abilities });
      });
    await expect(announce('f'.repeat(32))).rejects.toThrow('node 2 has another data directory');
    expect((await announce(instanceOf(2))).isMember).toBe(true);
  });

  it('cannot be bootstrapped into its cluster again', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const spec = cluster.at(1).node.bootstrapSpec();
    if (spec === undefined) throw new Error('node 1 was bootstrapped');
    await cluster.wipe(3);
    const { node } = await cluster.start(3);
    await expect(node.bootstrap(spec, 3)).rejects.toMatchObject({ code: 'E_REFUSED' });
    const members = spec.members.map((member) =>
      member.id === 3 ? { ...member, instance: node.status().instance } : member,
    );
    expect(() => cluster.at(1).node.prepareBootstrap({ ...spec, members }, 1)).toThrow('node 3 has another');
    expect(await cluster.at(1).node.bootstrap(spec, 1)).toBe(false);
    // Another name, unlike another directory, passes the first phase. It is never written.
    const renamed = { ...spec, members: spec.members.map((member) => ({ ...member, name: `db${member.id}` })) };
    cluster.at(1).node.prepareBootstrap(renamed, 1);
    await expect(cluster.at(1).node.bootstrap(renamed, 1)).rejects.toMatchObject({ code: 'E_ALREADY_BOOTSTRAPPED' });
  });
});

describe('the data directory of a member', () => {
  it('is known from the bootstrap on, and shown by the node and by its peers', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    const { node, id } = await cluster.leader();
    const status = node.status();
    expect(status.members.map(({ instance, hasVoted }) => [instance, hasVoted])).toEqual(
      [1, 2, 3].map((of) => [instanceOf(of), true]),
    );
    expect(status.instance).toBe(instanceOf(id));
    expect(status.links.map((link) => link.instance)).toEqual(status.links.map((link) => instanceOf(link.id)));
    const written = node.logEntries(0, Infinity, 100).map(({ summary }) => summary);
    expect(written).not.toContain('control recordInstance');
  });

  it('is recorded by the leader when a new member reports it, and only then is another one refused', async () => {
    cluster = await MemoryCluster.bootstrapped([1]);
    await cluster.start(2);
    const peers = [MemoryCluster.member(2)];
    await change({ learners: { ids: [2] }, peers });
    for (const id of [1, 2]) {
      await cluster.until(() => cluster.at(id).node.status().members[1]?.instance === instanceOf(2) || undefined);
    }
    await cluster.wipe(2);
    await cluster.start(2);
    await cluster.until(() => linkTo(cluster.at(1), 2)?.error.includes('another data directory') || undefined);
    // A learner that never voted leaves no tombstone, so its id can be reused.
    await change({ learners: { ids: [] } });
    expect(removedIn(cluster.at(1))).toEqual([]);
    await change({ learners: { ids: [2] }, peers });
    await cluster.until(() => cluster.at(1).node.status().members[1]?.instance === instanceOf(2) || undefined);
    expect(cluster.at(1).node.status().members[1]?.hasVoted).toBeUndefined();
  });

  it('is recorded for each member of a cluster that was bootstrapped without them', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3], {}, { withInstances: false });
    await cluster.until(
      () =>
        cluster
          .at(3)
          .node.status()
          .members.every((member) => member.instance === instanceOf(member.id)) || undefined,
    );
  });
});

describe('a voter that was removed', () => {
  const withoutThree = () => change({ voters: { ids: [1, 2] }, acceptRisks: [] });

  it('leaves a tombstone on every node, and comes back with its own data directory', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await leadsNot(3);
    await withoutThree();
    for (const id of [1, 2]) await cluster.until(() => removedIn(cluster.at(id)).includes(3) || undefined);
    expect(cluster.at(1).node.status().removed).toMatchObject([
      { member: { id: 3, instance: instanceOf(3), hasVoted: true } },
    ]);
    await cluster.crash(3);
    await cluster.start(3);
    await change({ voters: { ids: [1, 2, 3] }, peers: [MemoryCluster.member(3)] });
    await cluster.until(() => linkTo(cluster.at(1), 3)?.connected || undefined);
    await cluster.until(() => removedIn(cluster.at(1)).length === 0 || undefined);
    // It votes again: without one of the others it is half of the majority.
    await cluster.crash(2);
    await cluster.onLeader(propose);
  });

  it('can return even if it was a member only briefly', async () => {
    cluster = await MemoryCluster.bootstrapped([1]);
    const all = [1, 2, 3, 4, 5];
    for (const id of all.slice(1)) await cluster.start(id);
    const everybody = { voters: { ids: all }, peers: all.map((id) => MemoryCluster.member(id)) };
    await change(everybody);
    await change({ voters: { ids: [1] } });
    await change(everybody);
    await cluster.onLeader(propose);
  });

  it('is refused if it returns empty, although its id was added again', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await leadsNot(3);
    await withoutThree();
    await cluster.wipe(3);
    const wiped = await cluster.start(3);
    await change({ learners: { ids: [3] }, peers: [MemoryCluster.member(3)] });
    await cluster.until(() => linkTo(cluster.at(1), 3)?.error.includes('another data directory') || undefined);
    expect(wiped.node.status().clusterId).toBe('');
  });

  /** Returns the announcement of the wiped node. */
  async function removeAndWipeThree() {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await leadsNot(3);
    await withoutThree();
    await cluster.wipe(3);
    await cluster.start(3);
    const member = { ...MemoryCluster.member(3), instance: instanceOf(3) };
    return { member, version: '0.0.0', clusterId: '', incarnation: 1, abilities };
  }

  it('cannot be added after it announces an empty disk, unless the operator accepts the risk', async () => {
    const announcement = await removeAndWipeThree();
    const announcedAndAdded = cluster.onLeader(async ({ node }) => {
      node.announce(announcement);
      const request = { ...ChangeMembersRequest.create(), learners: { ids: [3] } };
      for await (const { phase } of node.changeMembers(request)) expect(phase).toBe(ChangePhase.PLANNED);
    });
    await expect(announcedAndAdded).rejects.toMatchObject({
      code: 'E_REFUSED',
      message: '1 check failed: id-reuse',
    });
    await cluster.onLeader(async ({ node }) => {
      node.announce(announcement);
      const request = { ...ChangeMembersRequest.create(), learners: { ids: [3] }, acceptRisks: ['id-reuse'] };
      for await (const { phase } of node.changeMembers(request)) expect(phase).not.toBe(ChangePhase.FAILED);
    });
    await cluster.until(() => cluster.at(1).node.status().members[2]?.instance === instanceOf(3) || undefined);
    expect(cluster.at(1).node.status().members[2]?.hasVoted).toBe(true);
  });

  it('is added by a repeat of the failed request, which accepts a risk that is gone by then', async () => {
    const announcement = await removeAndWipeThree();
    await cluster.crash(3);
    const leader = await cluster.leader();
    leader.node.announce(announcement);
    const wanted = { voters: { ids: [1, 2, 3] }, peers: [MemoryCluster.member(3)], acceptRisks: ['id-reuse'] };
    await expect(changeAt(leader, { ...wanted, requestId: 'first', stallMs: 50 })).rejects.toMatchObject({
      code: 'E_CHANGE_FAILED',
    });

    const otherRisk = { ...wanted, requestId: 'other', acceptRisks: ['disk-space'] };
    await expect(changeAt(leader, otherRisk)).rejects.toThrow('there is no risk disk-space');
    await cluster.start(3);
    await change(wanted);
    expect(shape(leader)).toBe('123///');
  });

  it('can return under a leader that it has never known, because a follower reports the members', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await leadsNot(3);
    await withoutThree();
    await cluster.start(4);
    await change({ voters: { ids: [1, 2, 4] }, peers: [MemoryCluster.member(4)] });
    await lead(cluster, 4);
    await change({ voters: { ids: [1, 2, 3, 4] }, peers: [MemoryCluster.member(3)] });
    await cluster.until(() => cluster.at(3).node.status().leader === 4 || undefined);
  });

  it('is told that it was removed when it starts again', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await leadsNot(3);
    await cluster.crash(3);
    await withoutThree();
    const late = await cluster.start(3);
    await cluster.until(() => linkTo(late, 1)?.error.includes('not a member of the cluster since index') || undefined);
  });
});

describe('a node that installed a snapshot', () => {
  it('has the same members and tombstones as the others', async () => {
    cluster = await MemoryCluster.bootstrapped([1, 2, 3]);
    await leadsNot(3);
    await change({ voters: { ids: [1, 2] } });
    const update = { id: 1, zone: 'a', priority: 2, ifConfigIndex: 0, by: '', reason: '' };
    await cluster.onLeader(({ node }) => node.updateMember(update));
    for (const id of [1, 2]) {
      await cluster.until(() => cluster.at(id).node.status().members[0]?.zone);
      await cluster.at(id).node.triggerSnapshot(0);
    }
    await cluster.start(4);
    await change({ learners: { ids: [4] }, peers: [MemoryCluster.member(4)] });
    for (const id of [1, 4]) await cluster.until(() => cluster.at(id).node.status().members[2]?.instance);
    expect(cluster.at(4).node.listMembers()).toEqual(cluster.at(1).node.listMembers());
    expect(cluster.at(4).node.logInfo().log.first).toBeGreaterThan(2);
    expect(removedIn(cluster.at(4))).toEqual([3]);
  });
});

it('a node of another data format can neither join nor be added', async () => {
  cluster = await MemoryCluster.bootstrapped([1]);
  const { node } = await cluster.leader();
  const newer = { ...abilities, dataFormat: 99 };
  const announcement = {
    member: MemoryCluster.member(2),
    version: '9',
    clusterId: '',
    incarnation: 1,
    abilities: newer,
  };
  expect(() => node.announce(announcement)).toThrow('node 2 has data format 99, but the cluster has');
  const add = async (...acceptRisks: string[]) => {
    const request = ChangeMembersRequest.create({ learners: { ids: [2] }, acceptRisks });
    for await (const { phase } of node.changeMembers(request)) expect(phase).toBe(ChangePhase.PLANNED);
  };
  await expect(add()).rejects.toMatchObject({ code: 'E_REFUSED' });
  await expect(add('version-compat')).rejects.toThrow('cannot be accepted as a risk');
});

describe('two bootstraps with one cluster id', () => {
  it('leave nodes that refuse each other, so the lone voter of one cannot lead the voters of the other', async () => {
    cluster = new MemoryCluster();
    const ids = [1, 2, 3];
    for (const id of ids) await cluster.start(id);
    const spec = { clusterId: 'c0ffee00'.repeat(4), name: '', members: ids.map(MemoryCluster.member) };
    await cluster.at(1).node.bootstrap({ ...spec, voters: [1], learners: [2, 3] }, 1);
    for (const id of [2, 3]) await cluster.at(id).node.bootstrap({ ...spec, voters: ids, learners: [] }, id);

    const leaderOf = (id: number) => cluster.at(id).node.status().leader;
    await cluster.until(() => (leaderOf(1) !== 0 && leaderOf(2) !== 0) || undefined);

    expect(leaderOf(2)).not.toBe(1);
    expect(cluster.at(1).node.status().links[0]?.error).toBe(
      'node 2 was bootstrapped with "voters 1,2,3", node 1 with "voters 1, learners 2,3"',
    );
  });
});
