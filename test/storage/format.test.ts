import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DATA_FORMAT, DATA_FORMAT_MIN } from '../../src/base/peer-facts.js';
import { OfflineDirectory } from '../../src/storage/offline/directory.js';
import { bootstrappedStore, metadataOf, openTestStore, receive, snapshotFile } from './store-fixture.js';

const identityIn = (dataDir: string) => JSON.parse(readFileSync(join(dataDir, 'identity.json'), 'utf8'));

async function directoryOfFormat(formatVersion: number): Promise<string> {
  const store = await bootstrappedStore();
  const { dataDir } = store.status();
  await store.close();
  const identity = { ...identityIn(dataDir), formatVersion, checksum: undefined };
  writeFileSync(join(dataDir, 'identity.json'), JSON.stringify(identity));
  return dataDir;
}

test('an offline command or a refused start leaves the format unchanged', async () => {
  const dataDir = await directoryOfFormat(DATA_FORMAT_MIN);
  await OfflineDirectory.use(dataDir, (directory) => directory.read(() => {}));
  await OfflineDirectory.use(dataDir, (directory) => directory.updateIdentity({ copies: [2] }));
  await expect(openTestStore(dataDir, { nodeId: 9 })).rejects.toThrow('belongs to node 1');
  expect(identityIn(dataDir).formatVersion).toBe(DATA_FORMAT_MIN);
});

test('a node receives only snapshots of its own format', async () => {
  const send = async (formatVersion: number) => {
    const file = snapshotFile({ index: 5, term: 1, formatVersion }, []);
    await receive(await bootstrappedStore(), metadataOf(5, 1), file);
  };
  await send(DATA_FORMAT);
  await expect(send(4)).rejects.toThrow('the snapshot has data format 4');
  await expect(send(DATA_FORMAT + 1)).rejects.toThrow('written by a newer raftctl');
  await expect(send(DATA_FORMAT_MIN - 1)).rejects.toThrow('written by an older raftctl');
});
