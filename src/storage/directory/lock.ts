import { randomBytes } from 'node:crypto';
import { type FileHandle, link, open, readdir, readlink, rm, rmdir, stat } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { join, relative, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { type FileSystemType, giveToOwner, refuseNetworkFolder } from './folder.js';

/** All names of the lock within the data directory begin with this. */
export const LOCK_FILE = 'LOCK';

/** Bytes of a socket's path that every system takes. Longer paths are cut without an error. */
const SOCKET_PATH_BYTES_MAX = 103;
/** Bytes of the longest name of a lock, with the slash before it. */
const NAME_BYTES_MAX = 25;

/** How long a process may take to say that it has the directory, in milliseconds. After that it counts as busy. */
const ANSWER_MS = 1000;

/**
 * The exclusive use of a data directory: a Unix socket in it that listens. The kernel closes the socket when the process ends, however it ends, and containers of
 * one machine see each other's sockets. LMDB itself lets several processes write.
 *
 * The lock is the socket with the highest number: `LOCK.1`, `LOCK.2` and so on. A socket that refuses connections never listens again, so the next
 * process links its own socket to the next number. The highest name stays when the lock is released: if numbers began again, a slow process could
 * take one that others have passed.
 */
export class DirectoryLock {
  private constructor(
    private readonly folder: LockFolder,
    private readonly taken: Taken,
    private readonly guard: SecondLock,
    private readonly number: number,
  ) {}

  /** Says where the node listens to whoever finds the directory in use. */
  tellAddress(address: string): void {
    this.taken.address = address;
  }

  /**
   * @param fileSystem default: what the system says
   * @throws RaftctlError E_DATA_DIR_LOCKED while a process has the directory, this one included; E_REFUSED on a file system over a network; E_USAGE if no socket can be made
   */
  static async acquire(dataDir: string, fileSystem?: FileSystemType): Promise<DirectoryLock> {
    await refuseNetworkFolder(dataDir, fileSystem);
    let folder: LockFolder | undefined;
    try {
      folder = await LockFolder.open(dataDir);
      for (;;) {
        const newest = await folder.newest();
        const holder = newest === 0 ? undefined : await holderOf(folder.pathOf(newest));
        if (holder === 'gone') continue;
        if (holder !== undefined) throw inUse(dataDir, holder.name);
        const taken = await take(folder, newest + 1);
        // Another process was faster.
        if (taken === undefined) continue;
        await folder.removeLeftovers(newest + 1);
        const guard = await SecondLock.take(folder.path);
        if (guard !== undefined) return new DirectoryLock(folder, taken, guard, newest + 1);
        await closeServer(taken.server);
        throw inUse(dataDir, 'a process whose lock was removed');
      }
    } catch (thrown) {
      await folder?.close();
      if (thrown instanceof RaftctlError) throw thrown;
      throw cannotLock(dataDir, thrown);
    }
  }

  /** Lets other processes take the directory. Its owner can use what root has left there. */
  async release(): Promise<void> {
    // In some containers root may not do that; a directory of another user is then his to mend.
    await giveToOwner(this.folder.path).catch(() => undefined);
    await this.guard.release();
    await closeServer(this.taken.server);
    await this.folder.close();
  }

  /** The same for a directory that was made for this lock: it is removed if nothing else is in it. */
  async releaseNew(dataDir: string): Promise<void> {
    // Number 1 may be given out again: no process has seen a socket there that was dead.
    if (this.number === 1) {
      await rm(this.folder.pathOf(1), { force: true });
      await rmdir(dataDir).catch(() => undefined);
    }
    await this.release();
  }
}

/** A socket that listens, and the address that it tells. */
interface Taken {
  readonly server: Server;
  address: string;
}

/** HOST:PORT of the node that has a data directory; undefined if none has it, or it does not serve yet. */
export async function addressOfHolder(dataDir: string): Promise<string | undefined> {
  const folder = await LockFolder.open(dataDir);
  try {
    const holder = await holderOf(folder.pathOf(await folder.newest()));
    return typeof holder === 'object' ? holder.address : undefined;
  } finally {
    await folder.close();
  }
}

/** A data directory that is open, by a path that is short enough for sockets. */
class LockFolder {
  private constructor(
    private readonly handle: FileHandle,
    readonly path: string,
  ) {}

  static async open(dataDir: string): Promise<LockFolder> {
    const handle = await open(dataDir, 'r');
    try {
      return new LockFolder(handle, await shortPath(dataDir, handle.fd));
    } catch (thrown) {
      await handle.close();
      throw thrown;
    }
  }

  pathOf(number: number): string {
    return join(this.path, `${LOCK_FILE}.${number}`);
  }

  /** The highest number, or 0. The system lists so few names in one step that it misses no change. */
  async newest(): Promise<number> {
    return Math.max(0, ...(await readdir(this.path)).map(numberOf));
  }

  /** Removes lower numbers, and the names of attempts that were killed. */
  async removeLeftovers(number: number): Promise<void> {
    for (const name of await readdir(this.path)) {
      if (name !== LOCK_FILE && !name.startsWith(`${LOCK_FILE}.`)) continue;
      const path = join(this.path, name);
      const isLeft = numberOf(name) > 0 ? numberOf(name) < number : (await holderOf(path)) === undefined;
      if (isLeft) await rm(path, { force: true });
    }
  }

  async close(): Promise<void> {
    await this.handle.close();
  }
}

function numberOf(name: string): number {
  return Number(/^LOCK\.(\d{1,15})$/.exec(name)?.[1] ?? 0);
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

/**
 * Listens, and links the socket to a number after that: what stands under a number has always listened.
 * @returns undefined if another process was faster
 */
async function take(folder: LockFolder, number: number): Promise<Taken | undefined> {
  const own = join(folder.path, `${LOCK_FILE}.new-${randomBytes(6).toString('hex')}`);
  const taken = await listen(own);
  let isTaken = false;
  try {
    if (!(await isLinked(own, folder.pathOf(number)))) return undefined;
    // The number may be free because others have passed it.
    isTaken = (await folder.newest()) === number;
    if (!isTaken) await rm(folder.pathOf(number), { force: true });
    return isTaken ? taken : undefined;
  } finally {
    await rm(own, { force: true });
    if (!isTaken) await closeServer(taken.server);
  }
}

async function isLinked(from: string, to: string): Promise<boolean> {
  try {
    await link(from, to);
    return true;
  } catch (thrown) {
    // ENOENT: the new holder has removed `from` as a leftover, in the moment before it listened.
    if (codeOf(thrown) === 'EEXIST' || codeOf(thrown) === 'ENOENT') return false;
    throw thrown;
  }
}

/** Listens under a name and answers with the id of this process, and where it serves. Keeps no process alive. */
async function listen(path: string): Promise<Taken> {
  const self = `${process.pid} ${await processNamespace()}`;
  const server = createServer((socket) => {
    socket.unref();
    socket.on('error', () => undefined);
    socket.end(`${self} ${taken.address}`, () => socket.destroy());
  });
  const taken = { server, address: '' };
  await new Promise<void>((onListening, onError) => {
    server.once('error', onError);
    // Writable for all users who may enter the directory: a lock that root has left must not keep the node out.
    server.listen({ path, exclusive: true, writableAll: true }, onListening);
  });
  // A process with too many open files cannot answer, and has the directory all the same.
  server.on('error', () => undefined);
  server.unref();
  return taken;
}

function closeServer(server: Server): Promise<void> {
  return new Promise((onClosed) => void server.close(() => onClosed()));
}

/** A process that listens, in words; `gone` if the socket has no longer the name that it was asked by. */
type Holder = { readonly name: string; readonly address?: string | undefined } | 'gone';

/** The process that listens on a socket. Undefined if it refuses connections, and only then: each other error means that it is in use. */
function holderOf(path: string): Promise<Holder | undefined> {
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
      // The socket was closed a moment ago: it refuses from now on.
      if (code === 'ECONNRESET') onKnown(holderOf(path));
      else if (code === 'ENOENT') onKnown('gone');
      else if (code === 'ECONNREFUSED') onKnown(undefined);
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

/** Name of the set of processes that this one sees; empty if the system has no such sets. */
function processNamespace(): Promise<string> {
  return readlink('/proc/self/ns/pid').catch(() => '');
}

function inUse(dataDir: string, holder: string): RaftctlError {
  return new RaftctlError('E_DATA_DIR_LOCKED', `${dataDir} is in use by ${holder}`, {
    hint: 'stop that process, or use another data directory',
  });
}

function cannotLock(dataDir: string, cause: unknown): RaftctlError {
  const reason = codeOf(cause) ?? messageOf(cause);
  return new RaftctlError('E_USAGE', `${dataDir} cannot be locked: no Unix socket can be made in it (${reason})`, {
    hint: 'move or copy it to a folder that this user may write to, on a file system with Unix sockets such as ext4 or xfs',
    cause,
  });
}

function codeOf(thrown: unknown): string | undefined {
  return thrown instanceof Error && 'code' in thrown ? String(thrown.code) : undefined;
}

/** A process that was killed keeps its name for a moment. */
const attempts = 20;
const betweenMs = 50;

/**
 * The lock of a data directory once more, under a name that no file has: whoever removes the files of the lock while a node runs lets nobody in. Only Linux has such
 * names, and each network namespace has its own.
 */
export class SecondLock {
  private constructor(private readonly server: Server | undefined) {}

  /** @returns undefined if another process has it */
  static async take(folder: string): Promise<SecondLock | undefined> {
    if (process.platform !== 'linux') return new SecondLock(undefined);
    const { dev, ino } = await stat(folder);
    for (let attempt = 0; attempt < attempts; attempt++) {
      const server = await listenAbstractName(`\0raftctl-${dev}-${ino}`);
      if (server !== undefined) return new SecondLock(server);
      await pause(betweenMs);
    }
    return undefined;
  }

  async release(): Promise<void> {
    await new Promise<void>((onClosed) => {
      if (this.server === undefined) onClosed();
      else this.server.close(() => onClosed());
    });
  }
}

/** Keeps no process alive. @returns undefined if the name is taken */
async function listenAbstractName(path: string): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).unref();
  try {
    await new Promise<void>((onListening, onError) => {
      server.once('error', onError);
      server.listen({ path, exclusive: true }, onListening);
    });
  } catch (thrown) {
    if (thrown instanceof Error && 'code' in thrown && thrown.code === 'EADDRINUSE') return undefined;
    throw thrown;
  }
  return server.on('error', () => undefined);
}
