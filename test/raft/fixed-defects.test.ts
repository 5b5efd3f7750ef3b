import { describe, expect, test } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { seededRandom } from '../../src/base/random.js';
import { ConfChangeTransition, type Message, MessageType } from '../../src/gen/raft/v1/raft.js';
import { parseConfChange } from '../../src/raft/conf-change.js';
import { defaultConfig } from '../../src/raft/config.js';
import { FatalRaftError } from '../../src/raft/errors.js';
import { MemStorage } from '../../src/raft/mem-storage.js';
import { EMPTY } from '../../src/raft/messages.js';
import { RawNode } from '../../src/raft/raw-node.js';
import { describeCommittedIndex } from '../transcripts/describe-quorum.js';
import { bytes, entry, message, Network, Peer, storageWith, testConfig } from './network.js';

const { AUTO, IMPLICIT } = ConfChangeTransition;
const change = (changes: string, transition = AUTO) => ({
  transition,
  changes: parseConfChange(changes),
  context: EMPTY,
});

/** One test for each known defect of raft-rs. */
describe('defects of raft-rs', () => {
  // In raft-rs, a removed leader fails at its next commit or write.
  test('a removed leader keeps committing and writing without a progress of its own', () => {
    const network = Network.ofVoters(3);
    network.campaign(1);
    const { node } = network.peer(1);
    node.proposeConfChange(EMPTY, change('r1'));
    for (const data of ['a', 'b']) node.propose(EMPTY, bytes(data));
    network.settle();
    expect([node.raft.role, node.raft.tracker.get(1)]).toEqual(['leader', undefined]);
    network.tick(1, 30);
    for (const id of [2, 3]) expect(network.peer(id).commands).toEqual(['a', 'b']);
  });

  // In raft-rs, `campaign` goes ahead on a node that may not lead.
  test('a node that is in no configuration does not campaign when told to', () => {
    for (const confState of [{}, { voters: [2, 3] }, { voters: [2], learners: [1] }]) {
      const peer = new Peer(testConfig(1), storageWith(confState));
      peer.node.campaign();
      expect([peer.node.raft.role, peer.node.raft.term, peer.work()]).toEqual(['follower', 0, []]);
    }
  });

  // In raft-rs, that entry waits for a heartbeat, or is never made.
  test('the entry that leaves a joint configuration goes out at once', () => {
    const network = Network.ofVoters(3);
    network.campaign(1);
    network.node(1).proposeConfChange(EMPTY, change('l3', IMPLICIT));
    network.settle();
    // No heartbeat, no further proposal.
    for (const id of [1, 2]) expect(network.node(id).raft.tracker.conf.toString()).toBe('voters=(1 2) learners=(3)');
  });

  test('and the next leader does it if the first one lost its lead before it had applied the change', () => {
    const network = Network.ofVoters(3);
    network.campaign(1);
    network.node(1).proposeConfChange(EMPTY, change('l4', IMPLICIT));
    const [append] = network
      .peer(1)
      .work()
      .filter(({ to }) => to === 2);
    network.node(2).step(append as Message);
    network.peer(2).work();
    network.isolate(1);
    network.campaign(2);
    network.tick(2, 3);
    expect(network.node(2).raft.tracker.conf.toString()).toBe('voters=(1 2 3) learners=(4)');
  });

  // In raft-rs, such a peer is probed until the next entry.
  test('an up-to-date peer that was unreachable returns to replicate after one heartbeat', () => {
    const network = Network.ofVoters(2);
    network.campaign(1);
    network.node(1).reportUnreachable(2);
    const last = network.node(1).raft.raftLog.lastIndex();
    network.tick(1);
    expect(network.node(1).raft.tracker.get(2)?.state).toBe('replicate');
    expect(network.node(1).raft.raftLog.lastIndex()).toBe(last);
  });

  // In raft-rs, each heartbeat response frees a slot.
  test('a heartbeat response frees nothing of a full window', () => {
    const network = Network.ofVoters(2, { maxInflightMsgs: 2 });
    network.campaign(1);
    network.ignore(MessageType.APPEND);
    for (const data of ['a', 'b', 'c']) network.propose(1, data);
    network.tick(1, 5);
    expect(network.node(1).raft.tracker.get(2)?.ins.count).toBe(2);
    network.recover();
    network.tick(1, 3);
    expect(network.peer(2).commands).toEqual(['a', 'b', 'c']);
  });

  // In raft-rs, it starts at entry 0.
  test('a member added to an empty log starts at the first entry', () => {
    const { node } = new Peer(testConfig(1), storageWith({ voters: [1] }));
    node.applyConfChange(change('v2'));
    expect(node.raft.raftLog.lastIndex()).toBe(0);
    expect(node.raft.tracker.get(2)?.nextIdx).toBe(1);
  });

  // In raft-rs, reads are told apart by the context of the caller.
  test('the context of a read does not decide which round a response belongs to', () => {
    const network = Network.ofVoters(3);
    network.campaign(1);
    for (const context of ['same', 'same']) network.node(1).readIndex(bytes(context));
    const rounds = network
      .peer(1)
      .work()
      .filter(({ to }) => to === 2)
      .map(({ context }) => [...context]);
    expect(rounds).toHaveLength(2);
    expect(rounds[0]).not.toEqual(rounds[1]);
    // The answer to the first round releases the first read alone.
    network
      .node(1)
      .step(
        message(MessageType.HEARTBEAT_RESPONSE, { from: 2, to: 1, term: 1, context: Uint8Array.from(rounds[0] ?? []) }),
      );
    expect(network.node(1).raft.readOnly.pendingCount).toBe(1);
  });

  // In raft-rs, the table misses a bar if indexes are equal; it is drawn as the transcripts of both projects show it.
  test('the table of a committed index draws one bar for each distinct index', () => {
    const acked = new Map([
      [1, 5],
      [2, 5],
      [3, 9],
    ]);
    expect(describeCommittedIndex([1, 2, 3], { ackedIndex: (id) => acked.get(id) }).split('\n')).toEqual([
      '       idx',
      '>        5    (id=1)',
      '>        5    (id=2)',
      'xx>      9    (id=3)',
      '',
    ]);
  });

  // In raft-rs, the documentation of `propose_conf_change` contradicts `auto_leave`.
  test('a change is left automatically exactly if its transition says so', () => {
    for (const [transition, left] of [
      [AUTO, true],
      [IMPLICIT, true],
      [ConfChangeTransition.EXPLICIT, false],
    ] as const) {
      const network = Network.ofVoters(3);
      network.campaign(1);
      network.node(1).proposeConfChange(EMPTY, change('l2 l3', transition));
      network.settle();
      expect(network.node(1).raft.tracker.conf.isJoint()).toBe(!left);
    }
  });

  // In raft-rs, a follower leaves the snapshot state only at the index of the snapshot that was sent.
  test('a peer continues if it caught up by a different snapshot than the one sent', () => {
    const network = Network.ofVoters(3);
    network.campaign(1);
    network.isolate(3);
    for (const data of ['a', 'b', 'c']) network.propose(1, data);
    network.peer(1).compact();
    network.recover();
    network.ignore(MessageType.SNAPSHOT);
    network.tick(1, 2);
    const progress = network.node(1).raft.tracker.get(3);
    expect(progress?.state).toBe('snapshot');
    progress?.becomeSnapshot(99);
    network.recover();
    network
      .node(3)
      .step(
        message(MessageType.SNAPSHOT, { from: 1, to: 3, term: 1, snapshot: network.peer(1).storage.snapshot(0, 3) }),
      );
    network.settle();
    expect([progress?.state, progress?.matched]).toEqual(['replicate', 4]);
  });

  // In raft-rs, `max_apply_unpersisted_log_limit` of the configuration has no effect.
  test('the configured limit for applying unpersisted entries holds for every leader', () => {
    const network = Network.ofVoters(3, { maxApplyUnpersistedLogLimit: 7 });
    for (const id of [1, 2]) {
      network.campaign(id);
      expect(network.node(id).raft.raftLog.maxApplyUnpersistedLogLimit).toBe(7);
    }
    expect(network.node(1).raft.raftLog.maxApplyUnpersistedLogLimit).toBe(0);
  });

  // In raft-rs, the dropped change counts as pending.
  test('a change dropped by the quota does not block the next', () => {
    const network = Network.ofVoters(3, { maxUncommittedSize: 4, maxSizePerMsg: 4 });
    network.campaign(1);
    network.isolate(1);
    network.node(1).propose(EMPTY, bytes('full'));
    expect(() => network.node(1).proposeConfChange(EMPTY, change('v4'))).toThrow('raft proposal dropped');
    expect(network.node(1).raft.hasPendingConf).toBe(false);
  });

  // In raft-rs, `in_lease` looks only at the role and the option.
  test('a leader has a lease only with an active quorum and no transfer', () => {
    const network = Network.ofVoters(3, { checkQuorum: true });
    network.campaign(1);
    network.tick(1);
    expect([1, 2].map((id) => network.node(id).raft.inLease)).toEqual([true, false]);
    network.ignore(MessageType.TIMEOUT_NOW);
    network.node(1).transferLeader(2);
    expect(network.node(1).raft.inLease).toBe(false);
    network.node(1).abortLeaderTransfer();
    expect(network.node(1).raft.inLease, 'the request to campaign may still arrive').toBe(false);
    network.recover();
    network.node(1).transferLeader(2);
    network.settle();
    network.node(2).transferLeader(1);
    network.settle();
    network.tick(1);
    expect(network.node(1).raft.inLease).toBe(true);
    network.isolate(1);
    network.tick(1, 10);
    expect([network.node(1).raft.role, network.node(1).raft.inLease]).toEqual(['leader', false]);
    const without = Network.ofVoters(3);
    without.campaign(1);
    expect(without.node(1).raft.inLease).toBe(false);
  });

  // In raft-rs, `persisted + limit` overflows.
  test('an unlimited maxApplyUnpersistedLogLimit does not overflow', () => {
    const network = Network.ofVoters(3, { maxApplyUnpersistedLogLimit: Number.MAX_SAFE_INTEGER });
    network.campaign(1);
    network.propose(1, 'x');
    for (const id of [1, 2, 3]) expect(network.peer(id).commands).toEqual(['x']);
  });

  // In raft-rs, `MemStorage` forgets the term before its first entry.
  test('a follower whose log ends at the compacted index needs no snapshot', () => {
    const network = Network.ofVoters(3);
    network.campaign(1);
    network.propose(1, 'a');
    network.isolate(3);
    network.peer(1).compact();
    network.propose(1, 'b');
    network.recover();
    network.tick(1, 2);
    expect(network.peer(3).commands).toEqual(['a', 'b']);
    expect(network.sent.some(({ msgType }) => msgType === MessageType.SNAPSHOT)).toBe(false);
  });

  // In raft-rs, the error ends the process.
  test('a storage error before a campaign only prevents the campaign', () => {
    const storage = storageWith({ voters: [1, 2] }, [1, 1]);
    storage.setHardState({ term: 1, vote: 0, commit: 2 });
    const whole = storage.entries;
    storage.entries = () => {
      throw new Error('disk on fire');
    };
    const { node } = new Peer(testConfig(1), storage);
    node.campaign();
    expect([node.raft.role, node.raft.term]).toEqual(['follower', 1]);
    storage.entries = whole;
    node.campaign();
    expect(node.raft.role).toBe('candidate');
  });

  // In raft-rs, misuse of `ready` and `advance` ends the process.
  test('misuse throws a typed error and leaves the node unchanged', () => {
    const peer = new Peer(testConfig(1), storageWith({ voters: [1, 2] }));
    peer.node.step(message(MessageType.APPEND, { from: 2, to: 1, term: 1, entries: [entry(1, 1)] }));
    const ready = peer.node.ready();
    expect(() => peer.node.ready()).toThrow(FatalRaftError);
    expect(() => peer.node.onPersistReady(1)).toThrow(FatalRaftError);
    peer.write(ready);
    peer.node.advance(ready);
    expect(() => peer.node.advance(ready)).toThrow(FatalRaftError);
    expect(() => peer.node.advanceApplyTo(5)).toThrow(FatalRaftError);
    expect(peer.node.raft.raftLog.persisted).toBe(1);
  });

  // In raft-rs, peers are walked in the order of a hash map, and randomness is global.
  test('the same inputs and the same seed make the same outputs, in ascending order of the peers', () => {
    const play = () => {
      const config = defaultConfig(1, seededRandom(7), silentLogger);
      const node = new RawNode(config, MemStorage.withConfState({ voters: [9, 1, 5, 3], learners: [7, 2] }));
      for (let ticks = 0; ticks < 45; ticks++) node.tick();
      const { messages, persistedMessages, hs } = node.ready();
      return { hs, sent: [...messages, ...persistedMessages] };
    };
    expect(play()).toEqual(play());
    expect(
      play()
        .sent.map(({ to }) => to)
        .slice(0, 3),
    ).toEqual([3, 5, 9]);
  });
});

test('a defect of etcd/raft: the status tells whether a joint configuration is left automatically', () => {
  const network = Network.of({ voters: [1, 2], votersOutgoing: [1, 3], autoLeave: true });
  expect(network.node(1).status().config.autoLeave).toBe(true);
});
