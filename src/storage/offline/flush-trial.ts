import { randomBytes } from 'node:crypto';
import { mkdtemp, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { silentLogger } from '../../base/logger.js';
import { type Environment, openEnvironment } from '../database/environment.js';
import { freeOnFileSystem } from '../directory/disk-space.js';
import { fileSystemOf } from '../directory/file-system.js';
import { removeAll } from '../directory/small-files.js';
import { CommitQueue } from '../journal/commit-queue.js';
import { Journal } from '../journal/journal.js';
import { logKey } from '../log/log-record.js';

/** After this many bytes the trial overwrites its records, so the file stops growing, like that of a node. */
const recordBytesMax = 32 * 1024 ** 2;
/** Free space that a trial needs. LMDB keeps the old pages until the new ones are flushed. */
const trialBytesMax = 4 * recordBytesMax;

interface FlushTrial {
  readonly folder: string;
  /** Bytes of each write. */
  readonly writeBytes: number;
  readonly durationMs: number;
  /** Ends the trial early. */
  readonly signal: AbortSignal;
  /** Called with the latency of each write. */
  readonly onFlushed: (ms: number) => void;
}

/**
 * Examines the disk of a folder for `check disk`. Tries writes unless it is on a network or has too little space.
 * @throws RaftctlError E_USAGE if the folder is missing or not writable, E_DISK if a write fails
 */
export async function examineDisk(trial: FlushTrial) {
  const { folder } = trial;
  if (!(await stat(folder).catch(() => undefined))?.isDirectory()) {
    const hint = 'name an existing folder on the disk that the node will use';
    throw new RaftctlError('E_USAGE', `there is no folder ${folder}`, { hint });
  }
  const fileSystem = await fileSystemOf(folder);
  const freeBytes = await freeOnFileSystem(folder);
  const tried = fileSystem.kind !== 'network' && freeBytes >= trialBytesMax;
  try {
    if (tried) await tryFlushes(trial);
  } catch (cause) {
    if (cause instanceof RaftctlError) throw cause;
    throw new RaftctlError('E_USAGE', `cannot write in ${folder}: ${messageOf(cause)}`, { cause });
  }
  return { fileSystem, freeBytes, tried };
}

/** Writes like a node, one flush after the other, into a temporary database that is always removed. */
export async function tryFlushes(trial: FlushTrial): Promise<void> {
  const path = await mkdtemp(join(trial.folder, '.raftctl-check-disk-'));
  try {
    const environment = openEnvironment(path);
    await writeRecords(path, environment, trial).finally(() => environment.close());
  } finally {
    await removeAll(path);
  }
}

async function writeRecords(path: string, environment: Environment, trial: FlushTrial): Promise<void> {
  const records = Math.ceil(recordBytesMax / trial.writeBytes);
  const value = randomBytes(trial.writeBytes);
  const queue = new CommitQueue(environment, await Journal.open(path, 1, environment), silentLogger);
  const untilMs = performance.now() + trial.durationMs;
  try {
    for (let written = 0; performance.now() < untilMs && !trial.signal.aborted; written++) {
      const startedMs = performance.now();
      await queue.commit((batch) => batch.put(environment.log, logKey(written % records), value));
      trial.onFlushed(performance.now() - startedMs);
    }
  } finally {
    await queue.close().finally(() => queue.journal.close(false));
  }
}
