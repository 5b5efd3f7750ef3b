import { folderOf, type Inode } from '../files.js';
import { type Machine, machineOf, systemError } from '../machine.js';

/* The parts of `node:fs/promises` that `src/storage` uses, on simulated disks. Folders exist implicitly. */

/** An open file. Knows its inode, and so outlives its names. */
export class Handle {
  readonly fd = this;

  constructor(
    private readonly machine: Machine,
    private readonly inode: Inode,
    private readonly path: string,
  ) {}

  async stat(): Promise<{ size: number }> {
    return { size: this.inode.content.length };
  }

  async read(target: Uint8Array, offset: number, length: number, at: number): Promise<{ bytesRead: number }> {
    const part = this.inode.content.subarray(at, at + length);
    target.set(part, offset);
    return { bytesRead: part.length };
  }

  appendFile(bytes: Uint8Array): Promise<void> {
    return this.#write(Buffer.from(bytes));
  }

  writeFile(text: string): Promise<void> {
    return this.#write(Buffer.from(text));
  }

  /** A synchronous write, as the journal uses. A crash before it completes may lose any of its sectors. */
  write(bytes: Uint8Array, at: number): Promise<void> {
    const { machine, inode, path } = this;
    const part = Buffer.from(bytes);
    inode.content = withPart(inode.content, part, at);
    return new Promise<void>((resolve, reject) => {
      machine.in(machine.flushMs(), () => {
        if (machine.faults.isFull) reject(full(machine, path));
        else if (machine.faults.failsNextFlush) {
          machine.faults.failsNextFlush = false;
          machine.hasFailed = true;
          reject(systemError('EIO', path));
        } else {
          inode.durable = withPart(inode.durable, part, at);
          machine.journaled.onWritten(part);
          resolve();
        }
      });
    });
  }

  async sync(): Promise<void> {
    const { machine } = this;
    await new Promise<void>((resolve, reject) => {
      machine.in(machine.flushMs(), () => {
        if (machine.faults.failsNextFlush) {
          machine.faults.failsNextFlush = false;
          machine.hasFailed = true;
          reject(systemError('EIO', this.path));
          return;
        }
        machine.files.flush(this.inode);
        resolve();
      });
    });
  }

  async close(): Promise<void> {}

  #write(bytes: Buffer): Promise<void> {
    return this.machine.io(() => {
      if (this.machine.faults.isFull) throw full(this.machine, this.path);
      this.inode.content = Buffer.concat([this.inode.content, bytes]);
    });
  }
}

/** A folder is opened only to be flushed. */
class FolderHandle {
  constructor(
    private readonly machine: Machine,
    private readonly path: string,
  ) {}

  sync(): Promise<void> {
    return this.machine.io(() => this.machine.files.flushFolder(this.path));
  }

  async close(): Promise<void> {}
}

export async function open(path: string, flags: string | number): Promise<Handle | FolderHandle> {
  // The parent of a data directory is on no machine.
  if (path.split('/').length < 3) throw systemError('EACCES', path);
  const machine = machineOf(path);
  const found = machine.files.get(path);
  if (typeof flags === 'number' && found !== undefined) {
    // The file is written in place, so the durable content needs its own buffer.
    found.durable = Buffer.from(found.content);
    return new Handle(machine, found, path);
  }
  if (flags === 'r') {
    if (found !== undefined) return new Handle(machine, found, path);
    if (path === machine.dataDir || machine.files.list(path).length > 0 || path.endsWith('/snapshots')) {
      return new FolderHandle(machine, path);
    }
    throw systemError('ENOENT', path);
  }
  if (found !== undefined) throw systemError('EEXIST', path);
  if (machine.faults.isFull) throw full(machine, path);
  const inode: Inode = { content: Buffer.alloc(0), durable: Buffer.alloc(0) };
  await machine.io(() => machine.files.name(path, inode));
  return new Handle(machine, inode, path);
}

export async function readFile(path: string, encoding?: 'utf8'): Promise<string | Buffer> {
  const found = machineOf(path).files.get(path);
  if (found === undefined) throw systemError('ENOENT', path);
  return encoding === undefined ? Buffer.from(found.content) : found.content.toString(encoding);
}

export async function rename(from: string, to: string): Promise<void> {
  const machine = machineOf(from);
  await machine.io(() => {
    const inode = machine.files.get(from);
    if (inode === undefined) throw systemError('ENOENT', from);
    machine.files.name(to, inode);
    machine.files.name(from, undefined);
  });
}

export async function rm(path: string, options: { force?: boolean } = {}): Promise<void> {
  const machine = machineOf(path);
  if (machine.files.get(path) !== undefined) await machine.io(() => machine.files.name(path, undefined));
  else if (options.force !== true) throw systemError('ENOENT', path);
}

export async function readdir(folder: string): Promise<string[]> {
  return machineOf(folder).files.list(folder);
}

export async function mkdir(_path: string): Promise<void> {}

export async function access(_path: string): Promise<void> {}

export async function chmod(_path: string): Promise<void> {}

export async function stat(_path: string): Promise<{ mode: number }> {
  return { mode: 0o700 };
}

export async function statfs(path: string): Promise<{ bavail: number; frsize: number }> {
  return { bavail: machineOf(path).faults.isFull ? 0 : 2 ** 20, frsize: 4096 };
}

/** Only the directory lock needs these, and the simulation opens stores without it. */
export async function link(from: string, _to: string): Promise<void> {
  throw systemError('EPERM', folderOf(from));
}

export async function readlink(path: string): Promise<string> {
  throw systemError('EPERM', path);
}

export async function rmdir(path: string): Promise<void> {
  throw systemError('EPERM', path);
}

/** Writes in place if the part fits, to avoid copying the file each time. */
function withPart(content: Buffer, part: Buffer, at: number): Buffer {
  const missing = at + part.length - content.length;
  const whole = missing > 0 ? Buffer.concat([content, Buffer.alloc(missing)]) : content;
  whole.set(part, at);
  return whole;
}

function full(machine: Machine, path: string): Error {
  machine.hasFailed = true;
  return systemError('ENOSPC', path);
}
