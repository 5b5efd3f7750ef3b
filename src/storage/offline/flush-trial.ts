import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { RaftctlError } from '../../base/errors.js';
import { silentLogger } from '../../base/logger.js';
import { openEnvironment } from '../database/environment.js';
import { CommitQueue } from '../journal/commit-queue.js';
import { Journal } from '../journal/journal.js';

/** Bytes that are written before the same records are written anew: the file grows at first, as that of a node does, and then no more. */
const recordBytesMax = 32 * 1024 ** 2;
/** Room on the disk that a trial wants: LMDB keeps the old pages until the new ones are flushed. */
export const trialBytesMax = 4 * recordBytesMax;

/** How a folder is tried. */
export interface FlushTrial {
  readonly folder: string;
  /** Bytes of each write. */
  readonly writeBytes: number;
  readonly durationMs: number;
  /** Ends the trial early. */
  readonly signal: AbortSignal;
  /** A write was flushed, so many milliseconds after it was handed over. */
  readonly onFlushed: (ms: number) => void;
}

/**
 * Writes to a folder as a node does, into a database of its own, one flushed write after the other. The database is gone afterwards, however it ends.
 * @throws RaftctlError E_DISK where a write fails
 */
export async function tryFlushes(trial: FlushTrial): Promise<void> {
  const path = await mkdtemp(join(trial.folder, '.raftctl-check-disk-'));
  try {
    const environment = openEnvironment(path);
    try {
      const journal = await Journal.open(path, 1, environment);
      const queue = new CommitQueue(environment, journal, silentLogger);
      try {
        await writeRecords(trial, (key, value) => queue.commit((batch) => batch.put(environment.log, key, value)));
      } finally {
        const isOver = new RaftctlError('E_STOPPED', 'the trial is over');
        await queue.close(isOver).finally(() => journal.close(false));
      }
    } finally {
      await environment.close();
    }
  } finally {
    await rm(path, { recursive: true, force: true });
  }
}

async function writeRecords(
  { writeBytes, durationMs, signal, onFlushed }: FlushTrial,
  write: (key: Uint8Array, value: Uint8Array) => Promise<void>,
): Promise<void> {
  const records = Math.ceil(recordBytesMax / writeBytes);
  const value = randomBytes(writeBytes);
  const untilMs = performance.now() + durationMs;
  for (let written = 0; performance.now() < untilMs && !signal.aborted; written++) {
    const key = Buffer.alloc(8);
    key.writeUInt32BE(written % records, 4);
    const beganMs = performance.now();
    await write(key, value);
    onFlushed(performance.now() - beganMs);
  }
}
