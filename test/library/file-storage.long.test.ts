import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { FileStorage } from '../../src/library/file-storage/index.js';
import { storageTests } from '../../src/library/storage-tests/index.js';
import { entry } from '../raft/network.js';

const root = mkdtempSync(join(tmpdir(), 'raftctl-file-storage-'));
afterAll(() => rmSync(root, { recursive: true }));

async function open(folder = mkdtempSync(join(root, 'node-'))) {
  return Object.assign(await FileStorage.open(folder), { folder, path: join(folder, 'raft.wal') });
}

describe('FileStorage, as every storage', () => {
  const cases = storageTests({
    create: () => open(),
    reopen: (old) => old.close().then(() => open(old.folder)),
    close: (storage) => storage.close(),
  });
  for (const { name, run } of cases) test(name, run);
});

/** A closed storage, and its file after each of two writes. */
async function writtenTwice() {
  const storage = await open();
  const { folder, path } = storage;
  storage.write({ entries: [entry(1, 1, 'a')], hs: { term: 1, vote: 1, commit: 0 } });
  const first = readFileSync(path);
  storage.write({ entries: [entry(1, 2, 'b'), entry(2, 2, 'c')], hs: { term: 2, vote: 2, commit: 1 } });
  const second = readFileSync(path);
  await storage.close();
  return { folder, path, first, second };
}

test('a write that is torn at any byte is dropped as a whole, and the next one is kept', async () => {
  const { folder, path, first, second } = await writtenTwice();
  for (let at = first.length + 1; at < second.length; at++) {
    for (const torn of [second.subarray(0, at), Buffer.from(second).fill(0, first.length, at)]) {
      writeFileSync(path, torn);
      const storage = await open(folder);
      expect([storage.lastIndex(), storage.term(1), storage.hardState.vote]).toEqual([1, 1, 1]);
      storage.append([entry(2, 3)]);
      await storage.close();
      const again = await open(folder);
      expect(again.term(2)).toBe(3);
      await again.close();
    }
  }
});

test('a flipped bit in any finished write is reported, and the file is left alone', async () => {
  const { folder, path, second } = await writtenTwice();
  const intact = readFileSync(path);
  for (let at = 0; at < second.length; at++) {
    const damaged = intact.map((byte, i) => (i === at ? byte ^ 1 : byte));
    writeFileSync(path, damaged);
    await expect(open(folder)).rejects.toMatchObject({ code: 'E_CORRUPT' });
    expect(readFileSync(path).equals(damaged)).toBe(true);
  }
});

test('the founders count only at the first start, and a directory has one user at a time', async () => {
  const folder = join(root, 'new/folder');
  const storage = await FileStorage.open(folder, { voters: [1] });
  await expect(open(folder)).rejects.toMatchObject({ code: 'E_DATA_DIR_LOCKED' });
  await storage.close();
  expect(() => storage.append([entry(1, 1)])).toThrow('closed');
  const again = await FileStorage.open(folder, { voters: [2] });
  expect(again.confState.voters).toEqual([1]);
  await again.close();
});

test('after a failed write all writes fail, but a refused one does no harm', async () => {
  const storage = await open();
  expect(() => storage.append([entry(5, 1)])).toThrow('leaves a gap');
  storage.append([entry(1, 1)]);
  renameSync(storage.path, `${storage.path}.away`);
  expect(() => storage.append([entry(2, 1)])).toThrow('cannot be written');
  renameSync(`${storage.path}.away`, storage.path);
  expect(() => storage.append([entry(3, 1)])).toThrow('cannot be written');
  await storage.close();
  const again = await open(storage.folder);
  expect(again.lastIndex()).toBe(1);
  await again.close();
});
