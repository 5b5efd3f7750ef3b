import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { orError } from '../../src/base/errors.js';
import { DATA_FORMAT } from '../../src/base/peer-facts.js';
import { ConfState } from '../../src/gen/raft/v1/raft.js';
import { SnapshotFileHeader } from '../../src/gen/raftctl/v1/storage.js';
import type { SnapshotSource, StateRecord } from '../../src/node/ports.js';
import { openEnvironment } from '../../src/storage/database/environment.js';
import type { LmdbStore } from '../../src/storage/index.js';
import { HOLD_MS_MAX, SNAPSHOT_CHUNK_BYTES, SNAPSHOTS_KEPT } from '../../src/storage/limits.js';
import {
  apply,
  bootstrappedStore,
  bytes,
  mark,
  metadataOf,
  openTestStore,
  receive,
  record,
  restart,
  run,
  snapshotFile,
  stateOf,
} from './store-fixture.js';

const base = { 'member/1': 'localhost:1' };

/** A store with entries to `last` that are applied, and a key that says so. */
async function storeAt(last: number): Promise<LmdbStore> {
  const store = await bootstrappedStore();
  await store.write({ entries: run(2, last, 1) });
  await apply(store, last, 1, { at: String(last) });
  return store;
}

/** Chunks of records in key order. */
function chunksOfSize(chunks: number, records: number, valueBytes: number): StateRecord[][] {
  const recordAt = (at: number) => record(`key/${String(at).padStart(8, '0')}`, 'v'.repeat(valueBytes));
  return Array.from({ length: chunks }, (_, n) =>
    Array.from({ length: records }, (_, at) => recordAt(n * records + at)),
  );
}

async function readAll(source: SnapshotSource | undefined): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of source?.chunks() ?? []) {
    expect(chunk.length).toBeLessThanOrEqual(SNAPSHOT_CHUNK_BYTES);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

describe('taking', () => {
  test('a snapshot shows one moment while the state keeps changing', async () => {
    const store = await bootstrappedStore();
    const txn = store.beginApply();
    for (let i = 0; i < 20_000; i++) txn.put(bytes(`key ${String(i).padStart(6, '0')}`), bytes('before '.repeat(10)));
    await store.write({ entries: run(2, 3, 1), applied: mark(store, 2, 1) });
    // A snapshot that has to wait for the database may rightly include the next write.
    await store.settled();
    const taking = store.snapshots.create();
    for (let i = 0; i < 20_000; i++) txn.put(bytes(`key ${String(i).padStart(6, '0')}`), bytes('behind'));
    const changed = store.write({ entries: [], applied: mark(store, 3, 1) });
    const info = await taking;
    await changed;
    expect(info.index).toBe(2);
    const file = await readAll(store.snapshots.open(2));
    expect(file.length).toBe(info.bytes);
    expect(file.includes('before')).toBe(true);
    expect(file.includes('behind')).toBe(false);
  });

  test('a new snapshot stays readable if the oldest file cannot be removed', async () => {
    const store = await storeAt(9);
    const takeAt = (index: number) =>
      apply(store, index, 1, { at: String(index) }).then(() => store.snapshots.create());
    await store.write({ entries: run(10, 9 + SNAPSHOTS_KEPT + 1, 1) });
    for (let index = 10; index < 10 + SNAPSHOTS_KEPT; index++) await takeAt(index);
    // Removing a file fails if a folder has taken its place.
    const oldest = join(store.status().dataDir, 'snapshots', '10-1.snap');
    rmSync(oldest);
    mkdirSync(oldest);
    await expect(takeAt(10 + SNAPSHOTS_KEPT)).rejects.toMatchObject({ code: 'E_DISK' });
    expect(await readAll(store.snapshots.open(10 + SNAPSHOTS_KEPT))).not.toHaveLength(0);
  });

  /** Starts a snapshot of several chunks, and runs `meanwhile` to its end before the second chunk is read. */
  async function snapshotDuring(meanwhile: (store: LmdbStore) => Promise<void>) {
    const store = await storeAt(5);
    const large = 'o'.repeat(SNAPSHOT_CHUNK_BYTES);
    await apply(store, 5, 1, { x: large, y: large, z: large });
    const handle = await open(store.status().dataDir);
    const files = Object.getPrototypeOf(handle);
    await handle.close();
    const { appendFile } = files;
    const spy = vi.spyOn(files, 'appendFile').mockImplementation(async function (this: unknown, frame) {
      if (spy.mock.calls.length === 2) await meanwhile(store).then(() => store.settled());
      await appendFile.call(this, frame);
    });
    return { store, expected: stateOf(store), created: store.snapshots.create().finally(() => spy.mockRestore()) };
  }

  test('a snapshot keeps its state while its keyspace is changed, swept and filled again', async () => {
    const { store, expected, created } = await snapshotDuring(async (store) => {
      await apply(store, 5, 1, { x: undefined, xx: 'added', y: 'changed' });
      for (const index of [50, 60]) {
        await receive(store, metadataOf(index, 2), snapshotFile({ index, term: 2 }, [[record('z', 'new')]]));
        await store.write({ snapshot: metadataOf(index, 2), entries: [] });
      }
    });
    await created;
    expect(stateOf(store)).toEqual({ z: 'new' });
    const target = await bootstrappedStore();
    await receive(target, metadataOf(5, 1), await readAll(store.snapshots.open(5)));
    await target.write({ snapshot: metadataOf(5, 1), entries: [] });
    expect(stateOf(target)).toEqual(expected);
  });

  test('a snapshot that exceeds the time limit fails, leaves no file, and does not stop the node', async () => {
    const { store, created } = await snapshotDuring(async (store) => {
      const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + HOLD_MS_MAX);
      await apply(store, 5, 1, { x: 'changed' });
      await store.settled().finally(() => clock.mockRestore());
    });
    await expect(created).rejects.toMatchObject({ code: 'E_ABORTED' });
    store.onFailure((reason) => expect.unreachable(reason.message));
    expect(readdirSync(join(store.status().dataDir, 'snapshots'))).toEqual([]);
    expect((await store.snapshots.create()).index).toBe(5);
  });

  test('concurrent calls share one snapshot, and an unchanged state reuses its file', async () => {
    const store = await storeAt(5);
    const [one, two] = await Promise.all([store.snapshots.create(), store.snapshots.create()]);
    expect(two).toBe(one);
    expect(await store.snapshots.create()).toBe(one);
    expect(store.snapshots.list()).toEqual([one]);
  });

  test('a snapshot includes all writes that were flushed before the call', async () => {
    const store = await storeAt(5);
    const first = store.snapshots.create();
    await store.write({ entries: run(6, 6, 1), applied: mark(store, 6, 1) });
    expect([(await first).index, (await store.snapshots.create()).index]).toEqual([5, 6]);
  });

  test('two are kept, even across a restart, and a reader can finish a removed one', async () => {
    const store = await storeAt(5);
    await store.snapshots.create();
    const reading = store.snapshots.open(5)?.chunks()[Symbol.asyncIterator]();
    const first = await reading?.next();
    for (const index of [6, 7, 8]) {
      await store.write({ entries: run(index, index, 1), applied: mark(store, index, 1) });
      await store.snapshots.create();
    }
    expect(store.snapshots.list().map(({ index }) => index)).toEqual([8, 7]);
    expect(store.snapshots.open(9)).toBeUndefined();
    expect(first?.value.length).toBeGreaterThan(0);
    expect((await reading?.next())?.done).toBe(true);
    const infos = store.snapshots.list();
    expect((await restart(store)).snapshots.list()).toEqual(infos);
  });

  test('a node without a cluster cannot take a snapshot', async () => {
    const { dataDir } = (await bootstrappedStore()).status();
    const fresh = await openTestStore(join(dataDir, 'other'));
    await expect(fresh.snapshots.create()).rejects.toMatchObject({ code: 'E_NOT_BOOTSTRAPPED' });
  });

  test('a snapshot that ends before the log begins is not given out', async () => {
    const store = await storeAt(20);
    await store.snapshots.create();
    await store.write({ entries: run(21, 40, 1), applied: mark(store, 40, 1) });
    await store.compact(30);
    expect(() => store.snapshot(10, 1)).toThrow('snapshot is temporarily unavailable');
    await store.snapshots.create();
    expect(store.snapshot(10, 1).metadata?.index).toBe(40);
    // A node refuses a snapshot that does not list it.
    expect(() => store.snapshot(10, 9)).toThrow('snapshot is temporarily unavailable');
  });
});

describe('keeping', () => {
  test('a damaged file is noticed when read, put aside, and written again', async () => {
    const store = await storeAt(5);
    const { bytes: length } = await store.snapshots.create();
    const folder = join(store.status().dataDir, 'snapshots');
    const path = join(folder, '5-1.snap');
    const file = readFileSync(path);
    const middle = Math.floor(length / 2);
    file[middle] = (file[middle] ?? 0) ^ 1;
    writeFileSync(path, file);
    await expect(readAll(store.snapshots.open(5))).rejects.toMatchObject({ code: 'E_CORRUPT' });
    expect(store.snapshots.list()).toEqual([]);
    const again = await store.snapshots.create();
    expect((await readAll(store.snapshots.open(5))).length).toBe(again.bytes);
  });

  test('a truncated file is put aside too, so that peers do not retry it forever', async () => {
    const store = await storeAt(5);
    const { bytes: length } = await store.snapshots.create();
    truncateSync(join(store.status().dataDir, 'snapshots', '5-1.snap'), length - 1);
    await expect(readAll(store.snapshots.open(5))).rejects.toMatchObject({ code: 'E_CORRUPT' });
    expect(store.snapshots.list()).toEqual([]);
  });

  test('a file that is cut short, or of another cluster, is put aside at start', async () => {
    const store = await storeAt(5);
    await store.snapshots.create();
    const folder = join(store.status().dataDir, 'snapshots');
    await store.close();
    const file = readFileSync(join(folder, '5-1.snap'));
    writeFileSync(join(folder, '6-1.snap'), file.subarray(0, file.length - 1));
    writeFileSync(join(folder, '7-1.snap'), snapshotFile({ index: 7, term: 1, clusterId: 'f'.repeat(32) }, []));
    const again = await restart(store);
    expect(again.snapshots.list().map(({ index }) => index)).toEqual([5]);
    expect(readdirSync(folder).sort()).toEqual(['5-1.snap', '6-1.snap.rejected', '7-1.snap.rejected']);
  });
});

describe('receiving', () => {
  const records = Array.from({ length: 3000 }, (_, i) => record(`key ${String(i).padStart(5, '0')}`, `value ${i}`));
  const file = snapshotFile({ index: 50, term: 2 }, [
    records.slice(0, 1000),
    records.slice(1000, 2999),
    records.slice(2999),
  ]);

  test('a receiver gets the exact state of the sender, whatever the size of the pieces', async () => {
    const property = fc.property(stateArbitrary, fc.integer({ min: 1, max: 5000 }), async (state, pieceBytes) => {
      const [source, target] = [await bootstrappedStore(), await bootstrappedStore()];
      const txn = source.beginApply();
      for (const { key, value } of state) txn.put(key, value);
      await source.write({ entries: run(2, 9, 1), applied: mark(source, 9, 1) });
      const info = await source.snapshots.create();
      const metadata = { index: info.index, term: info.term, confState: info.confState };
      const file = await readAll(source.snapshots.open(9));
      // Half a million pieces of one byte take a minute.
      await receive(target, metadata, file, Math.max(pieceBytes, Math.ceil(file.length / 5000)));
      await target.write({ snapshot: metadata, entries: [] });
      expect(stateOf(target)).toEqual(stateOf(source));
      await Promise.all([source.close(), target.close()]);
    });
    await fc.assert(property, { numRuns: 10 });
  });

  test('a value that was damaged before the file was written is detected and never served', async () => {
    const store = await bootstrappedStore();
    const chunk = [{ ...record('bad', 'as it became'), checksum: 12345 }, record('good', 'as it was')];
    await receive(store, metadataOf(50, 2), snapshotFile({ index: 50, term: 2 }, [chunk]));
    await store.write({ entries: [], snapshot: metadataOf(50, 2) });
    expect(store.view().get(bytes('good'))).toEqual(bytes('as it was'));
    expect(() => store.view().get(bytes('bad'))).toThrow(expect.objectContaining({ code: 'E_CORRUPT' }));
  });

  test('any flipped byte, and any cut, is refused, and the node keeps its state', async () => {
    const store = await bootstrappedStore();
    const small = snapshotFile({ index: 50, term: 2 }, [[record('a', '1')], [record('b', '2')]]);
    for (let at = 0; at < small.length; at++) {
      const flipped = Buffer.from(small);
      flipped[at] = (flipped[at] ?? 0) ^ 1;
      await expect(receive(store, metadataOf(50, 2), flipped)).rejects.toMatchObject({ code: 'E_CORRUPT' });
      await expect(receive(store, metadataOf(50, 2), small.subarray(0, at))).rejects.toMatchObject({
        code: 'E_CORRUPT',
      });
    }
    expect(stateOf(store)).toEqual(base);
    expect(readdirSync(join(store.status().dataDir, 'snapshots'))).toEqual([]);
    await receive(store, metadataOf(50, 2), small);
    await store.write({ snapshot: metadataOf(50, 2), entries: [] });
    expect(stateOf(store)).toEqual({ a: '1', b: '2' });
  });

  test('frames repeated, left out or swapped are refused, though each of them is sound', async () => {
    const store = await bootstrappedStore();
    const whole = snapshotFile({ index: 50, term: 2 }, [[record('a', '1')], [record('b', '2')]]);
    const [header = 0, one = 0, two = 0] = frameEnds(whole);
    const [head, first, second, last] = [
      whole.subarray(0, header),
      whole.subarray(header, one),
      whole.subarray(one, two),
      whole.subarray(two),
    ];
    for (const frames of [
      [head, first, first, second, last],
      [head, first, last],
      [head, second, first, last],
      [head, first, second],
    ]) {
      await expect(receive(store, metadataOf(50, 2), Buffer.concat(frames))).rejects.toMatchObject({
        code: 'E_CORRUPT',
      });
    }
    await expect(receive(store, metadataOf(50, 2), Buffer.concat([whole, Buffer.alloc(9)]))).rejects.toMatchObject({
      code: 'E_CORRUPT',
    });
  });

  test('a snapshot is refused if it is too old, or differs in cluster, machine, position or configuration', async () => {
    const store = await storeAt(20);
    const announced = metadataOf(50, 2);
    const cases: [Parameters<typeof snapshotFile>[0], string][] = [
      [{ clusterId: 'f'.repeat(32) }, 'E_WRONG_CLUSTER'],
      [{ stateMachine: 'register' }, 'E_WRONG_STATE_MACHINE'],
      [{ index: 51 }, 'E_CORRUPT'],
      [{ term: 3 }, 'E_CORRUPT'],
      [{ confState: ConfState.create({ voters: [1, 2] }) }, 'E_CORRUPT'],
    ];
    for (const [header, code] of cases) {
      const other = snapshotFile({ index: 50, term: 2, ...header }, []);
      await expect(receive(store, announced, other)).rejects.toMatchObject({ code });
    }
    const old = receive(store, metadataOf(20, 1), snapshotFile({ index: 20, term: 1 }, []));
    await expect(old).rejects.toMatchObject({ code: 'E_REFUSED' });
    expect(stateOf(store)).toEqual({ ...base, at: '20' });
  });

  test('a newer snapshot replaces an incomplete one', async () => {
    const store = await bootstrappedStore();
    const older = await store.snapshots.receive(metadataOf(40, 2));
    await older.write(file.subarray(0, 100));
    const newer = await store.snapshots.receive(metadataOf(50, 2));
    await expect(older.write(file.subarray(100))).rejects.toMatchObject({ code: 'E_CONFLICT' });
    expect(() => older.finish()).toThrow('another took its place');
    await older.abort();
    await newer.write(file);
    const finishing = newer.finish();
    const newest = await store.snapshots.receive(metadataOf(50, 2));
    await expect(finishing).rejects.toMatchObject({ code: 'E_CONFLICT' });
    await newest.write(file);
    await newest.finish();
    await store.write({ snapshot: metadataOf(50, 2), entries: [] });
    expect(Object.keys(stateOf(store))).toHaveLength(3000);
  });

  test('the received file is not kept: the node writes its own on demand', async () => {
    const store = await bootstrappedStore();
    await receive(store, metadataOf(50, 2), file);
    await store.write({ snapshot: metadataOf(50, 2), entries: [] });
    expect(store.snapshots.list()).toEqual([]);
    expect(() => store.snapshot(0, 1)).toThrow();
    const taken = await store.snapshots.create();
    expect(taken).toMatchObject({ index: 50, term: 2 });
    expect(store.snapshot(0, 1).metadata).toMatchObject({ index: 50, term: 2 });
  });

  test('a damaged snapshot is refused before its end arrives', async () => {
    const store = await bootstrappedStore();
    const sink = await store.snapshots.receive(metadataOf(50, 2));
    const damaged = Buffer.from(file);
    damaged[1000] = (damaged[1000] ?? 0) ^ 1;
    const writing = async () => {
      for (;;) await sink.write(damaged);
    };
    await expect(writing()).rejects.toMatchObject({ code: 'E_CORRUPT' });
    await expect(sink.finish()).rejects.toMatchObject({ code: 'E_CORRUPT' });
    expect(readdirSync(join(store.status().dataDir, 'snapshots'))).toEqual([]);
  });

  test('a snapshot that waits for a sweep does not keep the store from closing', async () => {
    const store = await bootstrappedStore();
    const txn = store.beginApply();
    for (let i = 0; i < 50_000; i++) txn.put(bytes(`old ${i}`), bytes('value'));
    await store.write({ entries: run(2, 2, 1), applied: mark(store, 2, 1) });
    await receive(store, metadataOf(50, 2), file);
    await store.write({ snapshot: metadataOf(50, 2), entries: [] });
    const next = await store.snapshots.receive(metadataOf(60, 2));
    const writing = next.write(snapshotFile({ index: 60, term: 2 }, [[record('new', 'value')]]));
    // Lets the store read up to the first records.
    await nextTurn();
    await Promise.all([store.close(), writing.catch(() => undefined)]);
    const environment = openEnvironment(store.status().dataDir, 'reading');
    const left = environment.states.map((table) => Array.from(table.keys()).length);
    await environment.close();
    expect(Math.max(...left)).toBeGreaterThan(10_000);
  });

  test('the part of an aborted snapshot gives its pages back, and a complete one stays', async () => {
    const store = await bootstrappedStore();
    const usedBytes = () => store.status().dbUsedBytes ?? 0;
    const large = snapshotFile({ index: 50, term: 2 }, chunksOfSize(40, 100, 2100));
    const half = await store.snapshots.receive(metadataOf(50, 2));
    await half.write(large.subarray(0, -100));
    await store.settled();
    expect(usedBytes()).toBeGreaterThan(4_000_000);
    await half.abort();
    await expect.poll(usedBytes, { timeout: 30_000 }).toBeLessThan(100_000);

    const whole = await store.snapshots.receive(metadataOf(50, 2));
    await whole.write(file);
    await whole.finish();
    await Promise.all([half.abort(), whole.abort()]);
    await store.settled();
    await store.write({ snapshot: metadataOf(50, 2), entries: [] });
    await store.settled();
    expect(Object.keys(stateOf(store))).toHaveLength(3000);
  });

  test.each([10, 1300, 2100, 4100, 100_000])(
    'values of %i bytes never fill the disk of a restore, and fit into the space that the error names',
    async (valueBytes) => {
      const chunks = chunksOfSize(20, Math.ceil(200_000 / (valueBytes + 50)), valueBytes);
      const stageOn = async (diskBytes: number) => {
        const fileBytes = (folder: string) => statSync(join(folder, 'data.mdb')).size;
        const store = await bootstrappedStore({ freeBytes: async (folder) => diskBytes - fileBytes(folder) });
        const header = SnapshotFileHeader.create({
          ...store.identity,
          ...metadataOf(50, 2),
          formatVersion: DATA_FORMAT,
        });
        const error = await orError(store.snapshots.stage(header, Readable.from(chunks)));
        expect(fileBytes(store.status().dataDir)).toBeLessThan(diskBytes - 1024 ** 2);
        return error;
      };
      const error = await stageOn(4 * 1024 ** 2);
      expect(error).toMatchObject({ code: 'E_DISK', changed: 'no' });
      const lacking = Number(/needs up to ([\d.]+) MiB more/.exec(String(error))?.[1]);
      expect(await stageOn((4 + lacking + 0.5) * 1024 ** 2)).toBeUndefined();
    },
  );

  test('an aborted snapshot leaves no file and cannot be installed', async () => {
    const store = await bootstrappedStore();
    const sink = await store.snapshots.receive(metadataOf(50, 2));
    await sink.write(file);
    await sink.abort();
    expect(readdirSync(join(store.status().dataDir, 'snapshots'))).toEqual([]);
    await expect(store.write({ snapshot: metadataOf(50, 2), entries: [] })).rejects.toThrow(
      'is installed, but not staged',
    );
  });
});

const stateArbitrary: fc.Arbitrary<StateRecord[]> = fc.array(
  fc.record({
    key: fc.uint8Array({ minLength: 1, maxLength: 20 }),
    value: fc.uint8Array({ maxLength: 3000, size: 'max' }),
  }),
  { maxLength: 200, size: 'max' },
);

/** The end offsets of all frames but the last. */
function frameEnds(file: Uint8Array): number[] {
  const view = new DataView(file.buffer, file.byteOffset, file.length);
  const ends: number[] = [];
  for (let at = 0; at < file.length;) {
    at += 8 + view.getUint32(at);
    ends.push(at);
  }
  return ends.slice(0, -1);
}
