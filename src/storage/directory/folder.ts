import { constants } from 'node:fs';
import { access, chmod, mkdir, readdir, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { accessOfOthers, accessText, type FileAccess, isOwner, type ProcessUser } from '../../base/file-access.js';

/** Nobody but the owner. */
const FOLDER_MODE = 0o700;

/**
 * Makes sure that a folder is there, is a folder, and may be written to by this process and not by other users. The process closes a folder of its own
 * to them. It refuses one that they can write to if it is not empty, since they may have put anything there, or not its own.
 * @throws RaftctlError E_USAGE
 */
export async function prepareFolder(path: string, user: ProcessUser = process): Promise<void> {
  try {
    await makeFolder(resolve(path));
    const found = await stat(path);
    await access(path, constants.R_OK | constants.W_OK | constants.X_OK);
    const isOpen = (accessOfOthers(found, user) & 0o022) !== 0;
    if (isOpen && (!isOwner(found, user) || (await readdir(path)).length > 0))
      throw writableByOthers(path, found, user);
    if ((found.mode & 0o077) !== 0 && isOwner(found, user)) await chmod(path, FOLDER_MODE);
  } catch (thrown) {
    if (thrown instanceof RaftctlError) throw thrown;
    const reason = reasonOf(thrown);
    throw new RaftctlError('E_USAGE', `the data directory ${path} cannot be used: ${reason}`, {
      cause: thrown,
      ...(reason === notPermitted
        ? { hint: `let user ${user.getuid?.()} write there; in Kubernetes, give the pod an fsGroup` }
        : {}),
    });
  }
}

/** Makes a folder and those above it. Node's own way to do so tries for ever where a parent is there and takes nothing, as below /proc. */
async function makeFolder(path: string): Promise<void> {
  try {
    await mkdir(path, { mode: FOLDER_MODE });
  } catch (thrown) {
    const code = thrown instanceof Error && 'code' in thrown ? thrown.code : undefined;
    if (code === 'EEXIST' && (await stat(path)).isDirectory()) return;
    if (code !== 'ENOENT' || dirname(path) === path) throw thrown;
    const isThere = await stat(dirname(path)).then(
      () => true,
      () => false,
    );
    if (!isThere) await makeFolder(dirname(path));
    // Where it is there, another node that starts may have made it just now.
    await mkdir(path, { mode: FOLDER_MODE });
  }
}

function writableByOthers(path: string, found: FileAccess, user: ProcessUser): RaftctlError {
  return new RaftctlError('E_USAGE', `other users can write to the data directory ${path}`, {
    facts: [accessText(found)],
    hint: isOwner(found, user)
      ? `chmod 700 ${path}, if all files in it are yours`
      : `name a new folder in it, which this user will own: --data-dir ${join(path, 'node')}`,
  });
}

const notPermitted = 'it may not be written to by this user';

function reasonOf(thrown: unknown): string {
  const code = thrown instanceof Error && 'code' in thrown ? thrown.code : undefined;
  switch (code) {
    case 'EEXIST':
    case 'ENOTDIR':
      return 'it, or a part of its path, is a file';
    case 'ENOENT':
      return 'no folder can be made there';
    case 'EACCES':
    case 'EPERM':
      return notPermitted;
    case 'EROFS':
      return 'the file system is read-only';
    case 'ENOSPC':
      return 'the file system is full';
    default:
      return messageOf(thrown);
  }
}
