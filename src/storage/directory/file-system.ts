import { statfs } from 'node:fs/promises';
import { RaftctlError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';

/**
 * - `network`: LMDB's locks and memory maps do not work.
 * - `shared`: several machines can mount it, and the lock of a directory holds only on one.
 * - `fuse`: may be any of the others. Docker Desktop shares local folders through it.
 * - `memory`: loses acknowledged writes when the machine restarts.
 */
type FileSystemKind = 'disk' | 'network' | 'shared' | 'fuse' | 'memory';

/** The file systems that are not local disks, by their Linux type number. */
const knownTypes: ReadonlyMap<number, readonly [FileSystemKind, name: string]> = new Map([
  [0x6969, ['network', 'NFS']],
  [0x517b, ['network', 'SMB']],
  [0xff534d42, ['network', 'CIFS']],
  [0xfe534d42, ['network', 'SMB']],
  [0x5346414f, ['network', 'AFS']],
  [0x01021997, ['network', '9p']],
  [0x00c36400, ['network', 'Ceph']],
  [0x0bd00bd0, ['network', 'Lustre']],
  [0x01161970, ['shared', 'GFS2']],
  [0x7461636f, ['shared', 'OCFS2']],
  [0x47504653, ['shared', 'GPFS']],
  [0x19830326, ['shared', 'BeeGFS']],
  [0x65735546, ['fuse', 'FUSE']],
  [0x01021994, ['memory', 'tmpfs']],
  [0x858458f6, ['memory', 'ramfs']],
]);

const lockWarning = 'where the lock does not hold between machines: never open it from another one';
const warnings: Partial<Record<FileSystemKind, string>> = {
  shared: lockWarning,
  fuse: lockWarning,
  memory: 'in memory: it is lost when this machine restarts',
};

/** Returns the type number of the file system that a folder is on. */
export type FileSystemType = (path: string) => Promise<number>;

/** A file system that cannot be asked counts as a local disk. */
const typeFromSystem: FileSystemType = async (path) => (await statfs(path).catch(() => ({ type: 0 }))).type >>> 0;

/** The kind of file system that a folder is on, and its name: `NFS`, `tmpfs`, or `disk` for any local disk. */
export async function fileSystemOf(path: string, typeOf = typeFromSystem) {
  const [kind, name] = knownTypes.get(await typeOf(path)) ?? (['disk', 'disk'] as const);
  return { kind, name };
}

/**
 * @param isNew the folder has no data yet
 * @throws RaftctlError E_REFUSED if the folder is on a network file system, or is new and on a shared one
 */
export async function refuseFileSystem(path: string, isNew: boolean, typeOf?: FileSystemType): Promise<void> {
  const { kind, name } = await fileSystemOf(path, typeOf);
  if (kind === 'network') {
    throw new RaftctlError('E_REFUSED', `${path} is on ${name}: a database cannot be opened over a network`, {
      hint: 'use a disk of this machine, or run the command on the machine that has the disk',
    });
  }
  if (kind === 'shared' && isNew) {
    throw new RaftctlError('E_REFUSED', `${path} is on ${name}: another machine could open it at the same time`, {
      hint: 'use a disk of this machine, with a file system such as ext4 or xfs',
    });
  }
}

/** Logs a warning if the folder is not on a local disk. */
export async function warnOfFileSystem(dataDir: string, logger: Logger, typeOf?: FileSystemType): Promise<void> {
  const { kind, name } = await fileSystemOf(dataDir, typeOf);
  if (kind in warnings) logger.warn(`the data directory is on ${name}, ${warnings[kind]}`, { dataDir });
}
