import assert from 'node:assert/strict';
import { EMPTY, type Message, MessageType } from '../../raft/index.js';
import { type Cases, Group, type StorageHarness, toBytes } from './group.js';

/** A group in which node 3 has missed the commands `a` and `b`. */
async function withLaggard(harness: StorageHarness): Promise<Group> {
  const group = await Group.ofThree(harness);
  group.delivers = ({ to }) => to !== 3;
  await group.propose('a');
  await group.propose('b');
  group.delivers = () => true;
  return group;
}

/** Makes the leader send a snapshot, and takes it off the network. */
async function interceptSnapshot(group: Group): Promise<Message> {
  await group.member(1).snapshotAndCompact();
  let held: Message | undefined;
  group.delivers = (message) => {
    if (message.msgType === MessageType.SNAPSHOT) held = message;
    return message !== held;
  };
  await group.tick(4);
  return held ?? assert.fail('the leader got no snapshot from its storage');
}

/** Adds two voters, which takes a joint configuration. */
async function grow(group: Group): Promise<void> {
  for (const id of [4, 5]) await group.start(id);
  group.member(1).node.proposeMembershipChange({ voters: [1, 2, 3, 4, 5] });
  await group.expectAgreement('ab', [1, 2, 3, 4, 5]);
}

/** Repeats a story. Node 3 crashes after its first write, then after its second, and so on. */
async function crashAtEachWrite(harness: StorageHarness, story: (group: Group) => Promise<void>): Promise<void> {
  for (let writes = 1; ; writes++) {
    const group = await withLaggard(harness);
    group.member(3).writesLeft = writes;
    await story(group);
    if (group.member(3).writesLeft > 0) return;
  }
}

/** Faults that a group must survive on any storage. */
export const faultCases: Cases = {
  async 'a lost snapshot is sent again'(harness) {
    const group = await withLaggard(harness);
    await interceptSnapshot(group);
    await group.expectAgreement('ab', [1, 2, 3], 50);
  },

  async 'the leader compacts again while a snapshot travels'(harness) {
    const group = await withLaggard(harness);
    const snapshot = await interceptSnapshot(group);
    await group.propose('c');
    await group.member(1).snapshotAndCompact();
    group.member(3).node.step(snapshot);
    await group.expectAgreement('abc');
  },

  async 'a follower waits if the log is compacted without a snapshot'(harness) {
    const group = await withLaggard(harness);
    await group.member(1).storage.compact(group.member(1).applied);
    await group.tick(20);
    await group.propose('c');
    await group.member(1).snapshotAndCompact();
    await group.expectAgreement('abc');
  },

  async 'a follower waits if the log is compacted past the snapshot'(harness) {
    const group = await withLaggard(harness);
    const leader = group.member(1);
    await leader.storage.createSnapshot(2, leader.node.raft.tracker.toConfState(), toBytes('a'));
    await leader.storage.compact(3);
    await group.tick(20);
    await group.propose('c');
    await leader.snapshotAndCompact();
    await group.expectAgreement('abc');
  },

  'a node crashes between the configuration and the applied index': (harness) => crashAtEachWrite(harness, grow),

  'a node crashes between the applied index and the configuration': (harness) =>
    crashAtEachWrite(harness, (group) => {
      group.member(3).storesAppliedFirst = true;
      return grow(group);
    }),

  'a node crashes between snapshot, hard state and state': (harness) =>
    crashAtEachWrite(harness, async (group) => {
      await group.member(1).snapshotAndCompact();
      await group.propose('c');
      await group.expectAgreement('abc', [1, 2, 3], 50);
    }),

  async 'the application reuses the buffer of a proposal'(harness) {
    const group = await Group.ofThree(harness);
    const buffer = new Uint8Array(1);
    for (const letter of toBytes('abc')) group.member(1).node.propose(EMPTY, buffer.fill(letter));
    await group.expectAgreement('abc');
  },

  async 'members join a group that has no snapshot'(harness) {
    await grow(await withLaggard(harness));
  },

  async 'members join from a snapshot that does not list them'(harness) {
    const group = await withLaggard(harness);
    await group.member(1).snapshotAndCompact();
    await grow(group);
  },

  async 'all nodes lose their state, and rebuild it from snapshot and log'(harness) {
    const group = await withLaggard(harness);
    await group.member(1).snapshotAndCompact();
    await grow(group);
    await group.propose('c');
    const ids = [1, 2, 3, 4, 5];
    for (const id of ids) await Object.assign(group.member(id), { state: '', applied: 0 }).restart(harness);
    await group.expectAgreement('abc', ids, 50);
  },
};
