import { describe, expect, test } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { message, Network, standing } from './network.js';

/** Puts all nodes into a term that no election has led to, as if an earlier version had taken it. */
function spoil(network: Network, ids: readonly number[], term: number): void {
  for (const id of ids) {
    const { storage } = network.peer(id);
    storage.setHardState({ ...storage.initialState().hardState, term, vote: 0 });
    network.powerCycle(id);
  }
}

/** Node 1 leads three voters. */
function group(): Network {
  const network = Network.ofVoters(3, { preVote: true });
  network.campaign(1);
  network.propose(1, 'a');
  return network;
}

describe('an implausible term', () => {
  test('is refused, and elections continue', () => {
    const network = group();
    const types = [
      MessageType.HEARTBEAT,
      MessageType.REQUEST_VOTE,
      MessageType.APPEND_RESPONSE,
      MessageType.TIMEOUT_NOW,
    ];
    for (const msgType of types) {
      for (const to of [1, 2]) {
        const forged = message(msgType, { from: 3, to, term: 2 ** 52 });
        expect(() => network.node(to).step(forged)).toThrow('malformed message: term 4503599627370496');
      }
    }
    network.campaign(2);
    network.propose(2, 'b');
    expect(network.node(2).raft).toMatchObject({ role: 'leader', term: 2 });
    expect(network.peer(1).commands).toEqual(['a', 'b']);
  });

  test('does not stop a group that is already in it, and new members can join', () => {
    const network = group();
    spoil(network, [1, 2, 3], 2 ** 52);
    network.tick(1, 20);
    network.campaign(1);
    expect(network.node(1).raft).toMatchObject({ role: 'leader', term: 2 ** 52 + 1 });
    network.addStranger(4);
    network.node(1).proposeMembershipChange({ voters: [1, 2, 3], learners: [4] });
    network.settle();
    network.propose(1, 'b');
    expect(network.peer(4).commands).toEqual(['a', 'b']);
  });

  test('is ignored in a reported commit, which would block all votes', () => {
    const network = group();
    network.node(2).hearCommitted({ index: 1, term: 2 ** 52 });
    network.node(3).hearCommitted({ index: 1, term: 2 ** 52 });
    network.campaign(2);
    expect(standing(network)[1]).toBe('leader of 2');
  });
});

describe('nodes whose terms are far apart', () => {
  const STEP = 2 ** 20;
  const ids = [1, 2, 3];
  const heartbeat = (term: number) => message(MessageType.HEARTBEAT, { from: 3, to: 2, term });

  function inTerms(terms: readonly number[], preVote = true): Network {
    const network = Network.ofVoters(3, { preVote, checkQuorum: true });
    network.tolerated.add('malformed-message');
    network.campaign(1);
    network.propose(1, 'a');
    for (const [at, term] of terms.entries()) spoil(network, [at + 1], term);
    return network;
  }

  function wait(network: Network, electionTimeouts: number): void {
    for (let tick = 0; tick < 10 * electionTimeouts; tick++) for (const id of ids) network.tick(id);
  }

  test.each([
    ['all differ', [3_145_703, 6_291_401, 3], true],
    ['all differ, without pre-vote', [3_145_703, 6_291_401, 3], false],
    ['one is ahead', [3, 3, 6 * STEP], true],
    ['one lags', [6 * STEP, 6 * STEP, 3], true],
  ])('follow one leader again if %s', (_, terms, preVote) => {
    const network = inTerms(terms, preVote);
    wait(network, 20);
    network.propose(network.leader.raft.id, 'b');
    for (const id of ids) expect(network.peer(id).commands).toEqual(['a', 'b']);
  });

  test('elect and keep a leader while a minority stays in an absurd term', () => {
    const network = inTerms([3, 3, 2 ** 52]);
    wait(network, 100);
    expect(network.leader.raft.term).toBe(4);
  });

  test('cannot be pushed by more than one step per election timeout', () => {
    const network = inTerms([]);
    const { raft } = network.node(2);
    for (let timeouts = 1; timeouts <= 5; timeouts++) {
      for (let burst = 0; burst < 10; burst++) network.deliver(heartbeat(raft.term + STEP - 10));
      expect(Math.round(raft.term / STEP)).toBe(timeouts);
      network.tick(2, 10);
    }
  });

  test('return to the normal limit after an absurd message', () => {
    const network = inTerms([]);
    network.deliver(heartbeat(2 ** 52));
    wait(network, 2);
    network.deliver(heartbeat(2 + STEP));
    expect(standing(network)).toEqual(['leader of 1', 'follower of 1', 'follower of 1']);
  });
});
