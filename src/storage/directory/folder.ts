import { constants } from 'node:fs';
import { access, chmod, mkdir, open, readdir, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { codeOf, RaftctlError, reasonOf } from '../../base/errors.js';
import { accessOfOthers, accessText, type FileAccess, isOwner, type ProcessUser } from '../../base/file-access.js';
import { exists, syncPath } from './small-files.js';

const FOLDER_MODE = 0o700;

/** The parent of a data directory may be unreadable, or be the read-only root of a container. */
const unflushableCodes: readonly unknown[] = ['EACCES', 'EPERM', 'EROFS', 'EINVAL', 'ENOTSUP'];

/**
 * Creates a folder if needed, and makes sure that only this user can write to it. A folder that others can write to is
 * accepted only if it is empty and ours, because they may have put anything there.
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
    const isDenied = codeOf(thrown) === 'EACCES' || codeOf(thrown) === 'EPERM';
    const reason = isDenied ? 'this user cannot write to it' : whyNoFolder(thrown);
    throw new RaftctlError('E_USAGE', `the data directory ${path} cannot be used: ${reason}`, {
      cause: thrown,
      ...(isDenied && { hint: `let user ${user.getuid?.()} write there; in Kubernetes, give the pod an fsGroup` }),
    });
  }
}

/** Creates a folder if needed, and flushes its name. Otherwise a power cut could take it away with all its files. */
async function makeFolder(path: string): Promise<void> {
  await makeWithParents(path);
  await syncPath(dirname(path)).catch((thrown: unknown) => {
    if (!unflushableCodes.includes(codeOf(thrown))) throw thrown;
  });
}

/** Node's recursive `mkdir` loops forever in places such as /proc. */
async function makeWithParents(path: string): Promise<void> {
  try {
    await mkdir(path, { mode: FOLDER_MODE });
  } catch (thrown) {
    if (codeOf(thrown) === 'EEXIST' && (await stat(path)).isDirectory()) return;
    if (codeOf(thrown) !== 'ENOENT' || dirname(path) === path) throw thrown;
    // Another node may have created the parent just now.
    if (!(await exists(dirname(path)))) await makeFolder(dirname(path));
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

function whyNoFolder(thrown: unknown): string {
  const code = codeOf(thrown);
  if (code === 'EEXIST' || code === 'ENOTDIR') return 'it, or a part of its path, is a file';
  if (code === 'ENOENT') return 'no folder can be made there';
  return reasonOf(thrown);
}

/**
 * Gives the files that root has created to the owner of the data directory, whose node could not open them otherwise.
 * Linux only, because other systems cannot address a folder by its descriptor.
 * @param folder path of the open directory in /proc/self/fd
 */
export async function giveToOwner(folder: string): Promise<void> {
  if (process.platform !== 'linux' || process.geteuid?.() !== 0) return;
  const { uid, gid } = await stat(folder);
  if (uid !== 0) await giveContent(folder, uid, gid);
}

/** Skips symbolic and hard links. The owner could have planted them to obtain one of root's files. */
async function giveContent(folder: string, uid: number, gid: number): Promise<void> {
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  for (const name of await readdir(folder)) {
    // Symbolic links and sockets cannot be opened.
    await using file = await open(join(folder, name), flags).catch(() => undefined);
    if (file === undefined) continue;
    const found = await file.stat();
    if (found.isDirectory()) await giveContent(`/proc/self/fd/${file.fd}`, uid, gid);
    if (found.uid === 0 && (found.isDirectory() || found.nlink === 1)) await file.chown(uid, gid);
  }
}
