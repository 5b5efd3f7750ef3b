import { readdirSync, statSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { backUpDirectory } from '../../src/storage/offline/index.js';
import { stoppedNode, temporaryFolder } from './offline-fixture.js';

afterEach(() => vi.restoreAllMocks());

test('a copy whose name cannot be flushed fails, and is not there', async () => {
  const dataDir = await stoppedNode(1, { terms: [1], commit: 2, term: 1 });
  const folder = temporaryFolder();
  await using handle = await open(folder, 'r');
  vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'sync').mockImplementation(async function (this: FileHandle) {
    if ((await this.stat()).ino === statSync(folder).ino) throw new Error('EIO');
  });
  await expect(backUpDirectory(dataDir, join(folder, 'copy'))).rejects.toMatchObject({ code: 'E_DISK' });
  expect(readdirSync(folder)).toEqual([]);
});
