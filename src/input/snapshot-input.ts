import { createHash } from 'node:crypto';
import { type FileHandle, open, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { pipeline } from 'node:stream';
import { createGunzip, ZipFile, type ZlibOptions } from 'node:zlib';
import { codeOf, messageOf, RaftctlError, reasonOf, usageError } from '../base/errors.js';
import { shellWord } from '../base/shell-word.js';
import { type AgeIdentity, decrypted } from './age.js';
import {
  age,
  binaryFormatOf,
  documentFormatOf,
  etcdSnapshot,
  type Format,
  gzip,
  isRaftTar,
  ownSnapshot,
  peek,
  raftArchive,
  tar,
  wrongFormat,
  zip,
} from './formats.js';
import { inputChunks, inputName, STANDARD_INPUT } from './read-input.js';
import { namelessFile } from './temporary-file.js';

/** The bytes of an input, and its name for messages. */
interface NamedChunks {
  readonly name: string;
  readonly chunks: AsyncIterable<Buffer>;
}

/** An open snapshot, for one pass. The chunks are without added compression or encryption. They must be read, which closes the file. */
export interface SnapshotInput extends NamedChunks {
  readonly format: Format;
  /** Set if a regular file has exactly these bytes. */
  readonly file?: string | undefined;
  /** The compression that was added to it. */
  readonly packing?: 'gzip' | 'zip' | undefined;
  /** The identity that has decrypted it, if it is encrypted. */
  readonly identity?: AgeIdentity | undefined;
  /** The file is the only copy of an etcd member's data, so it is read as bbolt would. */
  readonly isSurvivor?: boolean;
  /** The path, as the user has typed it. */
  readonly path?: string | undefined;
  /** For a reader that reads by position. The chunks report themselves. */
  readonly onProgress?: OnProgress | undefined;
}

/** Reports the bytes that a pass over a file has read. Each pass starts again at 0. */
export type OnProgress = (done: number, total?: number) => void;

/**
 * Opens a snapshot of any kind of cluster, and decrypts age and unpacks gzip, or a zip file with one entry, as it is read.
 * @throws RaftctlError E_USAGE if the file is unreadable or has another format; E_CORRUPT
 */
export async function openSnapshot(
  path: string,
  identity?: AgeIdentity,
  name = inputName(path),
): Promise<SnapshotInput> {
  if (path === STANDARD_INPUT && process.stdin.isTTY) throw usageError('a snapshot is not read from a terminal');
  const chunks = inputChunks(path, (stats) => {
    if (stats.isCharacterDevice()) throw usageError(`${name} is a device, and not a snapshot`);
  });
  return recogniseSnapshot(name, chunks, path, identity);
}

/** Like `openSnapshot`, for bytes that are already on their way. @param path where they come from, if they are stored */
export async function recogniseSnapshot(
  name: string,
  input: AsyncIterator<Buffer>,
  path?: string,
  identity?: AgeIdentity,
): Promise<SnapshotInput> {
  const given = await peek(input);
  const isEncrypted = binaryFormatOf(given.head) === age;
  const stored = isEncrypted ? await peek(decrypted(name, given.chunks, identity)) : given;
  const outer = binaryFormatOf(stored.head);
  const isFile = path !== undefined && !isEncrypted && !(await isStream(path));
  // A zip file is read from its end, so it cannot come from a pipe.
  const packing = outer === gzip ? 'gzip' : outer === zip && isFile ? 'zip' : undefined;
  if (packing === 'zip') await stored.chunks.return?.();
  const unpacked = () => (packing === 'zip' ? unzipped(name, path!) : gunzipped({ name, chunks: stored.chunks }));
  const { head, chunks } = packing === undefined ? stored : await peek(unpacked());
  // One of our snapshots with one bad bit keeps its first byte or its cluster id. The decoder then finds the damage.
  const format =
    binaryFormatOf(head) ?? textFormatOf(head) ?? (head[0] === 0 || head[8] === 0x0a ? ownSnapshot : undefined);
  if (format === ownSnapshot || (format !== undefined && restoreCommands.has(format))) {
    const file = isFile && !packing ? path : undefined;
    return { name, format, chunks, path, packing, file, identity: isEncrypted ? identity : undefined };
  }
  await chunks.return?.();
  // Only damage in the first bytes of its gzip keeps such an archive from being recognised.
  if (packing === 'gzip' && isRaftTar(head)) throw damagedInput({ name, chunks }, 'its gzip data is invalid');
  if (format !== undefined) {
    const inner = {
      ...(packing === 'zip' ? zip : format === tar ? tar : gzip),
      name: `${format.name} (inside ${packing})`,
    };
    if (isEncrypted)
      throw usageError(`inside age, ${name} is ${format.name}, and not a snapshot`, 'decrypt it with age -d');
    throw wrongFormat(path ?? STANDARD_INPUT, packing ? inner : format, 'a snapshot', name);
  }
  if (head.length === 0) throw new RaftctlError('E_CORRUPT', `${name} is empty`);
  throw new RaftctlError('E_CORRUPT', `${name} is not a snapshot`, {
    facts: ['it is encrypted, has an unknown format, or its beginning was overwritten'],
  });
}

/** The snapshots of other products, and their own tools for a restore. */
const restoreCommands: ReadonlyMap<Format, string> = new Map([
  [etcdSnapshot, 'etcdutl snapshot restore --help'],
  [raftArchive, 'use vault operator raft snapshot restore, nomad operator snapshot restore or consul snapshot restore'],
]);

/** Like `openSnapshot`, but it names and refuses the snapshot of another product, except `other`. */
export async function openOwnSnapshot(
  path: string,
  identity?: AgeIdentity,
  purpose: 'read' | 'restore' = 'read',
  other?: Format,
): Promise<SnapshotInput> {
  const input = await openSnapshot(path, identity);
  if (input.format === ownSnapshot || input.format === other) return input;
  await discard(input);
  const message = `${input.name} is ${input.format.name}, which this command cannot ${purpose}`;
  throw usageError(message, purpose === 'read' ? inspectHint(input) : restoreCommands.get(input.format));
}

/** The command that reads a snapshot of any kind. */
export function inspectHint({ path = STANDARD_INPUT }: SnapshotInput): string {
  return `raftctl snapshot inspect ${path === STANDARD_INPUT ? 'FILE' : shellWord(path)}`;
}

/** Closes an input that is not read to its end. */
export async function discard({ chunks }: NamedChunks): Promise<void> {
  await chunks[Symbol.asyncIterator]().return?.();
}

/** The same input, which reports how much of it has been read. */
export async function reporting(input: SnapshotInput, onProgress: OnProgress | undefined): Promise<SnapshotInput> {
  if (onProgress === undefined) return input;
  const total = input.file === undefined ? undefined : (await stat(input.file).catch(() => undefined))?.size;
  const source = input.chunks[Symbol.asyncIterator]();
  let done = 0;
  // A generator could not close the input before its own first step.
  const chunks: AsyncIterableIterator<Buffer> = {
    async next() {
      const step = await source.next();
      done += step.value?.length ?? 0;
      onProgress(done, total);
      return step;
    },
    return: async () => source.return?.() ?? { done: true, value: undefined },
    [Symbol.asyncIterator]: () => chunks,
  };
  return { ...input, chunks, onProgress };
}

/** The error for a snapshot that breaks a rule of its format. */
export function damagedInput({ name }: NamedChunks, reason: string): RaftctlError {
  return new RaftctlError('E_CORRUPT', `${name} is damaged: ${reason}`);
}

function textFormatOf(head: Buffer): Format | undefined {
  if (head.length === 0 || head.some((byte) => byte < 0x20 && !'\t\n\r'.includes(String.fromCharCode(byte))))
    return undefined;
  return documentFormatOf(head.toString()) ?? { name: 'text' };
}

/** Backpressure holds only a few chunks in memory, however much the data expands. */
export async function* gunzipped({ name, chunks }: NamedChunks, options?: ZlibOptions): AsyncGenerator<Buffer> {
  try {
    // An error of the pipeline also ends its last stream, and is thrown from there.
    yield* pipeline(chunks, createGunzip({ ...options, chunkSize: 256 * 1024 }), () => {});
  } catch (cause) {
    if (cause instanceof RaftctlError) throw cause;
    const reason = codeOf(cause) === 'Z_BUF_ERROR' ? 'it is cut short' : messageOf(cause);
    throw new RaftctlError('E_CORRUPT', `${name}: the gzip file is damaged: ${reason}`, { cause });
  }
}

/** The only file in a zip archive, as k3s and RKE2 write it. */
async function* unzipped(name: string, path: string): AsyncGenerator<Buffer> {
  try {
    await using owner = new AsyncDisposableStack();
    const archive = owner.adopt(await ZipFile.open(path), (opened) => opened.close());
    const [entry, ...others] = archive.keys().filter((key) => !key.endsWith('/'));
    if (entry === undefined || others.length > 0) throw wrongFormat(path, zip, 'a single snapshot', name);
    yield* (await archive.get(entry)).contentIterator();
  } catch (cause) {
    if (cause instanceof RaftctlError) throw cause;
    throw new RaftctlError('E_CORRUPT', `${name}: the zip file is damaged: ${messageOf(cause)}`, { cause });
  }
}

/** Adds the size of the chunks, and their SHA-256 in hex. Ask for them once, after the last chunk. */
export function withSha256(input: SnapshotInput): SnapshotInput & { bytes(): number; sha256(): string } {
  const hash = createHash('sha256');
  let total = 0;
  async function* chunks() {
    for await (const bytes of input.chunks) {
      hash.update(bytes);
      total += bytes.length;
      yield bytes;
    }
  }
  return { ...input, chunks: chunks(), bytes: () => total, sha256: () => hash.digest('hex') };
}

/** Whether a path can be read only once, as a pipe. A missing file or a folder is left to its reader. */
async function isStream(path: string): Promise<boolean> {
  const found = await stat(path).catch(() => undefined);
  return path === STANDARD_INPUT || (found !== undefined && !found.isFile() && !found.isDirectory());
}

/**
 * Opens one of our own snapshots for a restore, which reads it several times.
 * @param other the format of another product that the caller takes too
 * @throws RaftctlError as `openSnapshot`
 */
export async function openStoredSnapshot(path: string, identity?: AgeIdentity, other?: Format): Promise<SnapshotInput> {
  await refuseStream(path);
  return openOwnSnapshot(path, identity, 'restore', other);
}

/** @throws RaftctlError E_USAGE for a path that can be read only once */
export async function refuseStream(path: string): Promise<void> {
  if (!(await isStream(path))) return;
  const message = `${inputName(path)} is not a file, and this command reads the snapshot several times`;
  throw usageError(message, 'save the snapshot to a file, and name that; it may be compressed with gzip');
}

/** Prepares one of our own snapshots for two passes. The first pass copies a pipe to a temporary file. */
export async function inTwoPasses(first: SnapshotInput) {
  const { path, identity, onProgress } = first;
  if (path !== undefined && !(await isStream(path))) {
    return {
      first,
      second: async () => reporting(await openOwnSnapshot(path, identity), onProgress),
      close: async () => {},
    };
  }
  const copy = await namelessFile().catch(cannotCopy);
  async function* copied() {
    for await (const bytes of first.chunks) {
      await copy.appendFile(bytes).catch(cannotCopy);
      yield bytes;
    }
  }
  const second = async () => passOver(copy, first);
  return { first: { ...first, chunks: copied() }, second, close: () => copy.close() };
}

/** Opens a snapshot for a reader that reads by position. A pipe or a gzip file is copied to a temporary file. */
export async function asFile(input: SnapshotInput): Promise<FileHandle> {
  let copy: FileHandle | undefined;
  try {
    if (input.file !== undefined) return await open(input.file);
    copy = await namelessFile().catch(cannotCopy);
    for await (const bytes of input.chunks) await copy.appendFile(bytes).catch(cannotCopy);
    return copy;
  } catch (thrown) {
    await copy?.close();
    return cannotRead(input, thrown);
  } finally {
    await discard(input);
  }
}

/** One pass over the file that `asFile` has returned for an input. The file stays open. */
export function passOver(file: FileHandle, input: SnapshotInput): SnapshotInput {
  async function* chunks() {
    const { size } = await file.stat();
    for (let at = 0; ;) {
      const buffer = Buffer.allocUnsafe(PASS_CHUNK_BYTES);
      const { bytesRead } = await file.read(buffer, 0, buffer.length, at).catch((cause) => cannotRead(input, cause));
      if (bytesRead === 0) return;
      at += bytesRead;
      input.onProgress?.(at, size);
      yield buffer.subarray(0, bytesRead);
    }
  }
  return { ...input, chunks: chunks() };
}

const PASS_CHUNK_BYTES = 256 * 1024;

/** @throws RaftctlError E_USAGE for an error of the system, and any other error as it is */
export function cannotRead({ name }: NamedChunks, cause: unknown): never {
  if (!(cause instanceof Error && 'syscall' in cause)) throw cause;
  throw new RaftctlError('E_USAGE', `cannot read ${name}: ${reasonOf(cause)}`, { cause });
}

function cannotCopy(cause: unknown): never {
  const hint = 'set TMPDIR to a writable folder with enough space; a plain file needs no copy';
  throw new RaftctlError('E_DISK', `the snapshot cannot be copied to ${tmpdir()}: ${reasonOf(cause)}`, { cause, hint });
}
