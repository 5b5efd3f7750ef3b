import { expect, test } from 'vitest';
import { Directory } from '../../src/client/routing/directory.js';
import type { Settings } from '../../src/client/routing/options.js';
import { NodeStatus } from '../../src/gen/raftctl/v1/cluster.js';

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
