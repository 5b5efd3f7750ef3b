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
import { setImmediate } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import type { RecordRun } from '../../node/ports.js';
import { damagedData, diskError } from '../damage.js';
import type { Environment } from '../database/environment.js';
import type { HeldTransaction, Table } from '../database/table.js';
import { SCAN_ON_LOOP_BYTES_MAX, SNAPSHOT_CHUNK_BYTES } from '../limits.js';
import { tableRecord } from '../page-check/page-layout.js';
import { isLimited } from '../process-limits.js';
import { chunksOf, KeyspaceReader } from '../state/keyspace-reader.js';
import { located } from './located.js';
import { layouts, runsOf, withChanges } from './runs.js';
import type { ScanAnswer, ScanFailure, ScanJob } from './worker.js';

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
 * @throws RaftctlError E_CORRUPT, E_DISK, and the reason for which the hold has ended
 */
export async function* scanKeyspace(scan: Scan): AsyncGenerator<RecordRun> {
  if (scan.table.bytes <= SCAN_ON_LOOP_BYTES_MAX) return yield* byCursor(scan);
  let given = 0;
  for await (const answer of mayStartThread() ? answersFor(scan) : []) {
    // If the hold has ended, LMDB may have overwritten the pages before the thread has read them.
    scan.held.readOptions();
    if (answer === null) return;
    if (!('bytes' in answer)) throw failureOf(answer, scan.environment.path);
    yield answer;
    given++;
  }
  // There is no thread, or it has ended early. The cursor makes the same runs, one in each turn of the event loop.
  for (const run of byCursor(scan)) {
    if (given-- <= 0) yield run;
    await setImmediate();
  }
}

function byCursor({ table, held, layout, changes }: Scan): Generator<RecordRun> {
  const records = chunksOf(new KeyspaceReader(() => table, held)).flatMap((chunk) => chunk.map(located));
  return runsOf(withChanges(records, changes), layouts[layout]);
}

/** V8 reserves hundreds of megabytes for a thread, and aborts the process if a limit denies them. */
function mayStartThread(): boolean {
  return workerCode !== undefined && !isLimited('address space') && !isLimited('data size');
}

function failureOf({ failure, isDamage }: ScanFailure, path: string): Error {
  return isDamage ? damagedData(`${path} is damaged: ${failure}`) : diskError(`${path} cannot be read`, failure);
}

/** The answers of a thread. They end before the null if the system has no thread, file or memory for it. */
async function* answersFor({ environment, table, held, layout, changes }: Scan): AsyncGenerator<ScanAnswer> {
  const { path, pageSize } = environment;
  const description = tableRecord(table.name, environment.describe(table, held));
  try {
    await using file = await open(path);
    const ring = new SharedArrayBuffer((RUNS_AHEAD + 1) * SNAPSHOT_CHUNK_BYTES);
    const workerData: ScanJob = { fd: file.fd, pageSize, table: description, changes, layout, ring };
    await using worker = new Worker(workerCode ?? '', { eval: true, workerData, execArgv: [] });
    const answers = on(worker, 'message', { close: ['exit'] });
    for (let asked = 0; asked < RUNS_AHEAD; asked++) worker.postMessage(null);
    for await (const [answer] of answers) {
      yield answer;
      worker.postMessage(null);
    }
  } catch {
    // That says nothing about the disk: the thread reports a failed read in an answer.
  }
}
