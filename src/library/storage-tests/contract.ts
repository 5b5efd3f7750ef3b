import assert from 'node:assert/strict';
import {
  CompactedError,
  confStateEqual,
  type Entry,
  EntryType,
  emptyConfState,
  entriesSize,
  NO_LIMIT,
  SnapshotTemporarilyUnavailableError,
  type Storage,
  snapshotIndex,
  snapshotTerm,
  UnavailableError,
} from '../../raft/index.js';
import { type Cases, type StorageHarness, toBytes, toText, type WritableStorage } from './group.js';

const joint = { voters: [1, 2], votersOutgoing: [1, 3], learners: [4], learnersNext: [3], autoLeave: true };

/** Its data is not valid UTF-8. */
function entry(index: number, term: number, entryType = EntryType.NORMAL): Entry {
  return { entryType, term, index, data: Uint8Array.of(0, 0xff, index, term), context: toBytes(`id ${index}`) };
}

/** It passes index 10, which sorts before 2 as text. */
const log = () => Array.from({ length: 12 }, (_, at) => entry(at + 1, at < 2 ? 1 : 2));

function read(storage: Storage, low: number, high: number, maxBytes = NO_LIMIT): Entry[] {
  return storage.entries(low, high, maxBytes, { kind: 'gen-ready' });
}

function comparable({ entryType, term, index, data, context }: Entry) {
  assert.ok(data instanceof Uint8Array && context instanceof Uint8Array, `entry ${index} must hold Uint8Arrays`);
  return { entryType, term, index, data: [...data], context: [...context] };
}

function expectLog(storage: Storage, first: number, entries: readonly Entry[]): void {
  const last = first + entries.length - 1;
  assert.deepEqual({ first: storage.firstIndex(), last: storage.lastIndex() }, { first, last });
  if (last >= first) assert.deepEqual(read(storage, first, last + 1).map(comparable), entries.map(comparable));
  for (const { index, term } of entries) assert.equal(storage.term(index), term, `term(${index}) must be ${term}`);
  assert.throws(() => storage.term(last + 1), UnavailableError);
}

function expectSnapshot(storage: Storage, index: number, term: number): void {
  const snapshot = storage.snapshot(index, 2);
  assert.deepEqual([snapshotIndex(snapshot), snapshotTerm(snapshot), toText(snapshot.data)], [index, term, 'state']);
  assert.ok(confStateEqual(snapshot.metadata?.confState ?? emptyConfState(), joint), 'the snapshot has other members');
  assert.throws(() => storage.snapshot(index + 1, 2), SnapshotTemporarilyUnavailableError);
}

/** A node that loses its vote could vote twice in a term. */
function expectVote(storage: Storage): void {
  const { term, vote } = storage.initialState().hardState;
  assert.deepEqual({ term, vote }, { term: 3, vote: 1 }, 'the term and the vote must be kept');
}

/** A case that changes a storage that holds `log()`, and checks it before and after a restart. */
function after(change: (storage: WritableStorage) => unknown, check: (storage: Storage) => void) {
  return async (harness: StorageHarness) => {
    const storage = await harness.create();
    await storage.write({ entries: log(), hs: { term: 3, vote: 1, commit: 3 } });
    await change(storage);
    check(storage);
    check(await harness.reopen(storage));
  };
}

/** The rules of `Storage`, one at a time. */
export const contractCases: Cases = {
  async 'a new storage is empty, and index 0 has term 0'(harness) {
    const storage = await harness.create();
    expectLog(storage, 1, []);
    assert.equal(storage.term(0), 0);
    const { hardState, confState } = storage.initialState();
    assert.deepEqual({ ...hardState }, { term: 0, vote: 0, commit: 0 });
    assert.deepEqual({ ...confState }, emptyConfState());
    assert.throws(() => storage.snapshot(1, 2), SnapshotTemporarilyUnavailableError);
  },

  'entries keep their type, data and context': after(
    (storage) => storage.write({ entries: [entry(13, 3, EntryType.CONF_CHANGE_V2)] }),
    (storage) => expectLog(storage, 1, [...log(), entry(13, 3, EntryType.CONF_CHANGE_V2)]),
  ),

  'an entry replaces all entries from its index on': after(
    (storage) => storage.write({ entries: [entry(4, 3)] }),
    (storage) => expectLog(storage, 1, [...log().slice(0, 3), entry(4, 3)]),
  ),

  'each read returns a new array': after(
    (storage) => read(storage, 1, 13).pop(),
    (storage) => expectLog(storage, 1, log()),
  ),

  'a read keeps to its range and size limit, but returns at least one entry': after(
    () => {},
    (storage) => {
      const indexes = (maxBytes: number) => read(storage, 2, 6, maxBytes).map(({ index }) => index);
      assert.deepEqual(indexes(NO_LIMIT), [2, 3, 4, 5]);
      assert.deepEqual(indexes(entriesSize(log().slice(1, 3))), [2, 3]);
      assert.deepEqual(indexes(0), [2]);
    },
  ),

  'a vote is kept, also by a write without a hard state': after(
    async (storage) => {
      await storage.write({ entries: [], hs: { term: 3, vote: 2 ** 40, commit: 3 } });
      await storage.write({ entries: [entry(13, 3)] });
    },
    (storage) => assert.deepEqual({ ...storage.initialState().hardState }, { term: 3, vote: 2 ** 40, commit: 3 }),
  ),

  'a joint configuration is kept': after(
    (storage) => storage.setConfState(structuredClone(joint)),
    (storage) => assert.deepEqual({ ...storage.initialState().confState }, joint),
  ),

  'a compaction keeps the term of its last entry, the later entries, the snapshot and the vote': after(
    async (storage) => {
      await storage.createSnapshot(3, structuredClone(joint), toBytes('state'));
      await storage.compact(2);
    },
    (storage) => {
      expectLog(storage, 3, log().slice(2));
      assert.equal(storage.term(2), 1);
      assert.throws(() => storage.term(1), CompactedError);
      assert.throws(() => read(storage, 2, 4), CompactedError);
      expectSnapshot(storage, 3, 2);
      expectVote(storage);
    },
  ),

  'a compaction of entries that are already gone changes nothing': after(
    async (storage) => {
      await storage.write({ snapshot: leadersSnapshot(), entries: [entry(6, 3)] });
      await storage.compact(2);
    },
    (storage) => expectLog(storage, 6, [entry(6, 3)]),
  ),

  'a snapshot of an earlier index keeps the current configuration': after(
    async (storage) => {
      await storage.setConfState(structuredClone(joint));
      await storage.createSnapshot(3, { ...emptyConfState(), voters: [1, 3] }, toBytes('state'));
    },
    (storage) => assert.deepEqual({ ...storage.initialState().confState }, joint),
  ),

  "the leader's snapshot replaces the whole log and the configuration, but not the vote": after(
    (storage) => storage.write({ snapshot: leadersSnapshot(), entries: [] }),
    (storage) => {
      expectLog(storage, 6, []);
      assert.equal(storage.term(5), 3);
      assert.deepEqual({ ...storage.initialState().confState }, joint);
      expectSnapshot(storage, 5, 3);
      expectVote(storage);
    },
  ),

  'the snapshot of the initial state, if there is one, can be written back without losing entries': after(
    async (storage) => {
      await storage.createSnapshot(3, structuredClone(joint), toBytes('state'));
      expectLog(storage, 1, log());
      await storage.compact(3);
      await storage.write({ snapshot: storage.initialState().snapshot, entries: [] });
    },
    (storage) => expectLog(storage, 4, log().slice(3)),
  ),

  'one write holds a snapshot, later entries and a hard state': after(
    (storage) =>
      storage.write({ snapshot: leadersSnapshot(), entries: [entry(6, 4)], hs: { term: 4, vote: 2, commit: 6 } }),
    (storage) => {
      expectLog(storage, 6, [entry(6, 4)]);
      assert.deepEqual({ ...storage.initialState().hardState }, { term: 4, vote: 2, commit: 6 });
    },
  ),
};

function leadersSnapshot() {
  return { data: toBytes('state'), metadata: { index: 5, term: 3, confState: structuredClone(joint) } };
}
