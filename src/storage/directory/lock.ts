import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type FileHandle, link, open, readdir, readlink, rm, rmdir, stat } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { join, relative, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { codeOf, messageOf, RaftctlError } from '../../base/errors.js';
import { diskError } from '../damage.js';
import { isDiskFull } from './disk-failure.js';
import { type FileSystemType, refuseFileSystem } from './file-system.js';
import { giveToOwner } from './folder.js';
import { IDENTITY_FILE } from './identity.js';
import { exists, withFile } from './small-files.js';

/** Prefix of all lock files in a data directory. */
export const LOCK_FILE = 'LOCK';

/** The longest socket path that all systems accept. Longer paths are silently truncated. */
const SOCKET_PATH_BYTES_MAX = 103;
/** The longest name of a lock, including the slash before it. */
const NAME_BYTES_MAX = 25;

/** How long to wait for the holder to identify itself. The directory counts as in use either way. */
const ANSWER_MS = 1000;

/** A killed process keeps its abstract socket for a moment, so taking it is retried. */
const ABSTRACT_ATTEMPTS = 20;
const ABSTRACT_RETRY_MS = 50;

/**
 * Exclusive use of a data directory, which LMDB does not enforce. The lock is a listening Unix socket in the directory.
 * The kernel closes it however the process ends, and it works across containers on one machine.
 *
 * The socket with the highest number counts: `LOCK.1`, `LOCK.2` and so on. A dead socket never listens again, so the
 * next process links its own socket to the next number. The highest name stays after a release. If numbers restarted, a
 * slow process could take one that others have already passed.
 */
export class DirectoryLock {
  #number = 0;
  #address = '';
  #server: Server | undefined;
  #abstractServer: Server | undefined;

  /** @param folder a path of the open directory that is short enough for sockets */
  private constructor(
    private readonly handle: FileHandle,
    private readonly folder: string,
  ) {}

  /**
   * @param firstFile the file that a directory with data has
   * @throws RaftctlError E_DATA_DIR_LOCKED if any process holds the lock, even this one; E_REFUSED as
   * `refuseFileSystem`; E_USAGE if no socket can be created
   */
  static async acquire(dataDir: string, fileSystem?: FileSystemType, firstFile = IDENTITY_FILE) {
    await refuseFileSystem(dataDir, !(await exists(join(dataDir, firstFile))), fileSystem);
    let handle: FileHandle | undefined;
    let lock: DirectoryLock | undefined;
    try {
      handle = await open(dataDir, 'r');
      lock = new DirectoryLock(handle, await shortPath(dataDir, handle.fd));
      await lock.#take(dataDir);
      await lock.#removeLeftovers();
      if (process.platform === 'linux') await lock.#takeAbstractName(dataDir);
      return lock;
    } catch (thrown) {
      if (lock !== undefined) await closeServer(lock.#server);
      await handle?.close();
      throw thrown instanceof RaftctlError ? thrown : cannotLock(dataDir, thrown);
    }
  }

  /** Sets the node's address, which is told to processes that find the directory in use. */
  tellAddress(address: string): void {
    this.#address = address;
  }

  /** Releases the lock. Files that root has created go to the owner of the directory. */
  async release(): Promise<void> {
    // Some containers do not allow root to change owners.
    await giveToOwner(this.folder).catch(() => undefined);
    await closeServer(this.#abstractServer);
    await closeServer(this.#server);
    await this.handle.close();
  }

  /** Like `release`, for a directory that was just created. Removes it if it holds nothing but the lock. */
  async releaseNew(dataDir: string): Promise<void> {
    // Number 1 may be reused, because no process has seen a dead socket there.
    if (this.#number === 1) {
      await rm(lockPath(this.folder, 1), { force: true });
      await rmdir(dataDir).catch(() => undefined);
    }
    await this.release();
  }

  async #take(dataDir: string): Promise<void> {
    for (;;) {
      const newest = await newestNumber(this.folder);
      const holder = newest === 0 ? 'dead' : await holderOf(lockPath(this.folder, newest));
      if (holder === 'gone') continue;
      if (holder !== 'dead') throw inUse(dataDir, holder.name);
      this.#number = newest + 1;
      if (await this.#tryNumber()) return;
      await closeServer(this.#server);
    }
  }

  /** Listens before it links, so a numbered socket that refuses is dead. False if another process was faster. */
  async #tryNumber(): Promise<boolean> {
    const own = lockPath(this.folder, `new-${randomBytes(6).toString('hex')}`);
    const numbered = lockPath(this.folder, this.#number);
    const self = `${process.pid} ${await processNamespace()}`;
    try {
      // Writable for all users who can enter the directory: a lock that root has left must not keep the node out.
      this.#server = await listen({ path: own, writableAll: true }, () => `${self} ${this.#address}`);
      await link(own, numbered);
      if ((await newestNumber(this.folder)) === this.#number) return true;
      // The number was free only because other processes had passed it.
      await rm(numbered, { force: true });
      return false;
    } catch (thrown) {
      // ENOENT: the new holder took `own` for a leftover, just before it listened. Its chmod or the link then fails.
      if (codeOf(thrown) === 'EEXIST' || codeOf(thrown) === 'ENOENT') return false;
      throw thrown;
    } finally {
      await rm(own, { force: true });
    }
  }

  /** Removes lower numbers, and the sockets of killed attempts. */
  async #removeLeftovers(): Promise<void> {
    for (const name of await readdir(this.folder)) {
      if (name !== LOCK_FILE && !name.startsWith(`${LOCK_FILE}.`)) continue;
      const path = join(this.folder, name);
      const isLeftover = numberOf(name) > 0 ? numberOf(name) < this.#number : (await holderOf(path)) === 'dead';
      if (isLeftover) await rm(path, { force: true });
    }
  }

  /** A second lock without a file, in case a user deletes the first. It works within one network namespace. */
  async #takeAbstractName(dataDir: string): Promise<void> {
    const { dev, ino } = await stat(this.folder);
    for (let attempt = 0; attempt < ABSTRACT_ATTEMPTS; attempt++) {
      try {
        this.#abstractServer = await listen({ path: `\0raftctl-${dev}-${ino}` }, () => '');
        return;
      } catch (thrown) {
        if (codeOf(thrown) !== 'EADDRINUSE') throw thrown;
      }
      await pause(ABSTRACT_RETRY_MS);
    }
    throw inUse(dataDir, 'a process whose lock was removed');
  }
}

/** HOST:PORT of the node that holds a data directory; undefined unless such a node is serving. */
export function addressOfHolder(dataDir: string): Promise<string | undefined> {
  return withFile(dataDir, 'r', async ({ fd }) => {
    const folder = await shortPath(dataDir, fd);
    const holder = await holderOf(lockPath(folder, await newestNumber(folder)));
    return typeof holder === 'object' ? holder.address : undefined;
  });
}

const lockPath = (folder: string, suffix: number | string) => join(folder, `${LOCK_FILE}.${suffix}`);
const numberOf = (name: string) => Number(/^LOCK\.(\d{1,15})$/.exec(name)?.[1] ?? 0);

/** The highest lock number, or 0. The folder is small enough that the system lists it atomically. */
async function newestNumber(folder: string): Promise<number> {
  return Math.max(0, ...(await readdir(folder)).map(numberOf));
}

/** Linux has a short name for each open folder. Other systems need a short path. */
async function shortPath(dataDir: string, descriptor: number): Promise<string> {
  const byDescriptor = `/proc/self/fd/${descriptor}`;
  if ((await readlink(byDescriptor).catch(() => undefined)) !== undefined) return byDescriptor;
  const [absolute, fromHere] = [resolve(dataDir), relative('', dataDir) || '.'];
  const path = fromHere.length < absolute.length ? fromHere : absolute;
  const bytesMax = SOCKET_PATH_BYTES_MAX - NAME_BYTES_MAX;
  if (Buffer.byteLength(path) <= bytesMax) return path;
  throw new RaftctlError('E_USAGE', `the path of the data directory is too long for this system: ${absolute}`, {
    hint: `use a path of at most ${bytesMax} bytes, or start the program in the folder above it`,
  });
}

/** Listens on a Unix socket and sends `answer()` to each connection. Does not keep the process alive. */
async function listen(options: { path: string; writableAll?: boolean }, answer: () => string): Promise<Server> {
  const server = createServer((socket) => {
    socket.unref().on('error', () => undefined);
    socket.end(answer(), () => socket.destroy());
  });
  await once(server.listen({ exclusive: true, ...options }), 'listening');
  // A process with too many open files cannot accept connections, but still holds the lock.
  return server.on('error', () => undefined).unref();
}

async function closeServer(server: Server | undefined): Promise<void> {
  if (server?.listening) await new Promise((onClosed) => server.close(onClosed));
}

/**
 * Describes the process that listens on a socket. The socket is `dead` only if it refuses the connection, and `gone` if
 * its name no longer exists. Any other error means that it is in use.
 */
function holderOf(path: string): Promise<{ name: string; address: string | undefined } | 'dead' | 'gone'> {
  return new Promise((onKnown) => {
    const socket = connect(path);
    const end = (name: string, address?: string) => {
      socket.destroy();
      onKnown({ name, address });
    };
    let answer = '';
    socket.setEncoding('utf8').on('data', (text) => {
      answer += text;
    });
    socket.on('end', () => {
      const address = answer.split(' ')[2] || undefined;
      void processNamespace().then((own) => end(processIn(answer, own), address));
    });
    socket.setTimeout(ANSWER_MS, () => end('a process that does not answer'));
    socket.on('error', (thrown) => {
      const code = codeOf(thrown);
      // The socket was closed a moment ago, and will refuse the next attempt.
      if (code === 'ECONNRESET') onKnown(holderOf(path));
      else if (code === 'ENOENT') onKnown('gone');
      else if (code === 'ECONNREFUSED') onKnown('dead');
      else end(`a process that cannot be asked (${code})`);
    });
  });
}

/** The id of a process means nothing in another container. */
function processIn(answer: string, ownNamespace: string): string {
  const [pid, namespace] = answer.split(' ');
  if (!pid) return 'a process that does not answer';
  return namespace === ownNamespace ? `process ${pid}` : `process ${pid} of another container`;
}

/** The PID namespace of this process; empty on systems without namespaces. */
function processNamespace(): Promise<string> {
  return readlink('/proc/self/ns/pid').catch(() => '');
}

function inUse(dataDir: string, holder: string): RaftctlError {
  return new RaftctlError('E_DATA_DIR_LOCKED', `${dataDir} is in use by ${holder}`, {
    hint: 'stop that process, or use another data directory',
  });
}

function cannotLock(dataDir: string, cause: unknown): Error {
  if (isDiskFull(cause)) return diskError(`${dataDir} cannot be locked`, cause);
  const reason = codeOf(cause) ?? messageOf(cause);
  return new RaftctlError('E_USAGE', `${dataDir} cannot be locked: no Unix socket can be made in it (${reason})`, {
    hint: 'move or copy it to a folder that this user may write to, on a file system with Unix sockets such as ext4 or xfs',
    cause,
  });
}
