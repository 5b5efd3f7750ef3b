import { open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf, RaftctlError } from '../../base/errors.js';

/** Makes the names in a folder durable: what was created, renamed or removed in it. */
export async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/**
 * Replaces a small file in one step: after a crash it has either its old content or the new one, whole.
 * @throws what the system says, with the file as it was; RaftctlError E_DISK with `changed: unknown` if the new name could not be flushed
 */
export async function replaceFile(path: string, content: string): Promise<void> {
  const temporary = `${path}.tmp`;
  await rm(temporary, { force: true });
  const handle = await open(temporary, 'wx', 0o600);
  try {
    await handle.writeFile(content);
    await handle.sync();
  } finally {
    await handle.close();
  }
  await rename(temporary, path);
  await syncFolder(dirname(path)).catch((cause: unknown) => {
    throw new RaftctlError('E_DISK', `${path} was replaced, but not flushed: ${messageOf(cause)}`, {
      changed: 'unknown',
      cause,
    });
  });
}
