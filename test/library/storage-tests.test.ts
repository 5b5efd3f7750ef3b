import { describe, expect, test } from 'vitest';
import { type JournalRecord, JournalStorage } from '../../docs/examples/journal-storage.js';
import { storageTests } from '../../src/library/storage-tests/index.js';
import { CompactedError, EMPTY, MemStorage, NO_LIMIT, snapshotIndex, snapshotTerm } from '../../src/raft/index.js';

describe('MemStorage', () => {
  for (const { name, run } of storageTests({ create: () => new MemStorage(), reopen: (same) => same })) test(name, run);
});

describe('the example of a custom storage', () => {
  const over = (journal: JournalRecord[]) => Object.assign(new JournalStorage(journal), { journal });
  for (const { name, run } of storageTests({ create: () => over([]), reopen: (old) => over(old.journal) }))
    test(name, run);
});

const sound = MemStorage.prototype;
const faults: [fault: string, foundBy: string, methods: Partial<MemStorage> & ThisType<MemStorage>][] = [
  [
    'forgets the vote',
    'a vote is kept',
    {
      setHardState(hs) {
        sound.setHardState.call(this, { ...hs, vote: 0 });
      },
    },
  ],
  [
    'never truncates',
    'an entry replaces',
    {
      append(entries) {
        sound.append.call(
          this,
          entries.filter(({ index }) => index > this.lastIndex()),
        );
      },
    },
  ],
  [
    'drops contexts',
    'entries keep',
    {
      append(entries) {
        sound.append.call(
          this,
          entries.map((entry) => ({ ...entry, context: EMPTY })),
        );
      },
    },
  ],
  [
    'ignores the size limit',
    'a read keeps',
    {
      entries(low, high, _, why) {
        return sound.entries.call(this, low, high, NO_LIMIT, why);
      },
    },
  ],
  [
    'forgets the term before the log',
    'a compaction keeps',
    {
      term(index) {
        if (index > 0 && index < this.firstIndex()) throw new CompactedError();
        return sound.term.call(this, index);
      },
    },
  ],
  [
    'forgets the outgoing voters',
    'a joint',
    {
      setConfState(conf) {
        sound.setConfState.call(this, { ...conf, votersOutgoing: [] });
      },
    },
  ],
  [
    'throws its own error without a snapshot',
    'a follower waits',
    {
      snapshot() {
        return this.initialState().snapshot ?? expect.unreachable();
      },
    },
  ],
  [
    'drops the log for its own snapshot',
    'the snapshot of the initial',
    {
      applySnapshot(snapshot) {
        sound.applySnapshot.call(this, snapshot);
        Reflect.get(this, 'resetLog').call(this, snapshotIndex(snapshot), snapshotTerm(snapshot));
      },
    },
  ],
];

test.each(faults)('a storage that %s fails "%s …"', async (_, foundBy, methods) => {
  const cases = storageTests({ create: () => Object.assign(new MemStorage(), methods), reopen: (same) => same });
  await expect(cases.find(({ name }) => name.startsWith(foundBy))?.run()).rejects.toThrow();
});

test('a storage that is empty after a restart fails, and is closed', async () => {
  let closed = 0;
  const cases = storageTests({ create: () => new MemStorage(), reopen: () => new MemStorage(), close: () => closed++ });
  await expect(cases.find(({ name }) => name.startsWith('entries keep'))?.run()).rejects.toThrow();
  expect(closed).toBe(1);
});
