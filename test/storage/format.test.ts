import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DATA_FORMAT, DATA_FORMAT_MIN } from '../../src/base/peer-facts.js';
import { OfflineDirectory } from '../../src/storage/offline/directory.js';
import { bootstrappedStore, metadataOf, openTestStore, receive, snapshotFile, stateOf } from './store-fixture.js';

const identityIn = (dataDir: string) => JSON.parse(readFileSync(join(dataDir, 'identity.json'), 'utf8'));

async function directoryOfFormat(formatVersion: number): Promise<string> {
  const store = await bootstrappedStore();
  const { dataDir } = store.status();
  await store.close();
  const identity = { ...identityIn(dataDir), formatVersion, checksum: undefined };
  writeFileSync(join(dataDir, 'identity.json'), JSON.stringify(identity));
  return dataDir;
}

test('a node opens an older directory, and marks it so that the older release refuses it', async () => {
  const dataDir = await directoryOfFormat(DATA_FORMAT_MIN);
  const before = identityIn(dataDir);
  expect(stateOf(await openTestStore(dataDir))).toEqual({ 'member/1': 'localhost:1' });
  expect(identityIn(dataDir)).toMatchObject({ ...before, formatVersion: DATA_FORMAT });
});

test('an inspection or a refused start leaves the format unchanged', async () => {
  const dataDir = await directoryOfFormat(DATA_FORMAT_MIN);
  await OfflineDirectory.use(dataDir, (directory) => directory.read(() => {}));
  await expect(openTestStore(dataDir, { nodeId: 9 })).rejects.toThrow('belongs to node 1');
  expect(identityIn(dataDir).formatVersion).toBe(DATA_FORMAT_MIN);
});

test('a node receives only snapshots of the formats that it reads', async () => {
  const send = async (formatVersion: number) => {
    const file = snapshotFile({ index: 5, term: 1, formatVersion }, []);
    await receive(await bootstrappedStore(), metadataOf(5, 1), file);
  };
  await send(DATA_FORMAT_MIN);
  await expect(send(DATA_FORMAT + 1)).rejects.toThrow('written by a newer raftctl');
  await expect(send(DATA_FORMAT_MIN - 1)).rejects.toThrow('written by an older raftctl');
});
