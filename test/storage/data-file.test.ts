import { statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NO_LIMIT } from '../../src/raft/counts.js';
import { DATA_FILE, openEnvironment, WriteBatch } from '../../src/storage/database/environment.js';
import { logKey } from '../../src/storage/log/log-record.js';
import { checkDataFile } from '../../src/storage/page-check/page-check.js';
import { bootstrappedStore, copyOf, openTestStore, run } from './store-fixture.js';

/** One transaction has changed and removed many records, so its last pages were freed before they were written. */
async function directoryWithShortFile(): Promise<string> {
  const store = await bootstrappedStore();
  await store.write({ entries: run(2, 100, 1) });
  const { dataDir } = store.status();
  await store.close();
  const environment = openEnvironment(dataDir);
  // The idle keyspace, which the next start sweeps.
  const [, idle] = environment.states;
  const keys = Array.from({ length: 200 }, (_, index) => logKey(index));
  const put = (batch: WriteBatch, length: number) => {
    for (const key of keys) batch.putSealed(idle, key, Buffer.alloc(length));
  };
  try {
    const [filled, emptied] = [new WriteBatch(), new WriteBatch()];
    put(filled, 900);
    await environment.write(filled.writes);
    put(emptied, 901);
    for (const key of keys) emptied.remove(idle, key);
    await environment.write(emptied.writes);
    expect(statSync(join(dataDir, DATA_FILE)).size).toBeLessThan(environment.stats.dbBytes);
  } finally {
    await environment.close();
  }
  return dataDir;
}

test('a file may lack its last free pages, but not pages that are in use', async () => {
  const copy = await directoryWithShortFile();
  await checkDataFile(copy);

  const pages = Math.floor(statSync(join(copy, 'data.mdb')).size / 4096);
  for (const part of [0.1, 0.07, 0.04]) {
    const cut = copyOf(copy);
    truncateSync(join(cut, 'data.mdb'), Math.floor(pages * part) * 4096);
    await expect(checkDataFile(cut), `${part} of the pages`).rejects.toMatchObject({ code: 'E_CORRUPT' });
  }

  const again = await openTestStore(copy);
  expect(again.entries(2, 101, NO_LIMIT, { kind: 'empty', canAsync: false })).toHaveLength(99);
});
