import { expect, test } from 'vitest';
import { type LogFields, type Logger, silentLogger } from '../../src/base/logger.js';
import { DiskSpace } from '../../src/storage/directory/disk-space.js';
import { openTestStore, temporaryFolder } from './store-fixture.js';

test('the free space is unknown before the first answer', async () => {
  const space = new DiskSpace('data', silentLogger, async () => 1000);
  expect(space.freeBytes()).toBeUndefined();
  await space.refresh();
  expect(space.freeBytes()).toBe(1000);
});

test('queued bytes count as used for two measurements, because the first may miss them', async () => {
  const space = new DiskSpace('data', silentLogger, async () => 1000);
  await space.refresh();
  space.onQueued(300);
  await space.refresh();
  space.onQueued(100);
  expect(space.freeBytes()).toBe(600);
});

test('bytes queued during a measurement count as used too', async () => {
  const answer = Promise.withResolvers<number>();
  const space = new DiskSpace('data', silentLogger, () => answer.promise);
  const looked = space.refresh();
  space.onQueued(400);
  answer.resolve(1000);
  await looked;
  expect(space.freeBytes()).toBe(600);
});

test('the estimate is never negative', async () => {
  const space = new DiskSpace('data', silentLogger, async () => 1000);
  await space.refresh();
  space.onQueued(5000);
  expect(space.freeBytes()).toBe(0);
});

test('a failing measurement is logged once, and the last answer is kept', async () => {
  const warnings: (LogFields | undefined)[] = [];
  const logger: Logger = { ...silentLogger, warn: (_message, fields) => void warnings.push(fields) };
  let fails = false;
  const space = new DiskSpace('data', logger, async () => {
    if (fails) throw new Error('EIO');
    return 1000;
  });
  await space.refresh();
  fails = true;
  await space.refresh();
  await space.refresh();
  expect(space.freeBytes()).toBe(1000);
  expect(warnings).toEqual([{ reason: 'Error: EIO' }]);
});

test('the default asks the operating system', async () => {
  const space = new DiskSpace('.', silentLogger);
  await space.refresh();
  expect(space.freeBytes()).toBeGreaterThan(0);
});

test('every call measures while the node writes much, and every tenth otherwise', async () => {
  let asked = 0;
  const space = new DiskSpace('data', silentLogger, async () => {
    asked++;
    return 1000;
  });
  const look = async (times: number) => {
    for (let i = 0; i < times; i++) {
      space.freeBytes();
      await new Promise(setImmediate);
    }
  };
  await look(21);
  expect(asked).toBe(3);
  space.onQueued(10);
  await look(8);
  expect(space.freeBytes()).toBe(990);
  expect(asked).toBe(3);
  space.onQueued(90);
  await look(2);
  expect(asked).toBe(5);
  expect(space.freeBytes()).toBe(1000);
});

test('a store that cannot measure its disk does not report it as full', async () => {
  const store = await openTestStore(temporaryFolder(), { freeBytes: () => Promise.reject(new Error('ENOSYS')) });
  expect(store.status().diskFreeBytes).toBeUndefined();
});
