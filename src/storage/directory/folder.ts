import { constants } from 'node:fs';
import { access, chmod, mkdir, open, readdir, stat, statfs } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { accessOfOthers, accessText, type FileAccess, isOwner, type ProcessUser } from '../../base/file-access.js';
import type { Logger } from '../../base/logger.js';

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

/** File systems over a network, by the number that Linux gives them. LMDB's locks and memory maps do not work there. */
const networkTypes: ReadonlyMap<number, string> = new Map([
  [0x6969, 'NFS'],
  [0x517b, 'SMB'],
  [0xff534d42, 'CIFS'],
  [0xfe534d42, 'SMB'],
  [0x5346414f, 'AFS'],
  [0x01021997, '9p'],
  [0x00c36400, 'Ceph'],
  [0x0bd00bd0, 'Lustre'],
]);

/** File systems in memory: what is acknowledged there is gone with the machine's next start. */
const memoryTypes: ReadonlyMap<number, string> = new Map([
  [0x01021994, 'tmpfs'],
  [0x858458f6, 'ramfs'],
]);

/** What a folder is on. */
export interface FileSystem {
  readonly kind: 'disk' | 'network' | 'memory';
  /** `NFS`, `tmpfs`; of disks all are called `disk`. */
  readonly name: string;
}

/** The number of the file system that a folder is on. */
export type FileSystemType = (path: string) => Promise<number>;

/** Whether a folder is on a disk of this machine. */
export async function fileSystemOf(path: string, typeOf: FileSystemType = fileSystemType): Promise<FileSystem> {
  const type = await typeOf(path);
  const [network, memory] = [networkTypes.get(type), memoryTypes.get(type)];
  if (network !== undefined) return { kind: 'network', name: network };
  return memory === undefined ? { kind: 'disk', name: 'disk' } : { kind: 'memory', name: memory };
}

/**
 * Refuses a data directory on a file system over a network.
 * @throws RaftctlError E_REFUSED
 */
export async function refuseNetworkFolder(path: string, typeOf: FileSystemType = fileSystemType): Promise<void> {
  const { kind, name } = await fileSystemOf(path, typeOf);
  if (kind !== 'network') return;
  throw new RaftctlError('E_REFUSED', `${path} is on ${name}: a database cannot be opened over a network`, {
    hint: 'use a disk of this machine; a directory that is there already is used on the machine that has its disk',
  });
}

/** Warns of a folder that is gone when the machine ends. */
export async function warnOfMemory(path: string, logger: Logger, typeOf: FileSystemType = fileSystemType) {
  const { kind, name } = await fileSystemOf(path, typeOf);
  if (kind !== 'memory') return;
  logger.warn(`the data directory is on ${name}, in memory: all of it is gone when this machine ends`, {
    dataDir: path,
  });
}

async function fileSystemType(path: string): Promise<number> {
  // What cannot be asked is not known to be over a network.
  return statfs(path).then(
    ({ type }) => type >>> 0,
    () => 0,
  );
}

/** Whose files they are. */
interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/**
 * Gives what root has made in a data directory to the owner of the directory, whose node could not open it otherwise. Linux alone: elsewhere a folder cannot be
 * held while its content is looked at.
 * @param folder path of the open directory in /proc/self/fd
 */
export async function giveToOwner(folder: string): Promise<void> {
  if (process.platform !== 'linux' || process.geteuid?.() !== 0) return;
  const { uid, gid } = await stat(folder);
  if (uid !== 0) await giveContent(folder, { uid, gid });
}

async function giveContent(folder: string, owner: Owner): Promise<void> {
  for (const name of await readdir(folder)) await give(join(folder, name), owner);
}

/** Follows no link, and leaves files alone that have a second name: the owner could have made them to get a file of root. */
async function give(path: string, owner: Owner): Promise<void> {
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  // Links and sockets cannot be opened.
  const file = await open(path, flags).catch(() => undefined);
  if (file === undefined) return;
  try {
    const found = await file.stat();
    if (found.isDirectory()) await giveContent(`/proc/self/fd/${file.fd}`, owner);
    const isOnlyHere = found.isDirectory() || found.nlink === 1;
    if (found.uid === 0 && isOnlyHere) await file.chown(owner.uid, owner.gid);
  } finally {
    await file.close();
  }
}
