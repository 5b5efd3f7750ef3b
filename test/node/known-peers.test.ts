import { describe, expect, test } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { seededRandom } from '../../src/base/random.js';
import { ConfChangeType } from '../../src/gen/raft/v1/raft.js';
import { AnnounceRequest, Member, type PeerMembers } from '../../src/gen/raftctl/v1/member.js';
import { KnownPeers } from '../../src/node/members/known-peers.js';
import { Announcements } from '../../src/node/members/roster.js';
import { encodeConfChange } from '../../src/raft/conf-change.js';
import { defaultConfig } from '../../src/raft/config.js';
import { MemStorage } from '../../src/raft/mem-storage.js';
import { EMPTY } from '../../src/raft/messages.js';
import { RawNode } from '../../src/raft/raw-node.js';

/** What a node knows that has applied the configuration of index 5, with these members. */
function knowing(ids: readonly number[], { hasSeeds = false, addedInLog = [] as readonly number[] } = {}): KnownPeers {
  const storage = MemStorage.withConfState({ voters: ids.length > 0 ? [...ids] : [1] });
  storage.append(
    addedInLog.map((nodeId, at) => ({
      ...encodeConfChange({ changeType: ConfChangeType.ADD_LEARNER_NODE, nodeId, id: 0, context: EMPTY }),
      ...{ context: EMPTY, index: at + 1, term: 1, syncLog: false },
    })),
  );
  const members = ids.map((id) => Member.fromPartial({ id, instance: `own ${id}` }));
  return new KnownPeers({
    members,
    memberById: (id) => members.find((member) => member.id === id),
    ...{ applied: { configIndex: 5 }, options: { hasSeeds } },
    core: new RawNode(defaultConfig(1, seededRandom(1), silentLogger), storage),
  });
}

const told = (configIndex: number, ...ids: number[]): PeerMembers => ({
  configIndex,
  members: ids.map((id) => ({ id, instance: `told ${id}` })),
});

describe('a node takes for a member', () => {
  test('those of its own records and of its log, and no other', () => {
    const peers = knowing([1, 2, 3], { addedInLog: [4] });
    expect([1, 2, 3, 4, 9].map((id) => peers.isKnown(id))).toEqual([true, true, true, true, false]);
  });

  test('whom a member tells of, if its configuration is later than its own', () => {
    const peers = knowing([1, 2, 3]);
    peers.hear(2, told(5, 4));
    expect(peers.isKnown(4)).toBe(false);
    peers.hear(2, told(6, 2, 4));
    expect(peers.isKnown(4)).toBe(true);
    peers.hear(3, told(7, 2, 5));
    expect([4, 5].map((id) => peers.isKnown(id))).toEqual([false, true]);
  });

  test('no one of whom a stranger tells', () => {
    const peers = knowing([1, 2, 3]);
    peers.hear(9, told(2 ** 52, 8, 9));
    expect([8, 9].map((id) => peers.isKnown(id))).toEqual([false, false]);
  });

  test('everyone while it is fresh, or if it was given an address, those that are told there', () => {
    expect(knowing([]).isKnown(9)).toBe(true);
    const peers = knowing([], { hasSeeds: true });
    expect(peers.isKnown(1)).toBe(false);
    peers.hearAtSeed(told(6, 1));
    expect([1, 9].map((id) => peers.isKnown(id))).toEqual([true, false]);
  });

  test('and knows its data directory as of the newest configuration', () => {
    const peers = knowing([1, 2, 3]);
    peers.hear(2, told(6, 1, 3));
    peers.hearAtSeed({ configIndex: 7, members: [{ id: 2 }] });
    expect([2, 3].map((id) => peers.find(id)?.instance)).toEqual(['own 2', 'own 3']);
    peers.hearAtSeed({ configIndex: 0, members: [] });
    expect(peers.find(3)?.instance).toBe('told 3');
  });
});

test('made-up announcements do not keep a node from being listed that announces itself now', () => {
  const announcements = new Announcements(
    () => 0,
    () => 0,
  );
  for (let id = 100; id < 400; id++) announcements.add(AnnounceRequest.fromPartial({ member: { id } }));
  announcements.add(AnnounceRequest.fromPartial({ member: { id: 4 } }));
  const listed = announcements.list([]).map(({ id }) => id);
  expect(listed).toContain(4);
  expect(listed).toHaveLength(64);
});
