import { createHash, randomUUID } from 'node:crypto';
import { type FileHandle, open, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { codeOf, messageOf, RaftctlError, reasonOf, usageError } from '../base/errors.js';
import { shellWord } from '../base/shell-word.js';
import {
  binaryFormatOf,
  documentFormatOf,
  etcdSnapshot,
  type Format,
  gzip,
  ownSnapshot,
  peek,
  tar,
  wrongFormat,
} from './formats.js';
import { inputChunks, inputName, STANDARD_INPUT } from './read-input.js';

/** An open snapshot, for one pass. Its reader verifies it. */
export interface SnapshotInput {
  /** For messages. */
  readonly name: string;
  readonly isEtcd: boolean;
  /** The bytes without compression. */
  readonly chunks: AsyncIterable<Buffer>;
}

/** For a caller that reads only our own format: the subcommand of `etcdutl snapshot` that does its job for etcd. */
export type EtcdutlVerb = 'status' | 'restore';

/**
 * Opens a snapshot, and unpacks gzip as it is read. The chunks must be read, because that closes the file.
 * @param instead if given, a snapshot of etcd is refused
 * @throws RaftctlError E_USAGE if the file is unreadable or has another format; E_CORRUPT
 */
export async function openSnapshot(path: string, instead?: EtcdutlVerb): Promise<SnapshotInput> {
  const name = inputName(path);
  if (path === STANDARD_INPUT && process.stdin.isTTY) throw usageError('a snapshot is not read from a terminal');
  const stored = await peek(
    inputChunks(path, (stats) => {
      if (stats.isCharacterDevice()) throw usageError(`${name} is a device, and not a snapshot`);
    }),
  );
  const isCompressed = binaryFormatOf(stored.head) === gzip;
  const { head, chunks } = isCompressed ? await peek(gunzipped(stored.chunks, name)) : stored;
  const format = binaryFormatOf(head) ?? textFormatOf(head);
  const isEtcd = format === etcdSnapshot;
  const refusal = isEtcd ? etcdRefusal(path, isCompressed, instead) : otherRefusal(path, head, format, isCompressed);
  if (refusal === undefined) return { name, isEtcd, chunks };
  await chunks.return?.();
  throw refusal;
}

function textFormatOf(head: Buffer): Format | undefined {
  if (head.length === 0 || head.some((byte) => byte < 0x20 && !'\t\n\r'.includes(String.fromCharCode(byte))))
    return undefined;
  return documentFormatOf(head.toString()) ?? { name: 'text' };
}

function etcdRefusal(path: string, isCompressed: boolean, instead: EtcdutlVerb | undefined): RaftctlError | undefined {
  if (instead === undefined) return undefined;
  const isUsable = !isCompressed && path !== STANDARD_INPUT;
  const hint = `${isUsable ? '' : 'on the uncompressed file: '}etcdutl snapshot ${instead} ${isUsable ? shellWord(path) : 'FILE'}`;
  return usageError(`${inputName(path)} is a snapshot of etcd, which this command cannot read`, hint);
}

function otherRefusal(path: string, head: Buffer, format: Format | undefined, isCompressed: boolean) {
  if (format === ownSnapshot) return undefined;
  if (format !== undefined) {
    const inner = { ...(format === tar ? tar : gzip), name: `${format.name} (inside gzip)` };
    return wrongFormat(path, isCompressed ? inner : format, 'a snapshot');
  }
  if (head.length === 0) return new RaftctlError('E_CORRUPT', `${inputName(path)} is empty`);
  // A snapshot with one bad bit keeps its first byte or its cluster id. The decoder then finds the damage.
  if (head[0] === 0 || head[8] === 0x0a) return undefined;
  return new RaftctlError('E_CORRUPT', `${inputName(path)} is not a snapshot`, {
    facts: ['it is encrypted, has an unknown format, or its beginning was overwritten'],
  });
}

/** Backpressure holds only a few chunks in memory, however much the data expands. */
async function* gunzipped(chunks: AsyncIterable<Buffer>, name: string): AsyncGenerator<Buffer> {
  try {
    // An error of the pipeline also ends its last stream, and is thrown from there.
    yield* pipeline(chunks, createGunzip({ chunkSize: 256 * 1024 }), () => {});
  } catch (cause) {
    if (cause instanceof RaftctlError) throw cause;
    const reason = codeOf(cause) === 'Z_BUF_ERROR' ? 'it is cut short' : messageOf(cause);
    throw new RaftctlError('E_CORRUPT', `${name}: the gzip file is damaged: ${reason}`, { cause });
  }
}

/** Adds the SHA-256 of the uncompressed bytes, in hex. Ask for it once, after the last chunk. */
export function withSha256(input: SnapshotInput): SnapshotInput & { sha256(): string } {
  const hash = createHash('sha256');
  async function* chunks() {
    for await (const bytes of input.chunks) {
      hash.update(bytes);
      yield bytes;
    }
  }
  return { ...input, chunks: chunks(), sha256: () => hash.digest('hex') };
}

/** Whether a path can be read only once, as a pipe. A missing file or a folder is left to its reader. */
async function isStream(path: string): Promise<boolean> {
  const found = await stat(path).catch(() => undefined);
  return path === STANDARD_INPUT || (found !== undefined && !found.isFile() && !found.isDirectory());
}

/** Opens one of our own snapshots for a restore, which reads it several times. @throws RaftctlError as `openSnapshot` */
export async function openStoredSnapshot(path: string): Promise<SnapshotInput> {
  if (!(await isStream(path))) return openSnapshot(path, 'restore');
  const message = `${inputName(path)} is not a file, and this command reads the snapshot several times`;
  throw usageError(message, 'save the snapshot to a file, and name that; it may be compressed with gzip');
}

/** Opens one of our own snapshots for two passes. The first pass copies a pipe to a temporary file. */
export async function openSnapshotTwice(path: string) {
  const first = await openSnapshot(path, 'status');
  if (!(await isStream(path))) return { first, second: () => openSnapshot(path, 'status'), close: async () => {} };
  const copy = await namelessFile().catch(cannotCopy);
  async function* copied() {
    for await (const bytes of first.chunks) {
      await copy.appendFile(bytes).catch(cannotCopy);
      yield bytes;
    }
  }
  const second = async () => ({ ...first, chunks: copy.createReadStream({ start: 0 }) });
  return { first: { ...first, chunks: copied() }, second, close: () => copy.close() };
}

/** Without a name, the data is gone when the process ends, also after a kill. */
async function namelessFile(): Promise<FileHandle> {
  const path = join(tmpdir(), `raftctl-${randomUUID()}`);
  const file = await open(path, 'wx+', 0o600);
  await rm(path);
  return file;
}

function cannotCopy(cause: unknown): never {
  const hint = 'name a file instead of a pipe, or set TMPDIR to a folder with enough space';
  throw new RaftctlError('E_DISK', `the snapshot cannot be copied to ${tmpdir()}: ${reasonOf(cause)}`, { cause, hint });
}
