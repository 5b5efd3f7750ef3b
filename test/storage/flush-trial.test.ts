import { readdir } from 'node:fs/promises';
import { expect, test, vi } from 'vitest';
import { Journal } from '../../src/storage/journal/journal.js';
import { tryFlushes } from '../../src/storage/offline/flush-trial.js';
import { temporaryFolder } from './store-fixture.js';

test('a failed trial closes and removes its files', async () => {
  const folder = temporaryFolder();
  const closed = vi.spyOn(Journal.prototype, 'close');
  const onFlushed = () => {
    throw new Error('enough');
  };
  const { signal } = new AbortController();
  const trial = tryFlushes({ folder, writeBytes: 10, durationMs: 60_000, signal, onFlushed });
  await expect(trial).rejects.toThrow('enough');
  expect(closed).toHaveBeenCalledOnce();
  expect(await readdir(folder)).toEqual([]);
});
