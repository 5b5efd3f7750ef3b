import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { copyOf, openTestStore, reopenCopy, restart, temporaryFolder } from './store-fixture.js';

describe('the settings of a node', () => {
  test('are all off in a fresh directory', async () => {
    const store = await openTestStore(temporaryFolder());
    expect(store.settings).toEqual({ drained: false, electionsPaused: false });
  });

  test('survive a restart or a crash once they are saved', async () => {
    const folder = temporaryFolder();
    const store = await openTestStore(folder);
    await store.saveSettings({ drained: true, electionsPaused: false });
    expect(store.settings).toEqual({ drained: true, electionsPaused: false });
    expect((await reopenCopy(folder)).settings).toEqual({ drained: true, electionsPaused: false });

    await store.saveSettings({ drained: false, electionsPaused: true });
    expect((await restart(store)).settings).toEqual({ drained: false, electionsPaused: true });
  });

  test('keep both of two changes that overlap', async () => {
    const store = await openTestStore(temporaryFolder());
    await Promise.all([store.saveSettings({ drained: true }), store.saveSettings({ electionsPaused: true })]);
    expect((await restart(store)).settings).toEqual({ drained: true, electionsPaused: true });
  });

  test('are written before the store has closed, or not at all', async () => {
    const store = await openTestStore(temporaryFolder());
    const drained = { drained: true, electionsPaused: false };
    void store.saveSettings(drained);
    await store.close();
    expect(store.settings).toEqual(drained);
    await expect(store.saveSettings(drained)).rejects.toMatchObject({ code: 'E_STOPPED' });
  });

  test('keep their old values if a crash interrupts the save', async () => {
    const folder = temporaryFolder();
    await (await openTestStore(folder)).saveSettings({ drained: true, electionsPaused: true });
    const copy = copyOf(folder);
    await writeFile(join(copy, 'settings.json.tmp'), '{"drained": fal');
    const store = await openTestStore(copy);
    expect(store.settings).toEqual({ drained: true, electionsPaused: true });
    await store.saveSettings({ drained: false, electionsPaused: true });
    expect(JSON.parse(await readFile(join(copy, 'settings.json'), 'utf8'))).toMatchObject({
      drained: false,
      electionsPaused: true,
    });
  });

  test('may have unknown fields of a newer version', async () => {
    const folder = temporaryFolder();
    await writeFile(join(folder, 'settings.json'), '{"electionsPaused": true, "witness": 1}');
    expect((await openTestStore(folder)).settings).toEqual({ drained: false, electionsPaused: true });
  });

  test.each(['', '{', 'null', '[true', '{"drained": "yes"}', '{"electionsPaused": 1}'])(
    'are not guessed: %j is damaged',
    async (content) => {
      const folder = temporaryFolder();
      await writeFile(join(folder, 'settings.json'), content);
      await expect(openTestStore(folder)).rejects.toMatchObject({
        code: 'E_CORRUPT',
        message: expect.stringContaining('settings.json is damaged'),
      });
    },
  );
});
