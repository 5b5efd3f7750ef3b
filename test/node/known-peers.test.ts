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

/** The peers known to a node that has applied a configuration with these members at index 5. */
function knowing(
  ids: readonly number[],
  { seeds = [] as string[], addedInLog = [] as readonly number[], joinError = undefined as string | undefined } = {},
): KnownPeers {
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
    ...{ applied: { configIndex: 5 }, options: { seeds }, joinError },
    core: new RawNode(defaultConfig(1, seededRandom(1), silentLogger), storage),
  });
}

const told = (configIndex: number, ...ids: number[]): PeerMembers => ({
  configIndex,
  members: ids.map((id) => ({ id, instance: `told ${id}` })),
});

test('a fresh node whose seeds have failed can be reached, until a seed names the members', () => {
  const peers = knowing([], { seeds: ['10.0.0.9:7400'], joinError: 'connection refused' });
  expect(peers.isKnown(2)).toBe(true);
  peers.hearAtSeed(told(9, 1));
  expect([1, 2].map((id) => peers.isKnown(id))).toEqual([true, false]);
});

describe('a node accepts as members', () => {
  test('the nodes in its records and its log, and no others', () => {
    const peers = knowing([1, 2, 3], { addedInLog: [4] });
    expect([1, 2, 3, 4, 9].map((id) => peers.isKnown(id))).toEqual([true, true, true, true, false]);
  });

  test('the nodes in a later configuration that a member reports', () => {
    const peers = knowing([1, 2, 3]);
    peers.hear(2, told(5, 4));
    expect(peers.isKnown(4)).toBe(false);
    peers.hear(2, told(6, 2, 4));
    expect(peers.isKnown(4)).toBe(true);
    peers.hear(3, told(7, 2, 5));
    expect([4, 5].map((id) => peers.isKnown(id))).toEqual([false, true]);
  });

  test('no node that only a non-member reports', () => {
    const peers = knowing([1, 2, 3]);
    peers.hear(9, told(2 ** 52, 8, 9));
    expect([8, 9].map((id) => peers.isKnown(id))).toEqual([false, false]);
  });

  test('every node while it is fresh, or only those that its seeds report', () => {
    expect(knowing([]).isKnown(9)).toBe(true);
    const peers = knowing([], { seeds: ['n1:7400'] });
    expect(peers.isKnown(1)).toBe(false);
    peers.hearAtSeed(told(6, 1));
    expect([1, 9].map((id) => peers.isKnown(id))).toEqual([true, false]);
  });

  test('and takes their data directories from the newest configuration', () => {
    const peers = knowing([1, 2, 3]);
    peers.hear(2, told(6, 1, 3));
    peers.hearAtSeed({ configIndex: 7, members: [{ id: 2 }] });
    expect([2, 3].map((id) => peers.find(id)?.instance)).toEqual(['own 2', 'own 3']);
    peers.hearAtSeed({ configIndex: 0, members: [] });
    expect(peers.find(3)?.instance).toBe('told 3');
  });
});

test('forged announcements do not keep a new node off the list', () => {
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

test('the clock offset of a node that asked to join follows a jump of the local clock', () => {
  const clocks = { monotonicMs: 0, wallMs: 5000 };
  const announcements = new Announcements(
    () => clocks.monotonicMs,
    () => clocks.wallMs,
  );
  announcements.add(AnnounceRequest.fromPartial({ member: { id: 4 }, wallClockMs: 5000 }));
  Object.assign(clocks, { monotonicMs: 1000, wallMs: 6000 + 60_000 });
  expect(announcements.said().get(4)?.clockOffsetMs).toBe(-60_000);
});
