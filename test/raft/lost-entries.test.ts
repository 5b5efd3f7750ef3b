import { describe, expect, test } from 'vitest';
import { MessageType } from '../../src/gen/raft/v1/raft.js';
import { RaftError } from '../../src/raft/errors.js';
import type { MemStorage } from '../../src/raft/mem-storage.js';
import { EMPTY } from '../../src/raft/messages.js';
import { bytes, Network, Peer, standing, storageWith, testConfig, withLogs } from './network.js';

const voters = [1, 2, 3];

/** Starts a node again on another disk. */
function putBack(network: Network, id: number, storage: MemStorage): void {
  network.add(new Peer(testConfig(id), storage));
}

/** The error of node `id` at the next heartbeat; undefined if it accepts it. */
function atHeartbeat(network: Network, id: number, leader = 1): RaftError | undefined {
  network.node(leader).ping();
  const heartbeat = network
    .peer(leader)
    .work()
    .find(({ to }) => to === id);
  if (heartbeat?.msgType !== MessageType.HEARTBEAT) throw new Error('no heartbeat was sent');
  try {
    network.node(id).step(heartbeat);
    return undefined;
  } catch (thrown) {
    if (thrown instanceof RaftError) return thrown;
    throw thrown;
  }
}

/** Node 1 leads three voters that all have entries 1 to 4 of term 1. */
function group(): Network {
  const network = Network.ofVoters(3);
  network.campaign(1);
  for (const data of ['a', 'b', 'c']) network.propose(1, data);
  return network;
}

describe('a follower that has lost entries is told by the next heartbeat', () => {
  test('when its disk is an older copy', () => {
    const network = group();
    putBack(network, 2, storageWith({ voters }, [1, 1]));
    expect(atHeartbeat(network, 2)).toMatchObject({ kind: 'lost-entries', first: 3, last: 4 });
  });

  test('when the entries are acknowledged and not yet committed', () => {
    const network = Network.ofVoters(5);
    network.campaign(1);
    for (const id of [3, 4, 5]) network.isolate(id);
    network.propose(1, 'a');
    expect(network.node(1).raft.raftLog.committed).toBe(1);
    putBack(network, 2, storageWith({ voters: [1, 2, 3, 4, 5] }, [1]));
    expect(atHeartbeat(network, 2)).toMatchObject({ kind: 'lost-entries', first: 2, last: 2 });
  });

  test('when the copy is longer than what was acknowledged, with entries that were replaced since', () => {
    const network = withLogs([[1], [1, 1, 1], [1]]);
    network.campaign(1);
    expect(network.node(2).raft.raftLog.lastIndex()).toBe(2);
    putBack(network, 2, storageWith({ voters }, [1, 1, 1]));
    expect(atHeartbeat(network, 2)).toMatchObject({ kind: 'lost-entries', first: 1, last: 2 });
  });
});

describe('a healthy follower is never told that it has lost entries', () => {
  test('by heartbeats that come late, repeated and in another order', () => {
    const network = group();
    network.propose(1, 'd');
    const heartbeats = network.sent.filter(({ msgType, to }) => msgType === MessageType.HEARTBEAT && to === 2);
    network.tick(1, 3);
    network.deliver(...heartbeats.reverse(), ...heartbeats);
    expect(atHeartbeat(network, 2)).toBeUndefined();
  });

  test('when a new leader has replaced entries that it had acknowledged', () => {
    const network = Network.ofVoters(5);
    network.campaign(1);
    for (const id of [3, 4, 5]) network.isolate(id);
    for (const data of ['a', 'b', 'c']) network.propose(1, data);
    network.node(1).ping();
    const late = network
      .peer(1)
      .work()
      .filter(({ to }) => to === 2);
    network.recover();
    network.isolate(1);
    network.isolate(2);
    network.campaign(3);
    network.recover();
    network.isolate(1);
    network.tick(3, 3);
    expect(network.node(2).raft.raftLog.lastIndex()).toBe(2);
    expect(atHeartbeat(network, 2, 3)).toBeUndefined();
    network.deliver(...late);
  });

  test('when it crashes before the received entries are durable', () => {
    const network = group();
    const { storage } = network.peer(2);
    network.node(1).propose(EMPTY, bytes('d'));
    for (const message of network.peer(1).work()) if (message.to === 2) network.node(2).step(message);
    // Its Ready is not written.
    expect(network.node(2).ready().entries).toHaveLength(1);
    putBack(network, 2, storage);
    expect(atHeartbeat(network, 2)).toBeUndefined();
  });

  test('when a requested snapshot replaces its log', () => {
    const network = group();
    network.node(2).requestSnapshot();
    network.peer(1).compact();
    network.settle();
    network.tick(1, 2);
    expect(network.peer(2).storage.firstIndex()).toBe(5);
    expect(atHeartbeat(network, 2)).toBeUndefined();
    network.powerCycle(2);
    expect(atHeartbeat(network, 2)).toBeUndefined();
  });

  test('when the leader crashes and leads again', () => {
    const network = group();
    network.powerCycle(1);
    network.campaign(1);
    expect(standing(network)).toEqual(['leader of 2', 'follower of 2', 'follower of 2']);
    expect(atHeartbeat(network, 2)).toBeUndefined();
  });

  test('when its id was removed and is added again, with an empty disk', () => {
    const network = group();
    network.node(1).proposeMembershipChange({ voters: [1, 3] });
    network.settle();
    network.addStranger(2);
    network.node(1).proposeMembershipChange({ voters: [1, 3], learners: [2] });
    network.settle();
    expect(atHeartbeat(network, 2)).toBeUndefined();
    expect(network.node(2).raft.raftLog.lastIndex()).toBe(6);
  });
});

describe('a group whose majority lacks committed entries', () => {
  /**
   * Node 1 has committed entries 1 to 4; node 2 never had more than the first two; node 3 has lost the last two. All
   * have just started.
   */
  const afterLoss = () =>
    withLogs([
      [1, 1, 1, 1],
      [1, 1],
      [1, 1],
    ]);

  test('does not continue once its nodes have heard of the commit', () => {
    const network = afterLoss();
    for (const id of [2, 3]) network.node(id).hearCommitted({ index: 4, term: 1 });
    network.isolate(1);
    network.campaign(2);
    expect(standing(network)).toEqual(['follower of 1', 'follower of 1', 'follower of 1']);
    network.recover();
    network.campaign(1);
    expect(standing(network)).toEqual(['leader of 2', 'follower of 2', 'follower of 2']);
    expect([2, 3].map((id) => network.node(id).raft.raftLog.lastIndex())).toEqual([5, 5]);
  });

  test('does not continue if only the candidate has not heard of the commit', () => {
    const network = afterLoss();
    network.node(3).hearCommitted({ index: 4, term: 1 });
    network.isolate(1);
    network.campaign(2);
    expect(network.node(2).raft.role).toBe('candidate');
    expect(network.node(3).raft.vote).toBe(0);
  });

  test('remembers the newest reported commit, and elects a node that has it', () => {
    const network = group();
    const { node } = network.peer(2);
    node.hearCommitted({ index: 4, term: 1 });
    node.hearCommitted({ index: 2, term: 1 });
    expect(node.raft.committedElsewhere).toEqual({ index: 4, term: 1 });
    network.campaign(2);
    expect(standing(network)).toEqual(['follower of 2', 'leader of 2', 'follower of 2']);
  });
});

describe('a node whose committed entries the leader does not have', () => {
  /** Nodes 2 and 3 have gone on from entry 2, without the entries that node 1 has committed. */
  function wentOn(): Network {
    const network = withLogs([
      [1, 1, 1, 1],
      [1, 1],
      [1, 1],
    ]);
    network.peer(1).storage.setHardState({ term: 1, vote: 0, commit: 4 });
    network.powerCycle(1);
    network.isolate(1);
    network.campaign(2);
    for (const data of ['x', 'y', 'z']) network.propose(2, data);
    network.recover();
    return network;
  }

  test('refuses the leader’s entries, and names the first conflicting index', () => {
    const network = wentOn();
    expect(() => network.tick(2, 3)).toThrow('the leader has another entry 3 than the one that is committed here');
    expect(network.node(1).raft.raftLog.term(4)).toBe(1);
  });

  test('is named by a peer that remembers what it had committed', () => {
    const { node } = wentOn().peer(2);
    expect(() => node.checkAcknowledged({ index: 4, term: 1 })).toThrow('another entry 4');
    expect(() => node.checkAcknowledged({ index: 2, term: 1 })).not.toThrow();
  });
});
