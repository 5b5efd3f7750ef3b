import { closeSync, mkdirSync, openSync, readFileSync, writeSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { openEnvironment } from '../../src/storage/database/environment.js';
import type { LmdbStore } from '../../src/storage/index.js';
import { Journal } from '../../src/storage/journal/journal.js';
import { JOURNAL_PAGE_BYTES, recordAt } from '../../src/storage/journal/record.js';
import { replayJournal } from '../../src/storage/journal/replay.js';
import { readOffline } from '../../src/storage/offline/reading.js';
import { afterThisTest } from '../clean-up.js';
import { canListOpenFiles, openFiles } from './open-files.js';
import { bootstrappedStore, bytes, copyOf, entry, openTestStore, run, temporaryFolder, text } from './store-fixture.js';

/** A store whose database does not follow: what is written from now on is in the journal alone. */
async function storeAheadOfItsDatabase(): Promise<LmdbStore> {
  const store = await bootstrappedStore({ later: () => {} });
  for (const index of [2, 3, 4]) await store.write({ entries: [entry(index, 1)] });
  return store;
}

const dataDirOf = (store: LmdbStore) => store.status().dataDir;

/** The journal file that has records that count, and where they begin. */
function recordsIn(dataDir: string): { path: string; starts: number[] } {
  for (const name of ['journal-a', 'journal-b']) {
    const path = join(dataDir, name);
    const file = readFileSync(path);
    const starts: number[] = [];
    for (let at = 0, record = recordAt(file, 0); record !== undefined; record = recordAt(file, at)) {
      starts.push(at);
      at = record.end;
    }
    if (starts.length >= 3) return { path, starts };
  }
  throw new Error('neither file has the records of three turns');
}

/** Flips a bit in the payload of the record that begins there. */
function damage(path: string, start: number): void {
  const file = openSync(path, 'r+');
  const at = start + 30;
  writeSync(file, Buffer.from([(readFileSync(path)[at] ?? 0) ^ 1]), 0, 1, at);
  closeSync(file);
}

describe('what was flushed and is not in the database', () => {
  test('is there after a crash', async () => {
    const store = await storeAheadOfItsDatabase();
    await store.write({ entries: [], hardState: { term: 2, vote: 3, commit: 4 } });
    const again = await openTestStore(copyOf(dataDirOf(store)));
    expect([again.lastIndex(), again.initialState().hardState]).toEqual([4, { term: 2, vote: 3, commit: 4 }]);
  });

  test('is shown by who looks into the directory without starting its node', async () => {
    const store = await storeAheadOfItsDatabase();
    const last = await readOffline(copyOf(dataDirOf(store)), ({ stored }) => stored.bounds.lastIndex);
    expect(last).toBe(4);
  });

  test('is lost where it was not written to its end, and nothing else: nobody was told of it', async () => {
    const copy = copyOf(dataDirOf(await storeAheadOfItsDatabase()));
    const { path, starts } = recordsIn(copy);
    damage(path, starts.at(-1) ?? 0);
    const again = await openTestStore(copy);
    expect(again.lastIndex()).toBe(3);
    await again.write({ entries: run(4, 9, 2) });
    expect((await openTestStore(copyOf(copy))).lastIndex()).toBe(9);
  });

  test('is damaged where others are behind it: then the node does not start', async () => {
    const copy = copyOf(dataDirOf(await storeAheadOfItsDatabase()));
    const { path, starts } = recordsIn(copy);
    damage(path, starts.at(-2) ?? 0);
    await expect(openTestStore(copy)).rejects.toMatchObject({ code: 'E_CORRUPT' });
  });
});

/** A journal whose records take a page each, beside a database that has nothing of them until they are replayed. */
async function openJournal() {
  const dataDir = temporaryFolder();
  const environment = openEnvironment(dataDir);
  const { log } = environment;
  afterThisTest(() => environment.close());
  const journal = await Journal.open(dataDir, await replayJournal(dataDir, environment), environment);
  return {
    journal,
    path: join(dataDir, 'journal-a'),
    append: (key: string) => journal.append([{ table: log, key: bytes(key), value: bytes('x') }]),
    /** What the database has then. */
    replay: async () => {
      await replayJournal(dataDir, environment);
      return Array.from(log.keys(), text);
    },
  };
}

test.each([
  ['the last one before the other file goes on', JOURNAL_PAGE_BYTES],
  ['the first one of all', 0],
])('a record must be whole where others were begun behind it: %s', async (_, start) => {
  const { journal, path, append, replay } = await openJournal();
  await append('a');
  await append('b');
  journal.rotate();
  await append('c');
  await journal.close(false);
  damage(path, start);
  await expect(replay()).rejects.toMatchObject({ code: 'E_CORRUPT' });
});

describe('of two records that are under way to the disk at once', () => {
  test.each(['the same file', 'the other file'])(
    'the second one, in %s, is nothing without the first one, for good',
    async (file) => {
      const { journal, path, append, replay } = await openJournal();
      await append('a');
      const first = append('b');
      if (file === 'the other file') journal.rotate();
      await Promise.all([first, append('c')]);
      await journal.close(false);
      damage(path, JOURNAL_PAGE_BYTES);
      expect(await replay()).toEqual(['a']);
      // The same bit again: now it could be read.
      damage(path, JOURNAL_PAGE_BYTES);
      expect(await replay()).toEqual(['a']);
    },
  );

  test('the first one must be whole where a third one was begun when it was flushed', async () => {
    const { journal, path, append, replay } = await openJournal();
    await Promise.all([append('a'), append('b')]);
    await append('c');
    await journal.close(false);
    damage(path, 0);
    await expect(replay()).rejects.toMatchObject({ code: 'E_CORRUPT' });
  });
});

test('records are flushed by a call of their own where writing through leaves them in the cache of the drive', async () => {
  const store = await bootstrappedStore({ later: () => {} });
  const handle = await open(join(dataDirOf(store), 'journal-a'));
  const flushes = vi.spyOn(Object.getPrototypeOf(handle), 'datasync');
  await handle.close();
  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('darwin');
  try {
    await store.write({ entries: [entry(2, 1)] });
    expect(flushes).toHaveBeenCalled();
  } finally {
    platform.mockRestore();
    flushes.mockRestore();
  }
});

test('a journal of an earlier life, or of another database, counts for nothing', async () => {
  const store = await storeAheadOfItsDatabase();
  const [first, second] = [copyOf(dataDirOf(store)), copyOf(dataDirOf(store))];
  // Its records are in the database, and others are begun; then the old files come back.
  const again = await openTestStore(first);
  await again.write({ entries: [entry(4, 7)] });
  await again.close();
  const { path } = recordsIn(second);
  const old = readFileSync(path);
  const file = openSync(join(first, 'journal-a'), 'w');
  writeSync(file, old);
  closeSync(file);
  const last = await openTestStore(first);
  expect(last.term(4)).toBe(7);
});

test('records begin at pages of their own, however large they are', async () => {
  const store = await bootstrappedStore({ later: () => {} });
  for (const [position, length] of [10, 5000, 2_000_000, 1].entries()) {
    await store.write({ entries: [entry(position + 2, 1, 'x'.repeat(length))] });
  }
  const { starts } = recordsIn(dataDirOf(store));
  expect(starts.every((start) => start % JOURNAL_PAGE_BYTES === 0)).toBe(true);
  expect((await openTestStore(copyOf(dataDirOf(store)))).lastIndex()).toBe(5);
});

test.skipIf(!canListOpenFiles)('a journal whose second file cannot be opened leaves none open', async () => {
  const dataDir = temporaryFolder();
  const environment = openEnvironment(dataDir);
  mkdirSync(join(dataDir, 'journal-b'));
  try {
    await expect(Journal.open(dataDir, 1, environment)).rejects.toThrow('EISDIR');
    expect(openFiles()).not.toContain(join(dataDir, 'journal-a'));
  } finally {
    await environment.close();
  }
});
