import { expect, test } from 'vitest';
import { createClient } from '../../src/client/index.js';
import { Directory } from '../../src/client/routing/directory.js';
import type { Settings } from '../../src/client/routing/options.js';
import { locatesLeader } from '../../src/client/routing/survey.js';
import { NodeStatus, PeerLink } from '../../src/gen/raftctl/v1/cluster.js';
import { TransferLeaderResponse } from '../../src/gen/raftctl/v1/leader.js';
import { timeoutError } from '../../src/rpc/status-error.js';
import { afterThisTest } from '../clean-up.js';
import { errorOf, startTrio } from './fake-node.js';

const status = (id: number, applied: number, address: string) =>
  NodeStatus.fromPartial({ id, clusterId: 'c', log: { applied }, members: [{ id: 2, address }] });

test('the address of a member follows a move, but not a node that lags or a list that has not changed', () => {
  const directory = new Directory({ endpoints: ['one:1'], discover: true } as Partial<Settings> as Settings);
  directory.learn('one:1', status(1, 5, 'old:2'));
  directory.learn('proxy:2', status(2, 5, 'old:2'));
  directory.learn('one:1', status(1, 6, 'old:2'));
  expect(directory.addressOf(2)).toBe('proxy:2');
  directory.learn('one:1', status(1, 7, 'new:2'));
  directory.learn('three:3', status(3, 6, 'old:2'));
  expect(directory.addressOf(2)).toBe('new:2');
});

test('a removed member is forgotten, unless it is at an endpoint', () => {
  const directory = new Directory({ endpoints: ['n1:1', 'n2:1'], discover: true } as Partial<Settings> as Settings);
  const learn = (applied: number, ids: number[]) => {
    const members = ids.map((id) => ({ id, address: `n${id}:1` }));
    directory.learn('n1:1', NodeStatus.fromPartial({ id: 1, clusterId: 'c', log: { applied }, members }));
  };
  learn(5, [1, 2, 3]);
  learn(9, [1, 4]);
  expect(directory.addresses()).toEqual(['n1:1', 'n2:1', 'n4:1']);
  learn(3, [1]);
  expect(directory.addressOf(4)).toBe('n4:1');
});

test('a leader hint leads to the tunnel of its node, and without discovery to nothing else', () => {
  const directory = new Directory({ endpoints: ['tunnel:2'], discover: false } as Partial<Settings> as Settings);
  directory.learn('tunnel:2', status(2, 5, 'far:2'));
  expect(directory.learnHint({ id: 2, address: 'far:2', term: 1 }, 'other:1')?.address).toBe('tunnel:2');
  expect(directory.learnHint({ id: 3, address: 'far:3', term: 1 }, 'other:1')).toBeUndefined();
});

test('a leader hint leaves a load balancer that once led to the leader', () => {
  const directory = new Directory({ endpoints: ['balancer:1'], discover: true } as Partial<Settings> as Settings);
  directory.learn('balancer:1', status(2, 5, 'own:2'));
  expect(directory.learnHint({ id: 2, address: 'own:2', term: 1 }, 'balancer:1')?.address).toBe('own:2');
});

test('a later incarnation at an advertised address counts only after the endpoints have lost their leader', () => {
  const directory = new Directory({ endpoints: ['tunnel:1'], discover: true } as Partial<Settings> as Settings);
  const led = (id: number, incarnation: number) => ({ ...status(id, 5, 'local:2'), leader: id, incarnation });
  directory.learn('tunnel:1', led(1, 1));
  expect(directory.learn('local:2', led(2, 2))).toBe(false);
  directory.forgetAnswer('tunnel:1');
  expect(directory.learn('local:2', led(2, 2))).toBe(true);
});

test('a survey waits for an endpoint that may be the only way to the leader', () => {
  const directory = new Directory({
    endpoints: ['tunnel:1', 'tunnel:2'],
    discover: true,
  } as Partial<Settings> as Settings);
  const follower = { ...status(1, 5, 'far:2'), leader: 2 };
  directory.learn('tunnel:1', follower);
  const answer = { address: 'tunnel:1', status: follower, rttMs: 1, clockAheadMs: 0, isForeign: false };
  expect(locatesLeader([answer], directory)).toBe(false);
  expect(locatesLeader([answer, { address: 'tunnel:2', error: timeoutError('tunnel:2', 'no') }], directory)).toBe(true);
});

test('through a tunnel to a follower, a write does not reach a restored copy at the address of the leader', async () => {
  const nodes = await startTrio();
  const [copy, follower] = nodes;
  for (const node of nodes) afterThisTest(() => node.stop());
  copy.status.incarnation++;
  copy.on('transferLeader', () => TransferLeaderResponse.create());
  const client = createClient({ endpoints: [follower.address] });
  afterThisTest(() => client.close());

  expect(await errorOf(client.transferLeader(2))).toMatchObject({ code: 'E_WRONG_CLUSTER', changed: 'no' });
  expect(copy.requests('transferLeader')).toEqual([]);

  follower.status.incarnation++;
  const asked = copy.requests('getStatus').length;
  await Promise.all(Array.from({ length: 100 }, () => client.transferLeader(2)));
  expect(copy.requests('transferLeader')).toHaveLength(100);
  expect(copy.requests('getStatus').length - asked).toBeLessThan(50);
});

test('the advertised address replaces a listed one that other nodes cannot dial, unless the client can', () => {
  const directory = new Directory({ endpoints: ['one:1'], discover: true } as Partial<Settings> as Settings);
  const addressAfter = (dialError: string | undefined) => {
    const links = [PeerLink.create({ id: 2, saysAddress: 'advertised:2', dialError })];
    directory.learn('one:1', { ...status(1, 5, 'listed:2'), links });
    return directory.addressOf(2);
  };
  expect(addressAfter(undefined)).toBe('listed:2');
  expect(addressAfter('no answer')).toBe('advertised:2');
  directory.learn('listed:2', status(2, 5, 'listed:2'));
  expect(addressAfter('no answer')).toBe('listed:2');
});

test('the endpoint of a member needs no check if the cluster reaches that member', () => {
  const directory = new Directory({ endpoints: ['n1:1', 'n2:1'], discover: true } as Partial<Settings> as Settings);
  const unprovenIf = (connected: boolean) => {
    directory.learn('n1:1', { ...status(1, 5, 'n2:1'), links: [PeerLink.create({ id: 2, connected })] });
    return directory.unprovenEndpoints();
  };
  expect(unprovenIf(true)).toEqual([]);
  expect(unprovenIf(false)).toEqual(['n2:1']);
});

test('an empty node counts as a member only if it has the data directory of that member', () => {
  const directory = new Directory({ endpoints: ['n1:1', 'tunnel:2'], discover: true } as Partial<Settings> as Settings);
  const members = [{ id: 2, address: 'listed:2', instance: 'own' }];
  directory.learn('n1:1', NodeStatus.fromPartial({ id: 1, clusterId: 'c', members }));
  directory.learn('tunnel:2', NodeStatus.fromPartial({ id: 2, address: 'listed:2', instance: 'other' }));
  expect(directory.addressOf(2)).toBe('listed:2');
  directory.learn('tunnel:2', NodeStatus.fromPartial({ id: 2, address: 'listed:2', instance: 'own' }));
  expect(directory.addressOf(2)).toBe('tunnel:2');
});

test.each([
  ['a node that has missed the removal of founder 3', false, 1, { 1: 'a', 2: 'b', 3: 'c' }],
  ['a node after all founders were replaced', false, 1, {}],
  ['a node that does not know the data directories yet', false, 1, { 1: undefined, 2: undefined }],
  ['a restored node', false, 7, { 1: 'x', 2: 'y' }],
  ['a founder with another data directory', true, 1, { 1: 'x' }],
  ['a node with other founders', true, 1, { 7: 'x' }],
])('whether %s is of another cluster: %s', (_, isOther, incarnation, instances) => {
  const founded = (byId: object) => {
    const members = Object.entries(byId).map(([id, instance]) => ({ id: Number(id), instance, addedIndex: 1 }));
    return NodeStatus.fromPartial({ clusterId: 'c', incarnation: 1, members: [...members, { id: 9, addedIndex: 50 }] });
  };
  const directory = new Directory({ endpoints: ['n1:1', 'n2:1'] } as Partial<Settings> as Settings);
  directory.learn('n1:1', founded({ 1: 'a', 2: 'b' }));
  directory.learn('n2:1', { ...founded(instances), incarnation });
  expect(directory.twoClustersError() !== undefined).toBe(isOther);
});

test('the error about two clusters lists both, also if the stale endpoint answers first', () => {
  const directory = new Directory({ endpoints: ['n1:1', 'n2:1', 'stale:1'] } as Partial<Settings> as Settings);
  directory.learn('stale:1', NodeStatus.fromPartial({ clusterId: 'b', clusterName: 'staging' }));
  for (const address of ['n2:1', 'n1:1']) {
    directory.learn(address, NodeStatus.fromPartial({ clusterId: 'a', clusterName: 'production' }));
  }
  expect(directory.twoClustersError()?.facts).toEqual([
    'stale:1 belongs to cluster b (staging)',
    'n1:1 belongs to cluster a (production)',
    'n2:1 belongs to cluster a (production)',
  ]);
});

test('a member gets its listed address back when a load balancer moves on to another node', () => {
  const directory = new Directory({ endpoints: ['balancer:1'], discover: true } as Partial<Settings> as Settings);
  directory.learn('balancer:1', status(2, 5, 'n2:1'));
  directory.learn('balancer:1', status(1, 5, 'n2:1'));
  expect([1, 2].map((id) => directory.addressOf(id))).toEqual(['balancer:1', 'n2:1']);
});

test('without discovery, the member list does not excuse an endpoint from the check before a write', () => {
  const directory = new Directory({ endpoints: ['n1:1', 'n2:1'], discover: false } as Partial<Settings> as Settings);
  directory.learn('n1:1', status(1, 5, 'n2:1'));
  expect([directory.unknownEndpoints(), directory.addressOf(2)]).toEqual([['n2:1'], undefined]);
});
