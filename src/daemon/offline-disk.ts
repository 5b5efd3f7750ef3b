import { stat, statfs } from 'node:fs/promises';
import { messageOf, RaftctlError } from '../base/errors.js';
import { type FileSystem, type FlushTrial, fileSystemOf, trialBytesMax, tryFlushes } from '../storage/offline/index.js';

/** What a folder is on. */
export interface ExaminedDisk {
  readonly fileSystem: FileSystem;
  readonly freeBytes: number;
  /** Whether it was written to: not over a network, where no database can be opened, nor where there is too little room. */
  readonly tried: boolean;
}

/**
 * Looks at what a folder is on, and writes to it as a node would. Leaves nothing behind.
 * @throws RaftctlError E_USAGE where the folder is not there or cannot be written to, E_DISK where a write fails
 */
export async function examineDisk(trial: FlushTrial): Promise<ExaminedDisk> {
  const { folder } = trial;
  const found = await stat(folder).catch(() => undefined);
  if (!found?.isDirectory()) {
    throw new RaftctlError('E_USAGE', `there is no folder ${folder}`, {
      hint: 'name one that is there, on the disk that the node is to have',
    });
  }
  const fileSystem = await fileSystemOf(folder);
  const { bavail, bsize } = await statfs(folder);
  const freeBytes = bavail * bsize;
  const tried = fileSystem.kind !== 'network' && freeBytes >= trialBytesMax;
  if (tried) await tryFlushes(trial).catch((thrown: unknown) => refuse(thrown, folder));
  return { fileSystem, freeBytes, tried };
}

function refuse(thrown: unknown, folder: string): never {
  if (thrown instanceof RaftctlError) throw thrown;
  throw new RaftctlError('E_USAGE', `cannot write in ${folder}: ${messageOf(thrown)}`, { cause: thrown });
}
