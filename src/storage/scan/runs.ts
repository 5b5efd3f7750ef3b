import type { RecordRun } from '../../node/ports.js';
import { SNAPSHOT_CHUNK_BYTES } from '../limits.js';
import { chunkLayout } from '../snapshots/frames.js';
import { compareLocated, copyKey, copyValue, type LocatedRecord, located } from './located.js';

/** How records are packed into a run. */
export interface Layout {
  /** Space in front of the records, which `finish` fills. */
  readonly headBytes: number;
  bytesOf(record: LocatedRecord): number;
  /** Returns the offset after the record. */
  write(run: Buffer, at: number, record: LocatedRecord): number;
  finish(run: Buffer): Buffer;
}

/** The input of the state hash: the lengths of key and value, as u64 in big-endian order, and then both. */
const hashLayout: Layout = {
  headBytes: 0,
  bytesOf: ({ keyBytes, valueBytes }) => 16 + keyBytes + valueBytes,
  write(run, at, record) {
    run.writeInt32BE(record.keyBytes, run.writeInt32BE(0, at));
    run.writeInt32BE(record.valueBytes, run.writeInt32BE(0, at + 8));
    return copyValue(record, run, copyKey(record, run, at + 16));
  },
  finish: (run) => run,
};

export const layouts = { chunk: chunkLayout, hash: hashLayout };

/** A write that the database does not have yet. Without a value, it removes the key. */
export interface Change {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** Merges two lists that are in key order. */
export function withChanges(records: Iterable<LocatedRecord>, changes: readonly Change[]): Iterable<LocatedRecord> {
  const list = changes.map(({ key, value }) => ({
    record: located({ key, value: value ?? key }),
    isPut: value !== undefined,
  }));
  function* merged() {
    let at = 0;
    for (const record of records) {
      let order = 1;
      for (let change = list[at]; change !== undefined && order !== 0; change = list[++at]) {
        order = compareLocated(change.record, record);
        if (order > 0) break;
        if (change.isPut) yield change.record;
      }
      if (order !== 0) yield record;
    }
    for (const { record, isPut } of list.slice(at)) if (isPut) yield record;
  }
  return changes.length === 0 ? records : merged();
}

/**
 * Packs records into runs of up to `SNAPSHOT_CHUNK_BYTES`. A larger record gets a run, and a buffer, of its own.
 * @param buffer of that size. The runs share it, so each is valid until the next.
 */
export function* runsOf(
  source: Iterable<LocatedRecord>,
  layout: Layout,
  buffer: Buffer = Buffer.allocUnsafeSlow(SNAPSHOT_CHUNK_BYTES),
): Generator<RecordRun> {
  let run: Buffer | undefined;
  let [at, records] = [0, 0];
  for (const record of source) {
    const bytes = layout.bytesOf(record);
    if (run === undefined || at + bytes > run.length) {
      if (run !== undefined) yield { bytes: layout.finish(run.subarray(0, at)), records };
      [at, records] = [layout.headBytes, 0];
      run = at + bytes > SNAPSHOT_CHUNK_BYTES ? Buffer.allocUnsafeSlow(at + bytes) : buffer;
    }
    at = layout.write(run, at, record);
    records++;
  }
  if (run !== undefined) yield { bytes: layout.finish(run.subarray(0, at)), records };
}
