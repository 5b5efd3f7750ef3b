import { existsSync, mkdirSync, openSync, readFileSync, readSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import {
  DATA_FILE,
  type Environment,
  openEnvironment,
  READERS_FILE,
  WriteBatch,
} from '../../src/storage/database/environment.js';
import { recordChecksum } from '../../src/storage/database/sealed-record.js';
import type { Write } from '../../src/storage/database/table.js';
import { HOLD_MS_MAX, VALUE_BUFFER_BYTES_MAX } from '../../src/storage/limits.js';
import { KeyspaceReader } from '../../src/storage/state/keyspace-reader.js';
import { afterThisTest } from '../clean-up.js';
import { temporaryFolder } from './store-fixture.js';

/** Linux lists the memory mappings of this process here, one on each line. */
const mappings = '/proc/self/maps';
const MIB = 1024 * 1024;
/** Offset of the newest transaction number in LMDB's lock file. */
const NEWEST_AT = 8;

function openedEnvironment() {
  const folder = temporaryFolder();
  const environment = openEnvironment(folder);
  afterThisTest(() => environment.close());
  return { environment, folder };
}

const put = ({ states }: Environment, key: number, value: Uint8Array): Write => ({
  table: states[0],
  key: Buffer.of(key),
  value,
});

test.skipIf(!existsSync(mappings))('a database that has grown is still mapped only once', async () => {
  const { environment, folder } = openedEnvironment();
  for (let key = 0; key < 16; key++) await environment.write([put(environment, key, Buffer.alloc(MIB, key))]);
  const ofTheDatabase = readFileSync(mappings, 'utf8')
    .split('\n')
    .filter((line) => line.includes(`${folder}/${DATA_FILE}`));
  expect(ofTheDatabase).toHaveLength(1);
});

test('a held state and a running range read do not see later writes', async () => {
  const { environment } = openedEnvironment();
  const [table] = environment.states;
  await environment.write(Array.from({ length: 10 }, (_, key) => put(environment, key, Buffer.of(1))));
  const held = environment.hold();
  const range = table.range();
  const seen = [range.next().value?.value[0]];
  for (let value = 2; value < 5; value++) await environment.write([put(environment, 5, Buffer.of(value))]);
  for (const { value } of range) seen.push(value[0]);
  expect(seen).toEqual(Array.from({ length: 10 }, () => 1));
  expect(table.get(Buffer.of(5), held)).toEqual(Buffer.of(1));
  held.release();
  expect(table.get(Buffer.of(5))).toEqual(Buffer.of(4));
});

test('the first write after its time limit ends a hold, and the file stops growing', async () => {
  const { environment } = openedEnvironment();
  const growth = async () => {
    const before = environment.stats.dbBytes;
    for (let value = 0; value < 8; value++) await environment.write([put(environment, 1, Buffer.alloc(MIB, value))]);
    return environment.stats.dbBytes - before;
  };
  const held = environment.hold();
  expect(await growth()).toBeGreaterThan(7 * MIB);
  expect(environment.states[0].get(Buffer.of(1), held)).toBeUndefined();
  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + HOLD_MS_MAX);
  afterThisTest(() => clock.mockRestore());
  expect(await growth()).toBeLessThan(3 * MIB);
  expect(() => environment.states[0].get(Buffer.of(1), held)).toThrow(expect.objectContaining({ code: 'E_ABORTED' }));
});

test('a file that is removed while open stays usable and is not recreated', async () => {
  const { environment, folder } = openedEnvironment();
  await environment.write([put(environment, 1, Buffer.of(1))]);
  rmSync(join(folder, DATA_FILE));
  await environment.write([put(environment, 2, Buffer.of(2))]);
  expect([...environment.states[0].keys()]).toHaveLength(2);
  expect(existsSync(join(folder, DATA_FILE))).toBe(false);
});

test('a transaction that is written over the newest one is damage', async () => {
  const { environment, folder } = openedEnvironment();
  for (let key = 0; key < 3; key++) await environment.write([put(environment, key, Buffer.of(key))]);
  const file = openSync(join(folder, READERS_FILE), 'r+');
  const number = Buffer.alloc(8);
  readSync(file, number, 0, 8, NEWEST_AT);
  number.writeBigUInt64LE(number.readBigUInt64LE() - 1n);
  writeSync(file, number, 0, 8, NEWEST_AT);
  await expect(environment.write([put(environment, 3, Buffer.of(3))])).rejects.toMatchObject({
    ...{ code: 'E_CORRUPT', exitCode: 14 },
    message: expect.stringMatching(/^the database went from transaction \d+ to \d+: one is lost$/),
  });
});

test('removing a missing key is not damage', async () => {
  const { environment } = openedEnvironment();
  await environment.write([{ table: environment.log, key: Buffer.of(1), value: undefined }]);
  await environment.write([]);
});

test('a file that the system refuses to open is not damage', () => {
  const { folder } = openedEnvironment();
  const other = join(folder, 'other');
  mkdirSync(join(other, READERS_FILE), { recursive: true });
  expect(() => openEnvironment(other)).toThrow(expect.objectContaining({ code: 'E_DISK' }));
});

test('a large record is verified once, however many missing keys are next to it', async () => {
  const { environment } = openedEnvironment();
  const [table] = environment.states;
  const large = Buffer.of(9);
  const value = Buffer.alloc(MIB);
  await environment.write([{ table, key: large, value, checksum: recordChecksum(large, value) }]);
  const reader = new KeyspaceReader(() => table);
  const valueReads = vi.spyOn(table, 'range');
  for (const key of [1, 2, 3]) expect(reader.get(Buffer.of(key))).toBeUndefined();
  expect(valueReads.mock.calls.filter(([range]) => !range?.reverse)).toHaveLength(1);
});

async function tenKeys() {
  const { environment, folder } = openedEnvironment();
  const [table] = environment.states;
  const batch = new WriteBatch();
  for (let at = 0; at < 10; at++) batch.putSealed(table, Buffer.from(`key ${at}`), Buffer.of(at));
  await environment.write(batch.writes);
  const range = { start: Buffer.from('key 1'), end: Buffer.from('key 9') };
  const reader = new KeyspaceReader(() => table);
  return { table, path: join(folder, DATA_FILE), count: (effort: number) => reader.count(range, effort) };
}

test.each([5, 100])('a count that a damaged key ends early reports the damage (effort %i)', async (effort) => {
  const { path, count } = await tenKeys();
  expect(count(effort).count).toBe(Math.min(effort, 8));
  const file = readFileSync(path);
  file.write('z', file.indexOf('key 6'));
  writeFileSync(path, file, { flag: 'r+' });
  expect(() => count(effort)).toThrow(expect.objectContaining({ code: 'E_CORRUPT' }));
});

test('a count shows each key to the guard of the page check', async () => {
  const { table, count } = await tenKeys();
  const seen = new Set<string>();
  table.guard = (key) => seen.add(Buffer.from(key!).toString());
  expect(count(64)).toEqual({ count: 2, next: Buffer.from('key 3') });
  expect(count(1000)).toEqual({ count: 8 });
  expect([...seen].join()).toBe('key 1,key 2,key 3,key 4,key 5,key 6,key 7,key 8');
});

test('sealed values stay intact while transactions reuse, outgrow and replace their buffer', async () => {
  const { environment } = openedEnvironment();
  const [table] = environment.states;
  const values: Buffer[] = [];
  for (const sizes of [[100, 0, 7], [50, 50], [MIB], [VALUE_BUFFER_BYTES_MAX, 1], [3]]) {
    const batch = new WriteBatch();
    for (const size of sizes) {
      const value = Buffer.alloc(size, values.length);
      batch.putSealed(table, Buffer.of(values.length), value);
      values.push(value);
    }
    await environment.write(batch.writes);
  }
  const reader = new KeyspaceReader(() => table);
  for (const [key, value] of values.entries()) expect(value.equals(reader.get(Buffer.of(key))!)).toBe(true);
});

test('a checksum of 0 is stored like any other', async () => {
  const { environment } = openedEnvironment();
  await environment.write([{ ...put(environment, 1, Buffer.of(9)), checksum: 0 }]);
  expect([...environment.states[0].get(Buffer.of(1))!]).toEqual([0, 0, 0, 0, 9]);
});
