import { describe, expect, test } from 'vitest';
import { Network, withLogs } from './network.js';

const settings = { preVote: true, checkQuorum: true };

/** Ticks these nodes in turn until one leads, and returns its id and the number of ticks. */
function elect(network: Network, ...ids: number[]) {
  for (let ticks = 1; ticks <= 200; ticks++) {
    for (const id of ids) network.tick(id);
    const leader = ids.find((id) => network.node(id).raft.role === 'leader');
    if (leader !== undefined) return { leader, ticks };
  }
  throw new Error('no node was elected');
}

describe('a node of higher priority', () => {
  test('votes for a newer log that is shorter than its own', () => {
    const network = withLogs(
      [
        [1, 1, 1, 1],
        [1, 2],
      ],
      settings,
      3,
    );
    network.node(1).knobs.setPriority(10);
    network.campaign(2);
    expect(network.leader.raft.id).toBe(2);
  });

  test('votes while it takes itself for a learner', () => {
    const network = Network.ofVoters(3, settings);
    network.add(Network.of({ voters: [1, 2], learners: [3] }, { ...settings, priority: 10 }).peer(3));
    network.isolate(1);
    network.campaign(2);
    expect(network.leader.raft.id).toBe(2);
  });

  test('votes after a while, if it reaches no quorum itself', () => {
    const network = Network.ofVoters(5, settings);
    network.node(1).knobs.setPriority(10);
    for (const id of [4, 5]) network.isolate(id);
    network.cut(1, 3);
    const { leader, ticks } = elect(network, 1, 2, 3);
    expect(leader).toBe(2);
    expect(ticks).toBeGreaterThan(40);

    // With a leader, its priority counts again.
    network.tick(1);
    expect(network.node(1).raft.outrankingTicks).toBeUndefined();
  });
});
