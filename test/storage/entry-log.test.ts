import { expect, test } from 'vitest';
import { LogBounds } from '../../src/gen/raftctl/v1/storage.js';
import { NO_LIMIT } from '../../src/raft/counts.js';
import { CHECKSUM_BYTES, copyStored } from '../../src/storage/database/sealed-record.js';
import { EntryLog } from '../../src/storage/log/entry-log.js';
import { encodeLogRecord, type LogRecord } from '../../src/storage/log/log-record.js';
import { entry, run, shown } from './store-fixture.js';

function stored({ bytes, checksum }: LogRecord): Buffer {
  const record = Buffer.alloc(CHECKSUM_BYTES + bytes.length);
  copyStored({ value: bytes, checksum }, record, 0);
  return record;
}

/** A log on a map instead of a disk. It counts the reads. */
class LogOnMap {
  readonly disk = new Map<number, Uint8Array>();
  reads = 0;
  #writes = 0;
  log: EntryLog;

  constructor(private readonly tailBytes = Number.POSITIVE_INFINITY) {
    this.log = this.#open(LogBounds.create());
  }

  append(from: number, to: number, term: number): void {
    const { records } = this.log.append(run(from, to, term), ++this.#writes);
    for (const record of records) this.disk.set(record.index, stored(record));
  }

  flush(): void {
    this.log.onSettled(this.#writes);
  }

  restart(): void {
    this.log = this.#open(this.log.bounds);
  }

  flip(index: number, at: number): void {
    const record = Buffer.from(this.disk.get(index) ?? []);
    record[at] = (record[at] ?? 0) ^ 1;
    this.disk.set(index, record);
  }

  #open(bounds: LogBounds): EntryLog {
    const read = (index: number) => {
      this.reads++;
      return this.disk.get(index);
    };
    return new EntryLog(bounds, 0, read, this.tailBytes);
  }
}

test('unsettled entries are never read from disk, however small the cache is', () => {
  const subject = new LogOnMap(0);
  subject.append(1, 100, 1);
  expect(shown(subject.log.entries(1, 101, NO_LIMIT))).toEqual(shown(run(1, 100, 1)));
  expect(subject.reads).toBe(0);
  subject.flush();
  expect(shown(subject.log.entries(1, 101, NO_LIMIT))).toEqual(shown(run(1, 100, 1)));
  expect(subject.reads).toBeGreaterThan(0);
});

test('the cache counts the memory overhead of small entries', () => {
  const subject = new LogOnMap(20 * 600);
  subject.append(1, 100, 1);
  subject.flush();
  subject.log.entries(90, 101, NO_LIMIT);
  expect(subject.reads).toBe(0);
  subject.log.entries(70, 80, NO_LIMIT);
  expect(subject.reads).toBeGreaterThan(0);
});

test('an entry written again is in memory until that write is flushed', () => {
  const subject = new LogOnMap(0);
  subject.append(1, 10, 1);
  subject.append(5, 6, 2);
  subject.log.onSettled(1);
  expect(shown(subject.log.entries(1, 7, NO_LIMIT))).toEqual(shown([...run(1, 4, 1), ...run(5, 6, 2)]));
  expect(shown(subject.log.entries(5, 7, NO_LIMIT))).toEqual(shown(run(5, 6, 2)));
});

test('leftovers after a truncation are not in the log, even after a restart', () => {
  const subject = new LogOnMap();
  subject.append(1, 10, 1);
  subject.append(4, 5, 2);
  expect(subject.disk.size).toBe(10);
  subject.restart();
  expect(subject.log.verifyTail()).toBe(5);
  expect(subject.log.lastIndex).toBe(5);
  expect([6, 10].map((index) => subject.log.holds(index))).toEqual([false, false]);
});

test('a flipped bit anywhere in any record is noticed, and the entry named', () => {
  const { length } = stored(encodeLogRecord(0, entry(5, 1)));
  for (let at = 0; at < length; at++) {
    const subject = new LogOnMap();
    subject.append(1, 10, 1);
    subject.restart();
    subject.flip(5, at);
    expect(() => subject.log.entries(1, 11, NO_LIMIT)).toThrow(/entry 5 of the log is damaged/);
    // In a single read, a damaged checksum of the previous entry looks like damage to this one.
    expect(() => subject.log.entries(5, 6, NO_LIMIT)).toThrow(/entry 5 of the log is damaged/);
    expect(() => subject.log.verifyTail()).toThrow(/entry [56] of the log is damaged/);
  }
});

test('a stale entry at the right index breaks the chain', () => {
  const subject = new LogOnMap();
  subject.append(1, 10, 1);
  const old = subject.disk.get(7) ?? new Uint8Array();
  subject.append(5, 10, 2);
  subject.disk.set(7, old);
  subject.restart();
  expect(() => subject.log.entries(5, 11, NO_LIMIT)).toThrow(/entry 7 of the log is damaged: its checksum/);
  expect(() => subject.log.verifyTail()).toThrow(/entry [78] of the log is damaged/);
});

test('an older end of the log under newer bounds is noticed', () => {
  const subject = new LogOnMap();
  subject.append(1, 10, 1);
  const old = new Map(subject.disk);
  subject.append(10, 10, 2);
  for (const [index, bytes] of old) subject.disk.set(index, bytes);
  subject.restart();
  expect(() => subject.log.verifyTail()).toThrow(/entry 10 of the log is damaged: it is not the one that belongs here/);
});

test('a missing entry is named', () => {
  const subject = new LogOnMap();
  subject.append(1, 10, 1);
  subject.disk.delete(6);
  subject.restart();
  expect(() => subject.log.verifyTail()).toThrow('entry 6 of the log is damaged: it is missing');
});

test('appending with a gap is a defect', () => {
  const subject = new LogOnMap();
  subject.append(1, 3, 1);
  expect(() => subject.append(5, 6, 1)).toThrow('entry 5 is appended to a log that ends at 3');
  expect(() => subject.log.append([entry(4, 1), entry(6, 1)], 9)).toThrow('entry 6 follows entry 4');
});

test('the size follows appends, truncations and compactions', () => {
  const subject = new LogOnMap();
  subject.append(1, 100, 1);
  const full = subject.log.bytes;
  subject.append(51, 51, 2);
  expect(subject.log.bytes / full).toBeCloseTo(0.51, 2);
  subject.log.compact(26);
  expect(subject.log.bytes / full).toBeCloseTo(0.25, 2);
  subject.log.restart(200, 3);
  expect(subject.log.bytes).toBe(0);
});
