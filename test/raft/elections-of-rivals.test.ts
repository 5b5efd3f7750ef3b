import { describe, expect, test } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { message, Network, standing, withLogs } from './network.js';

const settings = { preVote: true, checkQuorum: true, settleRivals: true };

test('one of two simultaneous pre-candidates gives up before they split the vote', () => {
  for (const settleRivals of [true, false]) {
    const network = Network.ofVoters(3, { preVote: true, checkQuorum: true, settleRivals });
    network.isolate(3);
    for (const id of [1, 2]) network.node(id).campaign();
    network.settle();
    expect(standing(network).slice(0, 2)).toEqual(
      settleRivals ? ['follower of 1', 'leader of 1'] : ['candidate of 1', 'candidate of 1'],
    );
  }
});

describe('a pre-candidate that cannot win does not block a rival', () => {
  test('of a higher priority', () => {
    const network = withLogs([[1], [1], [1]], settings);
    network.isolate(2);
    network.node(1).knobs.setPriority(10);
    network.campaign(3);
    expect(network.node(3).raft.role).toBe('pre-candidate');
    for (const campaignsAgain of [true, false]) {
      if (campaignsAgain) network.node(3).campaign();
      else network.tick(3, 2);
      network.campaign(1);
      expect(network.leader.raft.id).toBe(1);
    }
  });

  test('that reaches more than it does', () => {
    const network = withLogs([[1], [1], [1]], settings, 5);
    network.cut(2, 3);
    network.campaign(3);
    network.tick(3, 2);
    network.campaign(1);
    expect(network.leader.raft.id).toBe(1);
  });
});

describe('a node that is asked for its pre-vote by one with an older log', () => {
  test('campaigns at once if there is no leader', () => {
    for (const settleRivals of [true, false]) {
      const network = withLogs([[1], [1, 1]], { ...settings, settleRivals }, 3);
      network.campaign(1);
      network.tick(2);
      expect(network.node(2).raft.role).toBe(settleRivals ? 'leader' : 'follower');
    }
  });

  test('campaigns again if its own pre-vote came too early for the other', () => {
    const network = withLogs([[1], [1, 1]], settings, 3);
    network.isolate(2);
    network.campaign(2);
    network.recover();
    expect(network.node(2).raft.role).toBe('pre-candidate');
    network.campaign(1);
    network.tick(2);
    expect(network.leader.raft.id).toBe(2);
  });

  test('does not campaign while it hears from a leader', () => {
    const network = Network.ofVoters(3, settings);
    network.campaign(1);
    network.isolate(3);
    network.propose(1, 'only here and there');
    network.recover();
    // Use the same term: a request for a later term would be ignored.
    const { term } = network.node(2).raft;
    network.deliver(message(MessageType.REQUEST_PRE_VOTE, { from: 3, to: 2, term, index: 1, logTerm: 1 }));
    network.tick(2);
    expect([network.leader.raft.id, network.node(2).raft.role]).toEqual([1, 'follower']);
  });
});
