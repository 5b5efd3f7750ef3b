import { open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { crc32 } from 'node:zlib';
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

/** Name of the field that guards the others. */
const CHECKSUM = 'checksum';

/** Replaces a small JSON file by an object and a checksum over it; flushed when it resolves. */
export async function writeCheckedJson(path: string, value: object): Promise<void> {
  await replaceFile(path, `${JSON.stringify({ ...value, [CHECKSUM]: checksumOf(value) }, null, 2)}\n`);
}

/**
 * The object in such a file. One without a checksum was written by an earlier version, or by hand, and is taken as it is.
 * @returns undefined where it makes no sense, or is not what was written
 */
export function parseCheckedJson(text: string): Record<string, unknown> | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof value !== 'object' || value === null) return undefined;
  const { [CHECKSUM]: checksum, ...rest }: Record<string, unknown> = { ...value };
  return checksum === undefined || checksum === checksumOf(rest) ? rest : undefined;
}

function checksumOf(value: object): string {
  return crc32(JSON.stringify(value)).toString(16).padStart(8, '0');
}
