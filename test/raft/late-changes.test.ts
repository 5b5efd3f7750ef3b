import { expect, test } from 'vitest';
import {
  ConfChangeTransition,
  decodeConfChange,
  EMPTY,
  type Entry,
  isConfChangeEntry,
  MemStorage,
  MessageType,
  parseConfChange,
  RawNode,
} from '../../src/raft/index.js';
import { bytes, entry, message, Network, Peer, storageWith, testConfig } from './network.js';

const guarded = { guardConfChanges: true };

test('a change that is applied after a newer snapshot does not bring back the old members', () => {
  const network = Network.ofVoters(3, guarded);
  network.campaign(1);
  const slow = network.peer(3);
  const queue: Entry[] = [];
  slow.apply = ({ committedEntries }) => void queue.push(...committedEntries);
  const changeTo = (learners: number[]) => {
    network.node(1).proposeMembershipChange({ voters: [1, 2, 3], learners });
    network.settle();
  };
  changeTo([4]);
  network.isolate(3);
  changeTo([4, 5]);
  network.peer(1).compact();
  network.recover();
  network.tick(1, 2);

  const late = queue.filter(isConfChangeEntry).map((change) => slow.node.applyConfChange(decodeConfChange(change)));
  expect(late).toMatchObject([{ learners: [4, 5] }]);

  // Later changes still count.
  changeTo([5]);
  expect(slow.node.applyConfChange(decodeConfChange(queue.at(-1)!)).learners).toEqual([5]);
});

test('after a snapshot, a change without effect is not taken for the next one with the same steps', () => {
  const network = Network.ofVoters(3, guarded);
  network.isolate(3);
  network.campaign(1);
  network.peer(1).compact();
  for (const transition of [ConfChangeTransition.AUTO, ConfChangeTransition.EXPLICIT]) {
    network.node(1).proposeConfChange(EMPTY, { transition, changes: parseConfChange('v3'), context: EMPTY });
    network.settle();
  }
  network.recover();
  network.tick(1, 2);
  expect(network.peer(3).confState.votersOutgoing).toEqual([1, 2, 3]);
});

test('a change comes only in a Ready that flushes its commit index', () => {
  const storage = MemStorage.withConfState({ voters: [1] });
  const node = new RawNode({ id: 1 }, storage);
  const turn = () => {
    const ready = node.ready();
    storage.write(ready);
    return { ready, light: node.advance(ready) };
  };
  node.campaign();
  while (node.hasReady()) turn();

  node.proposeMembershipChange({ voters: [1], learners: [2] });
  expect(turn().light).toMatchObject({ commitIndex: 2, committedEntries: [] });
  expect(turn().ready).toMatchObject({ hs: { commit: 2 }, mustSync: true, committedEntries: [{ index: 2 }] });
});

test('by default, a group elects another leader after it has removed its leader', () => {
  const { stepDownOnRemoval } = new RawNode({ id: 1 }, new MemStorage()).raft.config;
  const network = Network.ofVoters(3, { stepDownOnRemoval });
  network.campaign(1);
  network.node(1).proposeMembershipChange({ voters: [2, 3] });
  network.settle();
  for (let i = 0; i < 40; i++) for (const id of [1, 2, 3]) network.tick(id);
  expect(network.leader.raft.id).not.toBe(1);
});

test('by default, a voter that has missed the commit of a removal learns it from a vote request', () => {
  const { piggybackCommit } = new RawNode({ id: 1 }, new MemStorage()).raft.config;
  const network = Network.ofVoters(4, { piggybackCommit });
  network.campaign(1);
  network.isolate(3);
  network.node(1).proposeMembershipChange({ voters: [1, 2, 3] });
  network.settle();
  // Node 3 has the change and one more entry than node 2, but no news of the commit.
  network
    .peer(3)
    .storage.append([...network.peer(1).storage.entries(2, 3, Infinity, { kind: 'gen-ready' }), entry(3, 1)]);
  network.powerCycle(3);
  network.recover();
  for (const id of [1, 4]) network.isolate(id);
  for (let i = 0; i < 100; i++) for (const id of [2, 3]) network.tick(id);
  expect(network.leader.raft.id).toBe(3);
});

test('a snapshot that is older than the applied state is followed by all later entries', () => {
  const peer = new Peer(
    testConfig(1, { applied: 5, maxApplyUnpersistedLogLimit: 10 }),
    storageWith({ voters: [1, 2] }, [1]),
  );
  const snapshot = { data: bytes('state'), metadata: { index: 3, term: 1, confState: peer.confState } };
  const entries = [entry(4, 1, 'd'), entry(5, 1, 'e')];
  peer.node.step(message(MessageType.SNAPSHOT, { from: 2, to: 1, term: 1, snapshot }));
  peer.node.step(message(MessageType.APPEND, { from: 2, to: 1, term: 1, index: 3, logTerm: 1, entries, commit: 5 }));
  peer.work();
  expect(peer.commands).toEqual(['d', 'e']);
});
