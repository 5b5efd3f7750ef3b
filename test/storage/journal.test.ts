import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { constants } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { Environment, openEnvironment } from '../../src/storage/database/environment.js';
import { DiskFailure } from '../../src/storage/directory/disk-failure.js';
import type { LmdbStore } from '../../src/storage/index.js';
import { JOURNAL_FILES, Journal } from '../../src/storage/journal/journal.js';
import { JOURNAL_PAGE_BYTES, recordAt } from '../../src/storage/journal/record.js';
import { replayJournal } from '../../src/storage/journal/replay.js';
import { SETTLE_KEYS } from '../../src/storage/limits.js';
import { readOffline } from '../../src/storage/offline/reading.js';
import { afterThisTest } from '../clean-up.js';
import { canListOpenFiles, openFiles } from './open-files.js';
import {
  apply,
  bootstrappedStore,
  bytes,
  copyOf,
  entry,
  openTestStore,
  run,
  temporaryFolder,
  text,
} from './store-fixture.js';

/** A store that does not settle: later writes are only in the journal. */
async function storeAheadOfItsDatabase(): Promise<LmdbStore> {
  const store = await bootstrappedStore({ later: () => {} });
  for (const index of [2, 3, 4]) await store.write({ entries: [entry(index, 1)] });
  return store;
}

const dataDirOf = (store: LmdbStore) => store.status().dataDir;

/** The journal file with the unsettled records, and their offsets. */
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

describe('a durable but unsettled write', () => {
  test('is there after a crash', async () => {
    const store = await storeAheadOfItsDatabase();
    await store.write({ entries: [], hardState: { term: 2, vote: 3, commit: 4 } });
    const again = await openTestStore(copyOf(dataDirOf(store)));
    expect([again.lastIndex(), again.initialState().hardState]).toEqual([4, { term: 2, vote: 3, commit: 4 }]);
  });

  test('is visible to offline commands', async () => {
    const store = await storeAheadOfItsDatabase();
    const last = await readOffline(copyOf(dataDirOf(store)), ({ stored }) => stored.bounds.lastIndex);
    expect(last).toBe(4);
  });

  test('is missed if the journal was deleted after the crash, until the operator accepts the loss', async () => {
    const copy = copyOf(dataDirOf(await storeAheadOfItsDatabase()));
    for (const name of JOURNAL_FILES) rmSync(join(copy, name));
    await expect(readOffline(copy, () => {})).rejects.toThrow('journal-a is missing');
    await expect(openTestStore(copy)).rejects.toMatchObject({ code: 'E_CORRUPT' });
    for (const name of JOURNAL_FILES) writeFileSync(join(copy, name), '');
    expect((await openTestStore(copy)).lastIndex()).toBe(1);
  });

  test('is dropped alone if it is torn, because it was never acknowledged', async () => {
    const copy = copyOf(dataDirOf(await storeAheadOfItsDatabase()));
    const { path, starts } = recordsIn(copy);
    damage(path, starts.at(-1) ?? 0);
    const again = await openTestStore(copy);
    expect(again.lastIndex()).toBe(3);
    await again.write({ entries: run(4, 9, 2) });
    expect((await openTestStore(copyOf(copy))).lastIndex()).toBe(9);
  });

  test('stops the start if it is damaged and later records exist', async () => {
    const copy = copyOf(dataDirOf(await storeAheadOfItsDatabase()));
    const { path, starts } = recordsIn(copy);
    damage(path, starts.at(-2) ?? 0);
    await expect(openTestStore(copy)).rejects.toMatchObject({ code: 'E_CORRUPT' });
  });
});

describe('a transaction starts before the usual delay', () => {
  async function watchedStore() {
    const store = await bootstrappedStore({ later: () => {} });
    const transactions = vi.spyOn(Environment.prototype, 'write');
    afterThisTest(() => transactions.mockRestore());
    return { store, transactions };
  }

  test('after megabytes of large values, which share it', async () => {
    const { store, transactions } = await watchedStore();
    const append = (index: number) => store.write({ entries: [entry(index, 1, 'x'.repeat(1024 * 1024))] });
    for (const index of [2, 3, 4]) await append(index);
    expect(transactions).not.toHaveBeenCalled();
    await append(5);
    expect(transactions).toHaveBeenCalledOnce();
  });

  test('after many keys, even if their entries are small', async () => {
    const { store, transactions } = await watchedStore();
    await store.write({ entries: run(2, 3, 1) });
    await apply(store, 2, 1, Object.fromEntries(Array.from({ length: SETTLE_KEYS - 1 }, (_, key) => [key, 'x'])));
    expect(transactions).not.toHaveBeenCalled();
    await apply(store, 3, 1, { last: 'x' });
    expect(transactions).toHaveBeenCalledOnce();
  });
});

/** A journal with one page for each record. The database gets them only by a replay. */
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
    /** Returns the keys in the database afterwards. */
    replay: async () => {
      await replayJournal(dataDir, environment);
      return Array.from(log.keys(), text);
    },
  };
}

test.each([
  ['the last one before the other file goes on', JOURNAL_PAGE_BYTES],
  ['the first one of all', 0],
])('a record must be intact if others were started after its flush: %s', async (_, start) => {
  const { journal, path, append, replay } = await openJournal();
  await append('a');
  await append('b');
  journal.rotate();
  await append('c');
  await journal.close(false);
  damage(path, start);
  await expect(replay()).rejects.toMatchObject({ code: 'E_CORRUPT' });
});

describe('of two records in flight', () => {
  test.each(['the same file', 'the other file'])(
    'the second, in %s, is dropped for good if the first is torn',
    async (file) => {
      const { journal, path, append, replay } = await openJournal();
      await append('a');
      const first = append('b');
      if (file === 'the other file') journal.rotate();
      await Promise.all([first, append('c')]);
      await journal.close(false);
      damage(path, JOURNAL_PAGE_BYTES);
      expect(await replay()).toEqual(['a']);
      // Flipping the bit again repairs the record.
      damage(path, JOURNAL_PAGE_BYTES);
      expect(await replay()).toEqual(['a']);
    },
  );

  test('the first must be intact if a third was started after its flush', async () => {
    const { journal, path, append, replay } = await openJournal();
    await Promise.all([append('a'), append('b')]);
    await append('c');
    await journal.close(false);
    damage(path, 0);
    await expect(replay()).rejects.toMatchObject({ code: 'E_CORRUPT' });
  });
});

test('records are flushed explicitly on systems on which O_DSYNC is not enough', async () => {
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

test('a journal of an earlier process or another database is ignored', async () => {
  const store = await storeAheadOfItsDatabase();
  const [first, second] = [copyOf(dataDirOf(store)), copyOf(dataDirOf(store))];
  // The records are replayed and new ones written. Then the old files come back.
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

test('records of any size start at a page boundary', async () => {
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
  await using environment = openEnvironment(dataDir);
  mkdirSync(join(dataDir, 'journal-b'));
  await expect(Journal.open(dataDir, 1, environment)).rejects.toThrow('EISDIR');
  expect(openFiles()).not.toContain(join(dataDir, 'journal-a'));
});

test('too many open files or an exceeded quota fail one piece of work, but only a fault of the disk stops the store', async () => {
  const [failure, onFailure] = [new DiskFailure(), vi.fn()];
  failure.onFailure(onFailure);
  const failWith = (code: string) => failure.watch(Promise.reject(Object.assign(new Error(code), { code })));
  await expect(failWith('EMFILE')).rejects.toThrow('EMFILE');
  const overQuota = Object.assign(new Error('write'), { code: 'UNKNOWN', errno: -constants.errno.EDQUOT });
  await expect(failure.watch(Promise.reject(overQuota))).rejects.toBe(overQuota);
  expect(onFailure).not.toHaveBeenCalled();
  await expect(failWith('EIO')).rejects.toThrow('EIO');
  expect(onFailure).toHaveBeenCalledOnce();
});
