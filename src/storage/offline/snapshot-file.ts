import { rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { SnapshotFileHeader, SnapshotRecord } from '../../gen/raftctl/v1/storage.js';
import { openStoredSnapshot, type SnapshotInput } from '../../input/snapshot-input.js';
import type { LogStore, StateRange, StateTxn, StateView } from '../../node/ports.js';
import { type CarriedRecord, countWhile } from '../database/sealed-record.js';
import { PARTIAL, syncPath, withFile } from '../directory/small-files.js';
import {
  chunkRuns,
  type NewSnapshotHeader,
  SnapshotDecoder,
  type SnapshotSummary,
  writeSnapshot,
} from '../snapshots/snapshot-file.js';
import { ApplyTxn } from '../state/apply-txn.js';
import { chunksOf } from '../state/keyspace-reader.js';
import { Overlay } from '../state/overlay.js';

/** An open snapshot, or the path of a regular file. */
export type SnapshotOrPath = SnapshotInput | string;

/**
 * Yields the verified chunks of a snapshot file. Only reaching the end proves that the file is complete.
 * @param decoder gives the caller the header and, at the end, the summary
 * @throws RaftctlError E_USAGE if the file is unreadable or has another format, E_CORRUPT if it is damaged
 */
export async function* readSnapshotFile(
  source: SnapshotOrPath,
  decoder = new SnapshotDecoder(),
): AsyncGenerator<SnapshotRecord[]> {
  const { name, chunks } = typeof source === 'string' ? await openStoredSnapshot(source) : source;
  const named = <Result>(decode: () => Result): Result => {
    try {
      return decode();
    } catch (cause) {
      throw new RaftctlError('E_CORRUPT', `${name}: ${messageOf(cause)}`, { cause });
    }
  };
  for await (const bytes of chunks) yield* named(() => decoder.push(bytes));
  named(() => decoder.end());
}

/** Reads only the beginning of a snapshot file. @throws RaftctlError as `readSnapshotFile` */
export async function readSnapshotHeader(source: SnapshotOrPath): Promise<SnapshotFileHeader> {
  const decoder = new SnapshotDecoder();
  await using chunks = readSnapshotFile(source, decoder);
  await chunks.next();
  return decoder.header;
}

/** Verifies a whole snapshot file, and calls `visit` for each record. @throws RaftctlError as `readSnapshotFile` */
export async function verifySnapshotFile(
  source: SnapshotOrPath,
  visit?: (record: SnapshotRecord, header: SnapshotFileHeader) => void,
): Promise<SnapshotSummary> {
  const decoder = new SnapshotDecoder();
  for await (const records of readSnapshotFile(source, decoder)) {
    const { header } = decoder;
    if (visit !== undefined) for (const record of records) visit(record, header);
  }
  return decoder.summary;
}

/** Atomically writes a snapshot file of `state` with the changes of `rewrite`. The state itself is not changed. */
export async function writeOfflineSnapshot(
  state: StateView,
  path: string,
  header: NewSnapshotHeader,
  rewrite: (txn: StateTxn) => void,
): Promise<void> {
  const txn = new ApplyTxn(new Overlay(), state);
  rewrite(txn);
  const partial = `${path}${PARTIAL}`;
  await rm(partial, { force: true });
  try {
    await withFile(partial, 'wx', (handle) =>
      writeSnapshot(handle, header, chunkRuns(chunksOf(txn))).then(() => handle.sync()),
    );
    await verifySnapshotFile(partial);
    await rename(partial, path);
    await syncPath(dirname(path));
  } finally {
    await rm(partial, { force: true });
  }
}

/**
 * Yields the chunks of a snapshot, with the changes of `rewrite` to the records of one range. Those records are held in
 * memory, so they must be few. The same input always gives the same chunks.
 */
export async function* rewrittenChunks(
  chunks: AsyncIterable<CarriedRecord[]> | Iterable<CarriedRecord[]>,
  { start, end }: StateRange,
  rewrite: (txn: StateTxn) => void,
): AsyncGenerator<CarriedRecord[]> {
  const txn = new ApplyTxn(new Overlay(), { get: () => undefined, range: () => [], count: () => ({ count: 0 }) });
  let isRewritten = false;
  const rewritten = () => {
    if (isRewritten) return [];
    isRewritten = true;
    rewrite(txn);
    return chunksOf(txn);
  };
  for await (const records of chunks) {
    const countBelow = (bound: Uint8Array) => countWhile(records, ({ key }) => Buffer.compare(key, bound) < 0);
    const [from, to] = [countBelow(start), end === undefined ? records.length : countBelow(end)];
    if (from > 0) yield records.slice(0, from);
    for (const { key, value } of records.slice(from, to)) txn.put(key, value);
    if (to < records.length) yield* [...rewritten(), records.slice(to)];
  }
  yield* rewritten();
}

/** Atomically replaces log and state by a snapshot file, which is verified while it is loaded. */
export async function installSnapshotFile(store: LogStore, path: string): Promise<void> {
  await installRecords(store, await readSnapshotHeader(path), readSnapshotFile(path));
}

/** Atomically replaces log and state, unless the chunks end with an error. */
export async function installRecords(
  store: LogStore,
  header: SnapshotFileHeader,
  chunks: AsyncIterable<readonly CarriedRecord[]>,
): Promise<void> {
  const { index, term, confState } = header;
  await store.snapshots.stage(header, chunks);
  // The old vote can go, because nodes of the old incarnation are refused.
  await store.write({ entries: [], snapshot: { index, term, confState }, hardState: { term, vote: 0, commit: index } });
}
