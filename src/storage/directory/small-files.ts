import { type FileHandle, open, readFile, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { crc32 } from 'node:zlib';
import { codeOf, type ErrorDetails, RaftctlError } from '../../base/errors.js';
import { diskError } from '../damage.js';

/** Suffix of a file or folder that is still being written. */
export const PARTIAL = '.partial';

/** A compaction and a restore build their results in these subfolders, to stay on the same file system. */
export const COMPACT_FOLDER = `compact${PARTIAL}`;
export const RESTORE_FOLDER = `restore${PARTIAL}`;

/**
 * Atomically replaces a small file by JSON with a checksum, and flushes it.
 * @throws RaftctlError E_DISK; the file is unchanged unless the error says `changed: unknown`
 */
export async function writeCheckedJson(path: string, value: object): Promise<void> {
  const temporary = `${path}.tmp`;
  try {
    await rm(temporary, { force: true });
    await withFile(temporary, 'wx', async (handle) => {
      await handle.writeFile(`${JSON.stringify({ ...value, checksum: checksumOf(value) }, null, 2)}\n`);
      await handle.sync();
    });
    await rename(temporary, path);
  } catch (thrown) {
    throw diskError(`${path} cannot be written`, thrown);
  }
  await syncPath(dirname(path)).catch((thrown: unknown) => {
    throw diskError(`${path} was replaced, but not flushed`, thrown, { changed: 'unknown' });
  });
}

/**
 * Reads such a file; undefined if it does not exist. A file without a checksum is accepted: it was written by an
 * earlier version or by hand.
 * @param validate returns undefined for invalid content
 * @throws RaftctlError E_CORRUPT with the details `ifDamaged`, E_DISK
 */
export async function readCheckedJson<T>(
  path: string,
  ifDamaged: ErrorDetails,
  validate: (value: Record<string, unknown>) => T | undefined,
): Promise<T | undefined> {
  const bytes = await readIfExists(path);
  if (bytes === undefined) return undefined;
  const value = parseChecked(bytes.toString());
  const valid = value && validate(value);
  if (valid !== undefined) return valid;
  throw new RaftctlError('E_CORRUPT', `${path} is damaged: its content or checksum is invalid`, ifDamaged);
}

function parseChecked(text: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value !== 'object' || value === null) return undefined;
    const { checksum, ...rest }: Record<string, unknown> = { ...value };
    return checksum === undefined || checksum === checksumOf(rest) ? rest : undefined;
  } catch {
    return undefined;
  }
}

function checksumOf(value: object): string {
  return crc32(JSON.stringify(value)).toString(16).padStart(8, '0');
}

/** Reads a whole file; undefined if it does not exist. @throws RaftctlError E_DISK */
export function readIfExists(path: string): Promise<Buffer | undefined> {
  return readFile(path).catch((thrown: unknown) => {
    if (codeOf(thrown) === 'ENOENT') return undefined;
    throw diskError(`${path} cannot be read`, thrown);
  });
}

/** Opens a file for the duration of `use`. A new file is private to its owner. */
export async function withFile<T>(path: string, flags: string, use: (handle: FileHandle) => Promise<T>): Promise<T> {
  const handle = await open(path, flags, 0o600);
  return use(handle).finally(() => handle.close());
}

/** Flushes the content of a file, or the names in a folder. */
export const syncPath = (path: string): Promise<void> => withFile(path, 'r', (handle) => handle.sync());

/** Removes a file or folder, if it exists. */
export const removeAll = (path: string): Promise<void> => rm(path, { recursive: true, force: true });

/** Whether a file or folder exists. */
export const exists = async (path: string): Promise<boolean> => (await stat(path).catch(() => null)) !== null;
