import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { BootstrapSpec } from '../../src/gen/raftctl/v1/cluster.js';
import { bootstrappedStore, openTestStore, restart, temporaryFolder } from './store-fixture.js';

const identityOf = (dataDir: string) => JSON.parse(readFileSync(join(dataDir, 'identity.json'), 'utf8'));

describe('the instance of a data directory', () => {
  test('is chosen at the first start and never changes', async () => {
    const store = await bootstrappedStore();
    const { instance } = store.identity;
    expect(instance).toMatch(/^[0-9a-f]{32}$/);
    expect((await restart(store)).identity.instance).toBe(instance);
    expect(identityOf(store.status().dataDir)).toMatchObject({ instance });
  });

  test('differs after the directory was lost', async () => {
    const dataDir = temporaryFolder();
    const first = await openTestStore(dataDir);
    await first.close();
    rmSync(dataDir, { recursive: true });
    expect((await openTestStore(dataDir)).identity.instance).not.toBe(first.identity.instance);
  });

  test('is added to a directory of an old version before the node starts', async () => {
    const before = await bootstrappedStore();
    const { dataDir } = before.status();
    await before.close();
    const { instance: _, checksum: __, ...older } = identityOf(dataDir);
    writeFileSync(join(dataDir, 'identity.json'), JSON.stringify(older));
    const store = await openTestStore(dataDir);
    const { instance } = store.identity;
    expect(instance).toMatch(/^[0-9a-f]{32}$/);
    expect(identityOf(dataDir)).toMatchObject({ ...older, instance });
    expect((await restart(store)).identity.instance).toBe(instance);
  });

  test('is reported as damage if it is invalid', async () => {
    const dataDir = temporaryFolder();
    await (await openTestStore(dataDir)).close();
    for (const instance of [7, 'node-1', 'A'.repeat(32)]) {
      writeFileSync(
        join(dataDir, 'identity.json'),
        JSON.stringify({ ...identityOf(dataDir), checksum: undefined, instance }),
      );
      await expect(openTestStore(dataDir)).rejects.toMatchObject({ code: 'E_CORRUPT' });
    }
  });
});

test('a bootstrap admits changes if the identity cannot be written after the database', async () => {
  const dataDir = temporaryFolder();
  const store = await openTestStore(dataDir);
  mkdirSync(join(dataDir, 'identity.json.tmp'));
  const bootstrapped = store.bootstrap(BootstrapSpec.create({ clusterId: 'c'.repeat(32), voters: [1] }), []);
  await expect(bootstrapped).rejects.toMatchObject({ code: 'E_DISK', changed: 'unknown' });
});
