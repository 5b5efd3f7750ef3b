/**
 * Reads a whole keyspace, for snapshots, backups and the state hash. The event loop handles only finished runs.
 *
 *     pages.ts    LMDB's pages ─► verified records        worker.ts   the thread that does both
 *     runs.ts     records ─► runs of 256 KiB              located.ts  a record without views
 */
import { on } from 'node:events';
import { readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { RecordRun } from '../../node/ports.js';
import { damagedData, diskError } from '../damage.js';
import type { Environment } from '../database/environment.js';
import type { HeldTransaction, Table } from '../database/table.js';
import { SCAN_ON_LOOP_BYTES_MAX, SNAPSHOT_CHUNK_BYTES } from '../limits.js';
import { tableRecord } from '../page-check/page-layout.js';
import { chunksOf, KeyspaceReader } from '../state/keyspace-reader.js';
import { located } from './located.js';
import { layouts, runsOf, withChanges } from './runs.js';
import type { ScanAnswer, ScanJob } from './worker.js';

/** The thread reads this many runs ahead. */
const RUNS_AHEAD = 7;

/**
 * The code is read now, because a later release may be installed while this node runs. A program that has bundled the library
 * lacks the file, and reads every state on its event loop.
 */
const workerCode = (() => {
  try {
    const root = dirname(createRequire(import.meta.url).resolve('raftctl/package.json'));
    return readFileSync(join(root, 'dist/bundle/src/storage/scan/worker.cjs'), 'utf8');
  } catch {
    return undefined;
  }
})();

export interface Scan extends Pick<ScanJob, 'layout' | 'changes'> {
  readonly environment: Environment;
  readonly table: Table;
  readonly held: HeldTransaction;
}

/**
 * Yields the verified records in key order. A run is valid until the next one is asked for.
 * @throws RaftctlError E_CORRUPT, E_DISK, E_OVERLOADED, and the reason for which the hold has ended
 */
export async function* scanKeyspace(scan: Scan): AsyncGenerator<RecordRun> {
  const { table, held, layout, changes } = scan;
  if (table.bytes > SCAN_ON_LOOP_BYTES_MAX && workerCode !== undefined) return yield* inThread(scan);
  const records = chunksOf(new KeyspaceReader(() => table, held)).flatMap((chunk) => chunk.map(located));
  yield* runsOf(withChanges(records, changes), layouts[layout]);
}

async function* inThread({ environment, table, held, layout, changes }: Scan): AsyncGenerator<RecordRun> {
  const { path, pageSize } = environment;
  await using owner = new AsyncDisposableStack();
  const { fd } = owner.use(
    await open(path).catch((cause: unknown) => Promise.reject(diskError(`${path} cannot be read`, cause))),
  );
  const ring = new SharedArrayBuffer((RUNS_AHEAD + 1) * SNAPSHOT_CHUNK_BYTES);
  const description = tableRecord(table.name, environment.describe(table, held));
  for await (const answer of answersTo({ fd, pageSize, table: description, changes, layout, ring })) {
    // If the hold has ended, LMDB may have overwritten the pages before the thread has read them.
    held.readOptions();
    if (answer === null) return;
    if ('bytes' in answer) yield answer;
    else if (answer.isDamage) throw damagedData(`${path} is damaged: ${answer.failure}`);
    else throw diskError(`${path} cannot be read`, answer.failure);
  }
}

async function* answersTo(workerData: ScanJob): AsyncGenerator<ScanAnswer> {
  try {
    await using worker = new Worker(workerCode ?? '', { eval: true, workerData, execArgv: [] });
    const answers = on(worker, 'message');
    for (let asked = 0; asked < RUNS_AHEAD; asked++) worker.postMessage(null);
    for await (const [answer] of answers) {
      yield answer;
      worker.postMessage(null);
    }
  } catch (cause) {
    // That says nothing about the disk, so the node goes on.
    throw new RaftctlError('E_OVERLOADED', `no thread can read the state: ${messageOf(cause)}`, { cause });
  }
}
