/** States that are large enough to be read from LMDB's pages, in a thread. */
import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { closeSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import type { RecordRun, StateRecord } from '../../src/node/ports.js';
import { u64Bytes } from '../../src/node/state/keyspace.js';
import { openEnvironment } from '../../src/storage/database/environment.js';
import type { LmdbStore } from '../../src/storage/index.js';
import { SCAN_ON_LOOP_BYTES_MAX } from '../../src/storage/limits.js';
import { DamagedPagesError, tableRecord } from '../../src/storage/page-check/page-layout.js';
import { PageReader } from '../../src/storage/scan/pages.js';
import { layouts, runsOf } from '../../src/storage/scan/runs.js';
import { SnapshotDecoder } from '../../src/storage/snapshots/snapshot-file.js';
import { afterThisTest } from '../clean-up.js';
import { checkout } from '../harness/environment.js';
import { apply, bootstrappedStore, run } from './store-fixture.js';

const SIZES = [0, 1, 47, 49, 300, 1990, 2100, 4072, 4073, 9000];

/** Values of all sizes around those at which LMDB gives them pages of their own. */
const stateOf = (keys: number, fill: string) =>
  Object.fromEntries(Array.from({ length: keys }, (_, n) => [`key/${n}`, fill.repeat(SIZES[n % SIZES.length] ?? 0)]));

async function storeWith(state: Record<string, string>): Promise<LmdbStore> {
  const store = await bootstrappedStore();
  await store.write({ entries: run(2, 100, 1) });
  await apply(store, 2, 1, state);
  await store.settled();
  return store;
}

async function largeStore(): Promise<LmdbStore> {
  const store = await storeWith({ ...stateOf(3000, 'a'), 'key/1500-huge': 'h'.repeat(700_000) });
  expect(store.snapshots.stateBytes).toBeGreaterThan(SCAN_ON_LOOP_BYTES_MAX);
  return store;
}

const flat = (records: Iterable<StateRecord>) =>
  Buffer.concat([...records].flatMap(({ key, value }) => [u64Bytes(key.length, value.length), key, value]));
const byCursor = (store: LmdbStore) => flat(store.view().range({ start: new Uint8Array() }));

async function joined(runs: AsyncIterable<RecordRun> | Iterable<RecordRun>): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync(runs, ({ bytes }) => Buffer.from(bytes)));
}

test('the pages and the unsettled writes give the records of a cursor, while later writes replace them', async () => {
  const store = await largeStore();
  const key = fc.oneof(
    fc.nat(3100).map((n) => `key/${n}`),
    fc.constantFrom('a', 'z', 'key/1', 'key/999'),
  );
  const writes = fc.dictionary(key, fc.option(fc.string(), { nil: undefined }), { size: 'medium' });
  let index = 2;
  await fc.assert(
    fc.asyncProperty(writes, fc.constantFrom('b', 'c'), async (unsettled, fill) => {
      await apply(store, ++index, 1, unsettled);
      const [held, expected] = [store.hold(), byCursor(store)];
      for (let rewrites = 0; rewrites < 2; rewrites++) {
        await apply(store, ++index, 1, stateOf(3000, fill));
        await store.settled();
      }
      expect(expected.equals(await joined(held.hashed()))).toBe(true);
      held.release();
    }),
    { numRuns: 6, endOnFailure: true },
  );
});

/** Prints the hash of the state with few files to spare, and then with little address space. */
const underLimits = `
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { silentLogger } from './dist/src/base/logger.js';
import { openStore } from './dist/src/storage/index.js';

const store = await openStore({ dataDir: process.argv[1], nodeId: 1, stateMachine: 'kv', logger: silentLogger });
const limit = (flag) => execFileSync('prlimit', ['--pid', String(process.pid), flag]);
async function scan() {
  const [held, digest] = [store.hold(), createHash('sha256')];
  for await (const { bytes } of held.hashed()) digest.update(bytes);
  held.release();
  console.log(digest.digest('hex'));
}
console.log('');
limit('--nofile=100');
const files = [];
try {
  for (;;) files.push(openSync('/dev/null'));
} catch {}
for (let spare = 0; spare < 8; spare++, closeSync(files.pop())) await scan();
for (const file of files) closeSync(file);
const usedKiB = Number(/^VmSize:\\s+(\\d+)/m.exec(readFileSync('/proc/self/status', 'latin1'))[1]);
limit('--as=' + (usedKiB + 150 * 1024) * 1024);
await scan();
await store.close();
`;

test.runIf(process.platform === 'linux')('a scan needs neither a thread nor a file', async () => {
  const store = await largeStore();
  const expected = hash('sha256', byCursor(store));
  const { dataDir } = store.status();
  await store.close();
  const args = ['--input-type=module', '--eval', underLimits, dataDir];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: checkout });
  expect(stdout.trim().split('\n')).toEqual(Array(9).fill(expected));
});

test('a scan fails once its hold has ended', async () => {
  const held = (await largeStore()).hold();
  const runs = held.hashed()[Symbol.asyncIterator]();
  await runs.next();
  held.release();
  await expect(runs.next()).rejects.toMatchObject({ code: 'E_STOPPED' });
});

test.each(['held', 'detached'])('a snapshot that is %s while it is read is whole, and leaves no file', async (how) => {
  const store = await largeStore();
  const expected = byCursor(store);
  await using stream = await store.snapshots.stream();
  const chunks: Buffer[] = [];
  for await (const chunk of stream.chunks()) {
    if (chunks.length === 3 && how === 'detached') {
      stream.detach(() => {});
      await expect.poll(() => stream.isHolding).toBe(false);
    }
    if (chunks.length < 5) await apply(store, 3 + chunks.length, 1, stateOf(3000, 'b')).then(() => store.settled());
    chunks.push(Buffer.from(chunk));
  }
  const decoder = new SnapshotDecoder();
  const records = chunks.flatMap((chunk) => decoder.push(chunk).flat());
  expect(decoder.end().info).toEqual(stream.info);
  expect(stream.info.bytes).toBeLessThan(stream.estimatedBytes);
  expect(expected.equals(flat(records))).toBe(true);
  expect([stream.isHolding, readdirSync(join(store.status().dataDir, 'snapshots'))]).toEqual([false, []]);
});

test.each(['abort', 'detach'])('a snapshot ends with the error of its %s, and the store goes on', async (how) => {
  const store = await largeStore();
  const failures: Error[] = [];
  store.onFailure((reason) => failures.push(reason));
  const full = new RaftctlError('E_NO_SPACE', 'full');
  await using stream = await store.snapshots.stream();
  if (how === 'abort') stream.abort(full);
  else
    stream.detach(() => {
      throw full;
    });
  await expect(Array.fromAsync(stream.chunks())).rejects.toBe(full);
  expect(failures).toEqual([]);
});

test('a damaged value stops the snapshot and the store', async () => {
  const store = await largeStore();
  const path = join(store.status().dataDir, 'data.mdb');
  const fd = openSync(path, 'r+');
  writeSync(fd, 'x', readFileSync(path).indexOf('h'.repeat(100)));
  closeSync(fd);
  const failed = new Promise((resolve) => store.onFailure(resolve));
  await expect(store.snapshots.create()).rejects.toMatchObject({ code: 'E_CORRUPT' });
  expect(await failed).toMatchObject({ code: 'E_CORRUPT' });
});

test('a flipped bit in the file is found, or changes no record', async () => {
  const small = Object.fromEntries(Array.from({ length: 400 }, (_, n) => [`small/${n}`, 'v'.repeat(n % 60)]));
  const store = await storeWith({ ...stateOf(10, 'a'), ...small });
  const [expected, { dataDir }] = [byCursor(store), store.status()];
  await store.close();
  const environment = openEnvironment(dataDir, 'reading');
  const { path, pageSize } = environment;
  const table = tableRecord('state-a', environment.describe(environment.states[0], environment.hold()));
  await environment.close();
  const [file, fd] = [readFileSync(path), openSync(path, 'r+')];
  afterThisTest(() => closeSync(fd));
  const read = () => joined(runsOf(new PageReader(fd, pageSize, table).records(), layouts.hash));
  expect(expected.equals(await read())).toBe(true);

  // Half of the flips hit the first bytes of a page, which describe the rest.
  const offset = fc.oneof(fc.nat(63), fc.nat(pageSize - 1));
  let found = 0;
  await fc.assert(
    fc.asyncProperty(fc.nat(file.length / pageSize - 1), offset, fc.nat(7), async (page, within, bit) => {
      const at = page * pageSize + within;
      writeSync(fd, Buffer.of(file.readUInt8(at) ^ (1 << bit)), 0, 1, at);
      const result = await read().catch((thrown: unknown) => thrown);
      writeSync(fd, file, at, 1, at);
      if (result instanceof DamagedPagesError) found++;
      else expect(Buffer.isBuffer(result) ? expected.equals(result) : result).toBe(true);
    }),
    { numRuns: 3000 },
  );
  expect(found).toBeGreaterThan(300);
});
