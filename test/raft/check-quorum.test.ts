import { describe, expect, test } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { EMPTY } from '../../src/raft/messages.js';
import { message, Network, Peer, storageWith, testConfig } from './network.js';

const checkQuorum = { checkQuorum: true };

/** Ticks a node that receives no messages. */
function wait(network: Network, id: number, ticks: number): void {
  for (let i = 0; i < ticks; i++) network.node(id).tick();
}

/** Three voters; 1 leads, and all of them just heard from it. The timeouts of 2 and 3 are as long as they can be. */
function led(settings = {}): Network {
  const network = Network.ofVoters(3, { ...checkQuorum, ...settings });
  network.campaign(1);
  network.tick(1);
  for (const id of [2, 3]) network.node(id).knobs.setRandomizedElectionTimeout(19);
  return network;
}

test('a leader that is told to step down follows in its term, and a follower keeps its leader', () => {
  const network = led();
  const { term } = network.node(1).raft;
  for (const id of [1, 2]) network.node(id).stepDown();
  expect(network.node(1).raft).toMatchObject({ role: 'follower', term, vote: 1, leaderId: 0 });
  expect(network.node(2).raft.leaderId).toBe(1);
});

describe('a leader with a delayed peer', () => {
  function isolated(settings = {}): Network {
    const network = led(settings);
    network.isolate(1);
    network.node(1).knobs.setDelayedPeers([2]);
    network.tick(1, 30);
    return network;
  }

  test('keeps leading until the peer is no longer named', () => {
    const network = isolated();
    expect(network.node(1).raft.role).toBe('leader');
    network.node(1).knobs.setDelayedPeers([]);
    network.tick(1, 10);
    expect(network.node(1).raft.role).toBe('follower');
  });

  test('commits nothing, confirms no read and has no lease', () => {
    const network = isolated();
    network.node(1).readIndex(EMPTY);
    network.propose(1, 'a');
    const { raftLog, readOnly, inLease } = network.node(1).raft;
    expect([raftLog.committed, readOnly.pendingCount, inLease]).toEqual([1, 1, false]);
  });

  test('steps down in time if its reads are lease-based', () => {
    expect(isolated({ readOnlyOption: 'lease-based' }).node(1).raft.role).toBe('follower');
  });
});

describe('a leader with check-quorum', () => {
  test('keeps leading with a majority, and does not count learners or non-members', () => {
    const network = Network.of({ voters: [1, 2, 3], learners: [4, 5] }, checkQuorum);
    network.campaign(1);
    network.isolate(2);
    network.isolate(3);
    network.tick(1, 20);
    expect(network.node(1).raft.role).toBe('follower');
  });

  test('needs a majority of both halves of a joint configuration', () => {
    const network = Network.of({ voters: [1, 4, 5], votersOutgoing: [1, 2, 3] }, checkQuorum);
    network.campaign(1);
    expect(network.leader.raft.id).toBe(1);
    network.isolate(4);
    network.isolate(5);
    network.tick(1, 20);
    expect(network.node(1).raft.role).toBe('follower');
  });

  test('does not send heartbeats in the tick in which it steps down', () => {
    const network = Network.ofVoters(3, checkQuorum);
    network.campaign(1);
    wait(network, 1, 10);
    network.peer(1).work();
    wait(network, 1, 10);
    expect(network.node(1).raft.role).toBe('follower');
    const heartbeats = network
      .peer(1)
      .work()
      .filter(({ msgType }) => msgType === MessageType.HEARTBEAT);
    // Heartbeats to both peers in each of nine ticks, but not in the tenth.
    expect(heartbeats).toHaveLength(2 * 9);
    expect(network.node(1).raft.term).toBe(1);
  });

  // raft-rs: test_switching_check_quorum
  test('can switch it on and off while it leads', () => {
    const network = Network.ofVoters(3);
    network.campaign(1);
    network.isolate(1);
    network.tick(1, 40);
    expect(network.node(1).raft.role).toBe('leader');
    network.node(1).knobs.setCheckQuorum(true);
    network.tick(1, 20);
    expect(network.node(1).raft.role).toBe('follower');
  });

  // raft-rs: test_leader_stepdown_when_quorum_lost
  test('stops applying unpersisted entries when it steps down', () => {
    const network = Network.ofVoters(3, checkQuorum);
    network.campaign(1);
    network.node(1).knobs.setMaxApplyUnpersistedLogLimit(10);
    expect(network.node(1).raft.raftLog.maxApplyUnpersistedLogLimit).toBe(10);
    network.isolate(1);
    network.tick(1, 20);
    expect(network.node(1).raft.raftLog.maxApplyUnpersistedLogLimit).toBe(0);
    network.node(1).knobs.setMaxApplyUnpersistedLogLimit(10);
    expect(network.node(1).raft.raftLog.maxApplyUnpersistedLogLimit).toBe(0);
  });
});

describe('the lease that followers keep', () => {
  // raft-rs: test_leader_superseding_with_check_quorum
  test('a leader is superseded only when its lease has run out', () => {
    const network = led();
    // 3 does not hear from 1 any more, but 2 has just done so: 3 is not answered.
    network.isolate(1);
    network.campaign(3);
    expect([network.node(3).raft.role, network.node(2).raft.term]).toEqual(['candidate', 1]);
    wait(network, 2, 9);
    network.campaign(3);
    expect(network.node(3).raft.role).toBe('candidate');
    // The lease lasts for the base election timeout, not the randomised one.
    wait(network, 2, 1);
    expect(network.node(2).raft.role).toBe('follower');
    network.campaign(3);
    expect(network.node(3).raft.role).toBe('leader');
  });

  test('survives a restart with leaseOutlivesRestart', () => {
    for (const leaseOutlivesRestart of [true, false]) {
      const network = led({ leaseOutlivesRestart });
      // 2 has just answered 1, which may read by its lease; 3 does not hear from 1 any more.
      network.isolate(1);
      network.powerCycle(2);
      network.campaign(3);
      expect(network.node(3).raft.role).toBe(leaseOutlivesRestart ? 'candidate' : 'leader');
      wait(network, 2, 10);
      network.campaign(3);
      expect(network.node(3).raft.role).toBe('leader');
    }
  });

  // raft-rs: test_leader_election_with_check_quorum
  test('an election proceeds if there is no leader or its lease has expired', () => {
    const network = Network.ofVoters(3, checkQuorum);
    network.campaign(1);
    expect(network.leader.raft.id).toBe(1);
    network.node(2).knobs.setRandomizedElectionTimeout(19);
    wait(network, 2, 10);
    network.campaign(3);
    // The old leader counts its lease from its last quorum check. It ignores the request, and hears from the new
    // leader.
    expect(network.leader.raft.id).toBe(3);
    network.tick(3);
    expect(network.node(1).raft.leaderId).toBe(3);
  });

  // raft-rs: test_free_stuck_candidate_with_check_quorum
  test('a candidate stuck at a higher term is freed by the leader’s next message', () => {
    const network = led();
    network.isolate(3);
    for (let round = 0; round < 2; round++) network.campaign(3);
    network.recover();
    network.campaign(3);
    // Its requests are ignored, although its term is the highest.
    expect([1, 2, 3].map((id) => network.node(id).raft.term)).toEqual([1, 1, 4]);
    network.deliver(message(MessageType.HEARTBEAT, { from: 1, to: 3, term: 1 }));
    expect([network.node(1).raft.role, network.node(1).raft.term]).toEqual(['follower', 4]);
    network.campaign(3);
    expect(network.leader.raft.id).toBe(3);
  });

  // raft-rs: test_non_promotable_voter_with_check_quorum
  test('a node that does not know of its promotion follows, and does not campaign', () => {
    const network = Network.ofVoters(2, checkQuorum);
    network.node(2).applyConfChange({ id: 0, changeType: 1, nodeId: 2, context: EMPTY });
    expect(network.node(2).raft.promotable).toBe(false);
    network.tick(2, 30);
    expect(network.node(2).raft.role).toBe('follower');
    network.campaign(1);
    expect([network.leader.raft.id, network.node(2).raft.leaderId]).toEqual([1, 1]);
  });

  // raft-rs: test_disruptive_follower
  test('without pre-vote, a disruptive follower deposes the leader', () => {
    const network = led();
    network.node(3).knobs.setRandomizedElectionTimeout(12);
    wait(network, 3, 12);
    expect([network.node(3).raft.role, network.node(3).raft.term]).toEqual(['candidate', 2]);
    // The leader's heartbeat, which was delayed, is answered with the higher term.
    network.deliver(message(MessageType.HEARTBEAT, { from: 1, to: 3, term: 1 }));
    expect([1, 2, 3].map((id) => `${network.node(id).raft.role} of ${network.node(id).raft.term}`)).toEqual([
      'follower of 2',
      'follower of 1',
      'candidate of 2',
    ]);
  });

  // raft-rs: test_disruptive_follower_pre_vote
  test('with pre-vote it stays at its term, and the leader keeps leading', () => {
    const network = led({ preVote: true });
    network.node(3).knobs.setRandomizedElectionTimeout(12);
    wait(network, 3, 12);
    expect(network.node(3).raft.role).toBe('pre-candidate');
    network.deliver(message(MessageType.HEARTBEAT, { from: 1, to: 3, term: 1 }));
    expect([1, 2, 3].map((id) => `${network.node(id).raft.role} of ${network.node(id).raft.term}`)).toEqual([
      'leader of 1',
      'follower of 1',
      'follower of 1',
    ]);
  });

  // raft-rs: test_prevote_with_check_quorum
  test('pre-votes are refused within the lease too, but a leaderless node grants them', () => {
    const network = led({ preVote: true });
    network.isolate(1);
    network.campaign(3);
    expect(network.node(3).raft.role).toBe('pre-candidate');
    expect(network.node(2).raft.leaderId).toBe(1);
    network.node(2).forgetLeader();
    network.campaign(3);
    expect(network.leader.raft.id).toBe(3);
  });

  test('an empty response tells an old leader the new term, only with check-quorum or pre-vote', () => {
    for (const [settings, answers] of [
      [{}, 0],
      [checkQuorum, 1],
      [{ preVote: true }, 1],
    ] as const) {
      const peer = new Peer(testConfig(1, settings), storageWith({ voters: [1, 2, 3] }, [5]));
      for (const msgType of [MessageType.HEARTBEAT, MessageType.APPEND]) {
        peer.node.step(message(msgType, { from: 2, to: 1, term: 2 }));
        const sent = peer.work();
        expect(sent.map(({ msgType: type, term, index, reject }) => [type, term, index, reject])).toEqual(
          Array.from({ length: answers }, () => [MessageType.APPEND_RESPONSE, 5, 0, false]),
        );
      }
    }
  });
});
