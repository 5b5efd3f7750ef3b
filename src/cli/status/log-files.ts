import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { RaftctlError, reasonOf, usageError } from '../../base/errors.js';

/** Replaces each folder with the files below it. Any other path stays, so that its reader reports what is wrong. */
export function logFilesIn(paths: readonly string[]): string[] {
  return paths.flatMap((path) => {
    if (path === '-' || !statsOf(path)?.isDirectory()) return path;
    // A pipe or a device in a folder might never end.
    const files = namesBelow(path).filter((file) => statsOf(file)?.isFile());
    if (files.length === 0) throw usageError(`the folder ${path} has no files`, 'give the logs of the members');
    return files.sort();
  });
}

function namesBelow(folder: string): string[] {
  try {
    const entries = readdirSync(folder, { recursive: true, withFileTypes: true });
    return entries.map(({ parentPath, name }) => join(parentPath, name));
  } catch (cause) {
    throw new RaftctlError('E_USAGE', `cannot read ${folder}: ${reasonOf(cause)}`, { cause });
  }
}

function statsOf(path: string) {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}
