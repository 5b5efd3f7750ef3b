/** The thread of `scan.ts`. It answers each message with the next run. The build bundles it as a file of its own. */
import { parentPort, workerData } from 'node:worker_threads';
import { messageOf } from '../../base/errors.js';
import type { RecordRun } from '../../node/ports.js';
import { SNAPSHOT_CHUNK_BYTES } from '../limits.js';
import { DamagedPagesError, type TableRecord } from '../page-check/page-layout.js';
import { PageReader } from './pages.js';
import { type Change, layouts, runsOf, withChanges } from './runs.js';

export interface ScanJob {
  readonly fd: number;
  readonly pageSize: number;
  readonly table: TableRecord;
  readonly changes: readonly Change[];
  readonly layout: keyof typeof layouts;
  /** The runs take turns in its parts. */
  readonly ring: SharedArrayBuffer;
}

export interface ScanFailure {
  readonly failure: string;
  readonly isDamage: boolean;
}

/** Null is the end. */
export type ScanAnswer = RecordRun | null | ScanFailure;

const { fd, pageSize, table, changes, layout, ring } = workerData as ScanJob;
let turn = 0;
const runs = runsOf(withChanges(new PageReader(fd, pageSize, table).records(), changes), layouts[layout]);

/** Many small writes into shared memory are slow, so a run is copied there when it is complete. */
function shared({ bytes, records }: RecordRun): RecordRun {
  if (bytes.length > SNAPSHOT_CHUNK_BYTES) return { bytes, records };
  const part = new Uint8Array(ring, (turn++ * SNAPSHOT_CHUNK_BYTES) % ring.byteLength, bytes.length);
  part.set(bytes);
  return { bytes: part, records };
}

function answer(): ScanAnswer {
  try {
    const { done, value } = runs.next();
    return done ? null : shared(value);
  } catch (thrown) {
    return { failure: messageOf(thrown), isDamage: thrown instanceof DamagedPagesError };
  }
}

parentPort?.on('message', () => parentPort?.postMessage(answer()));
