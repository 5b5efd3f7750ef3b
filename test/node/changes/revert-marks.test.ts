import { expect, onTestFinished, test, vi } from 'vitest';
import { features } from '../../../src/base/peer-facts.js';
import { MemoryCluster } from '../memory-cluster.js';
import { change, lead, sets } from './changes.js';

test.each([
  ['has its mark if all members support that', [...features], 'EARLIER'],
  ['has no mark if a member would drop it', features.filter((feature) => feature !== 'revert-marks'), undefined],
])('the record of a revert %s', async (_, announced, mark) => {
  const cluster = await MemoryCluster.bootstrapped([1, 2, 3, 4]);
  onTestFinished(() => cluster.close());
  const leader = await lead(cluster, 1);
  const identity = cluster.network.ends.get(2)!.identity!;
  vi.spyOn(identity, 'abilities', 'get').mockReturnValue({ ...identity.abilities, features: announced });

  await change(leader, { voters: sets(1, 2, 3), reverts: 'EARLIER' });
  expect(leader.node.listChanges(0).map(({ request }) => request?.reverts)).toEqual([mark]);
});
