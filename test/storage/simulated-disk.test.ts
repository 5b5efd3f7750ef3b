import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { seededRandom } from '../../src/base/random.js';
import { openEnvironment, type WriteBatch } from '../../src/storage/database/environment.js';
import type { LmdbStore } from '../../src/storage/index.js';
import { CommitQueue } from '../../src/storage/journal/commit-queue.js';
import { Journal } from '../../src/storage/journal/journal.js';
import { STAGED_BYTES } from '../../src/storage/limits.js';
import { openUnderLock } from '../../src/storage/open-store.js';
import { install, Machine } from '../simulation/cluster/machine.js';
import { VirtualTime } from '../simulation/cluster/virtual-time.js';
import { describeStorage } from './storage-contract.js';
import { bytes, clusterSpec, entry, mark, metadataOf, receive, run, snapshotFile, text } from './store-fixture.js';
import { storeUnderTest } from './store-under-test.js';

vi.mock('lmdb', () => import('../simulation/cluster/substitutes/lmdb.js'));
vi.mock('node:fs', async (original) => ({
  ...(await original<typeof import('node:fs')>()),
  ...(await import('../simulation/cluster/substitutes/write.js')),
}));
vi.mock('node:fs/promises', async (original) => ({
  ...(await original<typeof import('node:fs/promises')>()),
  ...(await import('../simulation/cluster/substitutes/fs-promises.js')),
}));
vi.mock('node:timers/promises', () => import('../simulation/cluster/substitutes/timers-promises.js'));

/** Time that passes whenever nothing else happens. */
const time = new VirtualTime();
let isOver = false;
let machines = 0;

beforeAll(() => {
  const pass = async () => {
    while (!isOver) {
      await time.run(time.nowMs + 1000, () => {});
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  void pass();
});
afterAll(() => {
  isOver = true;
});

function newMachine(flushMs = 5): Machine {
  const machine = new Machine(++machines, time, seededRandom(machines), { writeMs: 0.1, flushMs });
  install([machine]);
  machine.powerOn();
  return machine;
}

function open(machine: Machine): Promise<LmdbStore> {
  const { dataDir } = machine;
  const later = (run: () => void, delayMs: number) => machine.in(delayMs, run);
  const options = { dataDir, nodeId: 1, stateMachine: 'kv', logger: silentLogger, clock: () => 0, later };
  return openUnderLock(options, undefined);
}

/** The power fails, and the node starts again. */
function restart(machine: Machine): Promise<LmdbStore> {
  machine.powerOff();
  machine.powerOn();
  return open(machine);
}

async function bootstrapped(machine = newMachine()): Promise<{ machine: Machine; store: LmdbStore }> {
  const store = await open(machine);
  await store.bootstrap(clusterSpec, []);
  return { machine, store };
}

describeStorage('storage on a simulated disk, whose power fails', async () => {
  const { machine, store } = await bootstrapped();
  return storeUnderTest(store, () => restart(machine));
});

describe('a flush that fails', () => {
  test('also fails all later writes, so that none depends on a lost one', async () => {
    for (let round = 0; round < 6; round++) {
      const { machine, store } = await bootstrapped();
      await store.write({ entries: run(2, 5, 1) });
      machine.faults.failsNextFlush = true;
      const turn = (index: number) => {
        store.beginApply().put(bytes('last'), bytes(String(index)));
        return store.write({ entries: [entry(index, 1)], applied: mark(store, index, 1) });
      };
      // Two are in flight when the third is queued.
      const outcomes = await Promise.allSettled([turn(6), turn(7), turn(8)]);
      const reason = expect.objectContaining({
        message: expect.stringContaining('a write to the data directory failed'),
      });
      expect(outcomes).toEqual(Array(3).fill({ status: 'rejected', reason }));
      const again = await restart(machine);
      // The first two may have reached the disk. The third and the state certainly have not.
      expect([5, 6, 7]).toContain(again.lastIndex());
      expect([again.applied.index, text(again.view().get(bytes('last')))]).toEqual([1, undefined]);
    }
  });

  test('leaves a log without a gap', async () => {
    const { machine, store } = await bootstrapped();
    machine.faults.failsNextFlush = true;
    const writes = [2, 3, 4].map((index) => store.write({ entries: [entry(index, 1)] }));
    await expect(Promise.allSettled(writes)).resolves.toMatchObject(Array(3).fill({ status: 'rejected' }));
    expect((await restart(machine)).lastIndex()).toBeLessThanOrEqual(3);
  });
});

describe('a disk that is full', () => {
  test('fails the write, and works again after a restart with free space', async () => {
    const { machine, store } = await bootstrapped();
    machine.faults.isFull = true;
    await expect(store.write({ entries: [entry(2, 1)] })).rejects.toMatchObject({ code: 'E_DISK' });
    machine.faults.isFull = false;
    const again = await restart(machine);
    await again.write({ entries: [entry(2, 1)] });
    expect(again.lastIndex()).toBe(2);
  });

  test('fails a caller that waits for the state to settle', async () => {
    const { machine, store } = await bootstrapped();
    await store.write({ entries: [entry(2, 1)] });
    store.beginApply().put(bytes('last'), bytes('2'));
    await store.write({ entries: [], applied: mark(store, 2, 1) });
    machine.faults.isFull = true;
    await expect(store.settled()).rejects.toMatchObject({ code: 'E_DISK' });
    machine.faults.isFull = false;
    const again = await restart(machine);
    expect([again.lastIndex(), again.applied.index]).toEqual([2, 1]);
  });

  test('fails a snapshot with E_DISK', async () => {
    const { machine, store } = await bootstrapped();
    machine.faults.isFull = true;
    await expect(store.snapshots.create()).rejects.toMatchObject({ code: 'E_DISK' });
    machine.faults.isFull = false;
    expect((await store.snapshots.create()).index).toBe(1);
  });
});

/** A snapshot file with more than one transaction's worth of records. */
const arrivingFile = () =>
  snapshotFile(
    { index: 9, term: 1 },
    Array.from({ length: 40 }, (_, at) => [{ key: bytes(`key ${at + 10}`), value: Buffer.alloc(256 * 1024, at) }]),
  );

/** The writes of a node other than its turns. */
const otherWrites: readonly [string, (store: LmdbStore) => Promise<unknown>][] = [
  ['a snapshot arrives', (store) => receive(store, metadataOf(9, 1), arrivingFile(), 100_000)],
  ['a snapshot is taken', (store) => store.snapshots.create()],
  ['settings are saved', (store) => store.saveSettings({ drained: true, electionsPaused: false })],
  ['the identity is written', (store) => store.noteFindings({ supersededBy: 7 })],
];

describe('a failed write is reported even if the node does not wait for it', () => {
  const failing = async (fault: 'failsNextFlush' | 'isFull', write: (store: LmdbStore) => Promise<unknown>) => {
    const { machine, store } = await bootstrapped();
    const told: Error[] = [];
    store.onFailure((reason) => told.push(reason));
    machine.faults[fault] = true;
    await expect(write(store)).rejects.toThrow();
    return told;
  };

  test.each(otherWrites)('if the disk fails while %s', async (_, write) => {
    expect(await failing('failsNextFlush', write)).toMatchObject([{ code: 'E_DISK' }]);
  });

  test('but not if the disk is full and nothing was changed', async () => {
    const [arriving, ...others] = otherWrites.map(([, write]) => write);
    for (const write of others) expect(await failing('isFull', write)).toEqual([]);
    // The database takes nothing more after a transaction that failed.
    if (arriving !== undefined) expect(await failing('isFull', arriving)).toMatchObject([{ code: 'E_DISK' }]);
  });
});

describe('a flipped bit', () => {
  test.each(['log', 'meta'])('in the table %s is found when the node starts', async (table) => {
    const { machine, store } = await bootstrapped();
    await store.write({ entries: run(2, 4, 1) });
    // Taking a snapshot settles the entries.
    await store.snapshots.create();
    expect(machine.flipBit(table)).toBeDefined();
    await expect(restart(machine)).rejects.toMatchObject({ code: 'E_CORRUPT' });
  });
});

test('a snapshot that arrives faster than the disk writes is throttled, not buffered', async () => {
  const flushMs = 10_000;
  const { store } = await bootstrapped(newMachine(flushMs));
  const chunks = Array.from({ length: 64 }, (_, at) => [
    { key: bytes(`key ${at + 10}`), value: Buffer.alloc(256 * 1024, at) },
  ]);
  const file = snapshotFile({ index: 9, term: 1 }, chunks);
  const sink = await store.snapshots.receive(metadataOf(9, 1));
  const startedMs = time.nowMs;
  let takenAtOnce = 0;
  for (let at = 0; at < file.length; at += 100_000) {
    await sink.write(file.subarray(at, at + 100_000));
    if (time.nowMs - startedMs < flushMs) takenAtOnce = at;
  }
  await sink.finish();
  expect(takenAtOnce).toBeGreaterThan(STAGED_BYTES);
  expect(takenAtOnce).toBeLessThan(3 * STAGED_BYTES);
});

test('records after a large one need no more transactions than records before it', async () => {
  const flushMs = 10_000;
  const values = [5 * 1024 * 1024, ...Array.from({ length: 64 }, () => 256 * 1024)].map((length) =>
    Buffer.alloc(length),
  );
  const receivedWithin = async (ordered: readonly Buffer[]) => {
    const { store } = await bootstrapped(newMachine(flushMs));
    const chunks = ordered.map((value, at) => [{ key: bytes(`key ${at + 10}`), value }]);
    const startedMs = time.nowMs;
    await receive(store, metadataOf(9, 1), snapshotFile({ index: 9, term: 1 }, chunks), 100_000);
    return time.nowMs - startedMs;
  };
  expect(await receivedWithin(values)).toBeLessThan(1.25 * (await receivedWithin(values.toReversed())));
});

describe('writes in flight that the disk completes in any order', () => {
  /** Sets the durations of the next flushes. */
  const flushesTake = (machine: Machine, ...durationsMs: number[]) => {
    const flushMs = vi.spyOn(machine, 'flushMs');
    for (const ms of durationsMs) flushMs.mockReturnValueOnce(ms);
  };

  test('are acknowledged in order', async () => {
    const { store } = await bootstrapped();
    const acknowledged: number[] = [];
    const indexes = Array.from({ length: 30 }, (_, at) => at + 2);
    for (const index of indexes) {
      void store.write({ entries: [entry(index, 1)] }).then(() => acknowledged.push(index));
      await time.sleep(1);
    }
    await store.settled();
    expect(acknowledged).toEqual(indexes);
  });

  test('survive a power cut at least up to the last acknowledged one', async () => {
    for (let round = 0; round < 20; round++) {
      const { machine, store } = await bootstrapped();
      let acknowledged = 1;
      for (let index = 2; index < 12; index++) {
        void store.write({ entries: [entry(index, 1)] }).then(() => {
          acknowledged = index;
        });
        await time.sleep(2);
      }
      expect((await restart(machine)).lastIndex()).toBeGreaterThanOrEqual(acknowledged);
    }
  });

  test('are not erased by the growth of their file', async () => {
    const { machine, store } = await bootstrapped();
    await store.settled();
    flushesTake(machine, 1, 50, 1, 1);
    await Promise.all([2, 3].map((index) => store.write({ entries: [entry(index, 1, 'x'.repeat(10_000))] })));
    expect((await restart(machine)).lastIndex()).toBe(3);
  });

  test('are flushed before they count as settled and their file is reused', async () => {
    const { machine, store } = await bootstrapped();
    await store.write({ entries: [entry(2, 1)] });
    flushesTake(machine, 50, 1);
    let isFlushed = false;
    void store.write({ entries: [entry(3, 1)] }).then(() => {
      isFlushed = true;
    });
    await store.settled();
    expect(isFlushed).toBe(true);
  });

  test('delay an empty commit too', async () => {
    const machine = newMachine();
    const environment = openEnvironment(machine.dataDir);
    const queue = new CommitQueue(environment, await Journal.open(machine.dataDir, 1, environment), silentLogger);
    const put = (batch: WriteBatch) => batch.put(environment.log, bytes('key'), bytes('value'));
    await queue.commit(put);
    flushesTake(machine, 1, 50);
    void queue.commit(put);
    let isFlushed = false;
    void queue.commit(put).then(() => {
      isFlushed = true;
    });
    void queue.load(put);
    await queue.commit(() => {});
    expect(isFlushed).toBe(true);
  });
});
