import { type Random, randomInt } from '../../../src/base/random.js';

const SECTOR_BYTES = 512;

/** A file, independent of its names. */
export interface Inode {
  content: Buffer;
  /** The content that survives any crash. */
  durable: Buffer;
}

/** A directory change. It becomes durable when its folder is flushed. */
interface Renaming {
  readonly folder: string;
  readonly path: string;
  readonly inode: Inode | undefined;
}

/**
 * The file system of a machine. Content is durable after the file is flushed, and names after their folder is flushed.
 * A crash keeps any prefix of the unflushed name changes. Unflushed content may be torn anywhere, and its last block
 * may be zeroed.
 */
export class Files {
  readonly names = new Map<string, Inode>();
  #durable = new Map<string, Inode>();
  #pending: Renaming[] = [];

  constructor(private readonly random: Random) {}

  get(path: string): Inode | undefined {
    return this.names.get(path);
  }

  /** Names in a folder. */
  list(folder: string): string[] {
    const start = `${folder}/`;
    return [...this.names.keys()].filter((path) => path.startsWith(start)).map((path) => path.slice(start.length));
  }

  /** Links a file to a path, or unlinks the path. */
  name(path: string, inode: Inode | undefined): void {
    if (inode === undefined) this.names.delete(path);
    else this.names.set(path, inode);
    this.#pending.push({ folder: folderOf(path), path, inode });
  }

  flush(inode: Inode): void {
    inode.durable = inode.content;
  }

  flushFolder(folder: string): void {
    for (const renaming of this.#pending) if (renaming.folder === folder) this.#keep(renaming);
    this.#pending = this.#pending.filter((renaming) => renaming.folder !== folder);
  }

  crash(): void {
    for (const renaming of this.#pending.slice(0, randomInt(this.random, 0, this.#pending.length + 1))) {
      this.#keep(renaming);
    }
    this.#pending = [];
    this.names.clear();
    for (const [path, inode] of this.#durable) {
      inode.content = this.#left(inode);
      inode.durable = inode.content;
      this.names.set(path, inode);
    }
  }

  /** Copies the durable files. Returns a function that restores them. */
  copy(): () => void {
    const copies = [...this.#durable].map(([path, inode]): [string, Inode] => [path, copyOf(inode)]);
    return () => {
      this.wipe();
      for (const [path, inode] of copies) {
        this.names.set(path, inode);
        this.#durable.set(path, inode);
      }
    };
  }

  wipe(): void {
    this.names.clear();
    this.#durable.clear();
    this.#pending = [];
  }

  #keep({ path, inode }: Renaming): void {
    if (inode === undefined) this.#durable.delete(path);
    else this.#durable.set(path, inode);
  }

  #left({ content, durable }: Inode): Buffer {
    if (content.length <= durable.length) return this.#torn(content, durable);
    const grown = content.subarray(durable.length, randomInt(this.random, durable.length, content.length + 1));
    const left = Buffer.concat([this.#torn(content.subarray(0, durable.length), durable), grown]);
    if (this.random() < 0.3) left.fill(0, Math.max(durable.length, left.length - 512));
    return left;
  }

  /** After an in-place write, each sector has either its old or its new content. */
  #torn(content: Buffer, durable: Buffer): Buffer {
    if (content.length < durable.length || content === durable) return durable;
    const left = Buffer.from(durable);
    for (let at = 0; at < content.length; at += SECTOR_BYTES) {
      const sector = content.subarray(at, at + SECTOR_BYTES);
      if (sector.equals(durable.subarray(at, at + SECTOR_BYTES))) continue;
      if (this.random() < 0.5) left.set(sector, at);
    }
    return left;
  }
}

/** The database file is derived from the machine. Other files are written in place, so their bytes are copied. */
function copyOf(inode: Inode): Inode {
  if (Object.getPrototypeOf(inode) !== Object.prototype) return inode;
  const content = Buffer.from(inode.durable);
  return { content, durable: content };
}

export function folderOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'));
}
