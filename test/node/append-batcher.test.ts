import { expect, it } from 'vitest';
import { type Message, MessageType } from '../../src/gen/raft/v1/raft.js';
import { AppendBatcher, heldBytesMax } from '../../src/node/loop/append-batcher.js';
import { bytes, entry, message, withLogs } from '../raft/network.js';

const readerTicks = 10;

/** Node 1 leads. Node 3 was slow once, so entry 2 was committed without it, and its answer is still in flight. */
function withSpareFollower() {
  const network = withLogs([[], [], []], { skipBcastCommit: true });
  const batcher = new AppendBatcher(readerTicks, () => true);
  const leader = network.node(1);
  const stalled = new Set([3]);
  const sent: string[] = [];
  const send = (messages: readonly Message[]) => {
    for (const outgoing of messages) {
      const { to, entries, msgType } = outgoing;
      if (msgType === MessageType.APPEND) sent.push(`${entries.map(({ index }) => index)} to ${to}`);
      network.node(to).step(outgoing);
      for (const answer of stalled.has(to) ? [] : network.peer(to).work()) {
        network.node(answer.to).step(answer);
        batcher.onProgress(leader.raft);
      }
    }
    if (leader.hasReady()) send(batcher.filter(network.peer(1).work(), leader.raft));
  };
  const write = (value = 'x') => {
    leader.propose(bytes(''), bytes(value));
    send([]);
  };
  network.campaign(1);
  write();
  stalled.clear();
  sent.length = 0;
  return { network, batcher, leader, stalled, sent, send, write, release: () => send(batcher.release(leader.raft)) };
}

it('the quorum gets each entry at once, and a spare follower gets them in one append', () => {
  const { network, batcher, leader, sent, write, release } = withSpareFollower();
  for (let count = 0; count < 3; count++) write();
  expect(leader.raft.raftLog.committed).toBe(5);
  expect([2, 3].map((id) => batcher.heldEntries(id))).toEqual([0, 3]);
  release();
  expect(sent).toEqual(['3 to 2', '4 to 2', '5 to 2', '3,4,5 to 3']);
  expect(network.node(3).raft.raftLog.committed).toBe(5);
});

it('a follower that answers just after the commit is spare, until a tick lets it compete again', () => {
  const { batcher, leader, sent, write, release } = withSpareFollower();
  write();
  release();
  batcher.onTick();
  sent.length = 0;
  write();
  expect(leader.raft.tracker.get(3)?.matched).toBe(leader.raft.raftLog.committed);
  write();
  expect(sent).toEqual(['4 to 2', '4 to 3', '5 to 2']);
});

it('a spare follower takes the place of one that stalls', () => {
  const { leader, stalled, write, release } = withSpareFollower();
  stalled.add(2);
  write();
  expect(leader.raft.raftLog.committed).toBe(2);
  release();
  write();
  expect(leader.raft.raftLog.committed).toBe(4);
});

it('a large append is not held, and does not overtake a held one', () => {
  const { sent, write } = withSpareFollower();
  write();
  write('x'.repeat(heldBytesMax));
  expect(sent).toEqual(['3 to 2', '4 to 2', '3 to 3', '4 to 3']);
});

it('a follower that reads gets the held entries, and the next ones at once until it stops reading', () => {
  const { batcher, leader, stalled, sent, send, write } = withSpareFollower();
  stalled.add(3);
  write();
  leader.step(message(MessageType.READ_INDEX, { from: 3, to: 1, entries: [entry(0, 0, 'read')] }));
  send([]);
  write();
  for (let tick = 0; tick < readerTicks; tick++) batcher.onTick();
  write();
  expect(sent).toEqual(['3 to 2', '3 to 3', '4 to 2', '4 to 3', '5 to 2']);
});

it('nothing is held while followers wait for commits', () => {
  const { batcher, leader, write } = withSpareFollower();
  leader.knobs.setSkipBcastCommit(false);
  write();
  expect(batcher.isEmpty).toBe(true);
});

it('a leadership transfer does not wait for a release', () => {
  const { network, leader, send, write } = withSpareFollower();
  write();
  leader.transferLeader(3);
  send([]);
  expect(network.node(3).raft.role).toBe('leader');
});

it('an append of an old term does not get the commit index of the next leader', () => {
  const { batcher, leader, stalled, write } = withSpareFollower();
  stalled.add(2);
  write();
  const replacement = { from: 2, to: 1, term: 2, index: 2, logTerm: 1, entries: [entry(3, 2)], commit: 3 };
  leader.step(message(MessageType.APPEND, replacement));
  expect(leader.raft.raftLog.committed).toBe(3);
  expect(batcher.release(leader.raft)).toMatchObject([{ term: 1, commit: 2, entries: [{ index: 3, term: 1 }] }]);
});
