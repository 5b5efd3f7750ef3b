/** The temporary folder of a drill. It holds all data of the backup in plain, so none may stay behind. */
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { lstat, mkdtemp, readdir, rm } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { codeOf, usageError } from '../../base/errors.js';
import { endings, onFatalSignal } from '../../output/interrupted.js';
import { cannotWrite } from '../../output/write-file.js';

const PREFIX = 'raftctl-drill-';
/** A socket that accepts connections while the drill runs. Unlike a process id, it is never used again. */
const SIGN_OF_LIFE = 'running';
/** The path of a socket has at most 103 bytes on some systems. The longest one lies in the data directory. */
const TMPDIR_BYTES_MAX = 70;
/** A new folder has its socket within this time. */
const START_MS_MAX = 60_000;
const removal = { recursive: true, force: true, maxRetries: 5 };

export interface PrivateFolder extends AsyncDisposable {
  readonly path: string;
  /** Aborts if a signal ends the process, just before the folder is removed. */
  readonly signal: AbortSignal;
}

/** @throws RaftctlError E_USAGE, E_DISK */
export async function privateFolder(): Promise<PrivateFolder> {
  const parent = resolve(tmpdir());
  if (Buffer.byteLength(parent) > TMPDIR_BYTES_MAX)
    throw usageError(
      `${parent} is too long for a Unix socket`,
      `set TMPDIR to a path of at most ${TMPDIR_BYTES_MAX} bytes`,
    );
  const path = await mkdtemp(join(parent, PREFIX)).catch(cannotWrite(parent));
  const stop = new AbortController();
  const removeHandler = onFatalSignal((signal) => {
    stop.abort();
    rmSync(path, removal);
    process.stderr.write('interrupted: the copy is removed\n');
    process.exit(endings[signal]);
  });
  const life = createServer((socket) => socket.destroy()).listen(join(path, SIGN_OF_LIFE));
  const remove = async () => {
    await rm(path, removal).finally(removeHandler);
    life.close();
  };
  await once(life, 'listening').catch((cause: unknown) => remove().then(() => cannotWrite(path)(cause)));
  return { path, signal: stop.signal, [Symbol.asyncDispose]: remove };
}

/** Removes the folders of this user's drills that were killed, and returns their paths. */
export async function removeLeftovers(): Promise<string[]> {
  const names = await readdir(tmpdir()).catch(() => []);
  const removed: string[] = [];
  for (const name of names.filter((one) => new RegExp(`^${PREFIX}\\w{6}$`).test(one))) {
    const path = join(tmpdir(), name);
    const found = await lstat(path).catch(() => undefined);
    if (!found?.isDirectory() || found.uid !== process.getuid?.() || (found.mode & 0o077) !== 0) continue;
    const socket = connect(join(path, SIGN_OF_LIFE));
    const failure = await once(socket, 'connect').then(() => undefined, codeOf);
    socket.destroy();
    if (failure !== 'ECONNREFUSED' && !(failure === 'ENOENT' && Date.now() - found.mtimeMs > START_MS_MAX)) continue;
    await rm(path, removal).catch(cannotWrite(path));
    removed.push(path);
  }
  return removed;
}
