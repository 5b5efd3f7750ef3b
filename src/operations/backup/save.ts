import { createHash } from 'node:crypto';
import { once } from 'node:events';
import type { FileHandle } from 'node:fs/promises';
import { PassThrough, pipeline, type Writable } from 'node:stream';
import { constants, createGzip } from 'node:zlib';
import { ExitCode } from '../../base/error-codes.js';
import { RaftctlError, reasonOf, usageError } from '../../base/errors.js';
import type { Download, Mismatch } from '../../clusters/snapshots.js';
import type { Encrypt } from '../../input/age.js';
import { binaryFormatOf, peek, raftArchive } from '../../input/formats.js';
import { type OnProgress, openSnapshot, recogniseSnapshot, type SnapshotInput } from '../../input/snapshot-input.js';
import { progressBar } from '../../output/progress-bar.js';
import { escapeControl } from '../../output/style.js';
import { type WrittenFile, writeWholeFile } from '../../output/write-file.js';
import type { VerifiedSnapshot } from '../../snapshots/format.js';
import { type InFormat, verifySnapshot } from '../../snapshots/readers.js';

export interface SaveOptions {
  /** Compress the file, unless its source has done that. */
  readonly gzip?: boolean;
  /** The plain bytes then reach no file that has a name. */
  readonly encrypt?: Encrypt | undefined;
  /** See `verifySnapshot`. */
  readonly revisions?: readonly number[];
  /** See `writeWholeFile`. */
  readonly finalPath?: (saved: SavedSnapshot, partialPath: string) => Promise<string>;
}

/** A snapshot that is verified, and compared with the other members if its kind needs that. */
export interface SavedSnapshot {
  readonly snapshot: InFormat<VerifiedSnapshot>;
  readonly mismatch?: Mismatch | undefined;
  /** Of the bytes that were written, if they are encrypted. */
  readonly encryptedSha256?: string | undefined;
}

/** Saves a snapshot atomically. It gets its name after it has been verified: on its way, or else read back. */
export async function saveSnapshotFile(
  path: string,
  download: Download,
  options: SaveOptions = {},
): Promise<SavedSnapshot & { readonly file: WrittenFile }> {
  const fill = async (file: FileHandle, partial: string) => {
    const append = (bytes: Uint8Array) => file.appendFile(bytes).catch(cannotWriteSnapshot);
    if (options.encrypt !== undefined || download.isReadInOrder) return passThrough(download, append, options);
    const chunks = asAnnounced(download);
    for await (const chunk of options.gzip ? gzipped(chunks) : chunks) await append(chunk);
    using bar = progressBar('verifying', 'bytes');
    const verified = verifyDownload(
      download,
      openSnapshot(partial, undefined, nameOf(download)),
      bar.update,
      options.revisions,
    );
    // The disk writes while the processor verifies.
    const [snapshot] = await Promise.all([verified, file.datasync()]);
    return compared(snapshot, download);
  };
  const { result, ...file } = await writeWholeFile(path, 0o600, fill, options.finalPath);
  return { ...result, file };
}

async function* gzipped(input: AsyncIterator<Buffer>): AsyncGenerator<Buffer> {
  const { head, chunks } = await peek(input);
  if (binaryFormatOf(head) === raftArchive) return yield* chunks;
  // The source holds its snapshot until the last byte, so speed counts for more than size.
  const compressor = createGzip({ level: constants.Z_BEST_SPEED, chunkSize: 256 * 1024 });
  // An error of the pipeline also ends its last stream, and is thrown from there.
  yield* pipeline(chunks, compressor, () => {});
}

/** More than the hash at the end of a file, so that the bytes that are written are never a whole database. */
const WITHHELD_BYTES = 64;
const PASSED_CHUNKS_MAX = 8;

/** Streams a snapshot. Its end is written only after all of it is verified, so a damaged one arrives cut short. */
export function streamSnapshot(out: Writable, download: Download, options: SaveOptions = {}) {
  const write = (bytes: Uint8Array) =>
    new Promise<void>((resolve, reject) => {
      out.write(bytes, (error) => (error ? reject(error) : resolve()));
    }).catch(cannotWriteSnapshot);
  return passThrough(download, write, options);
}

/** Verifies a download while it is packed and written. */
async function passThrough(download: Download, write: (bytes: Uint8Array) => Promise<void>, options: SaveOptions) {
  const { gzip, encrypt, revisions } = options;
  const plain = new PassThrough({ objectMode: true, highWaterMark: PASSED_CHUNKS_MAX });
  const packed = gzip ? gzipped(plain[Symbol.asyncIterator]()) : plain;
  const hash = encrypt && createHash('sha256');
  const written = (async () => {
    for await (const bytes of encrypt ? encrypt(packed) : packed) {
      hash?.update(bytes);
      await write(bytes);
    }
  })();
  // A failed write must also end a wait for room in the buffer.
  const failed = new AbortController();
  written.catch((thrown: unknown) => failed.abort(thrown));
  const withheld: Buffer[] = [];
  let withheldBytes = 0;
  async function* copied() {
    for await (const chunk of asAnnounced(download)) {
      yield chunk;
      if (chunk.length > 0) withheld.push(chunk);
      withheldBytes += chunk.length;
      for (let first = withheld[0]; first && withheldBytes - first.length >= WITHHELD_BYTES; first = withheld[0]) {
        withheldBytes -= first.length;
        if (!plain.write(withheld.shift())) await once(plain, 'drain', failed).catch(() => written);
      }
    }
  }
  try {
    const snapshot = await verifyDownload(
      download,
      recogniseSnapshot(nameOf(download), copied()),
      undefined,
      revisions,
    );
    plain.end(Buffer.concat(withheld));
    await written;
    return { ...(await compared(snapshot, download)), encryptedSha256: hash?.digest('hex') };
  } finally {
    // An encrypted stream must not get its last block, which would say that it is whole.
    plain.destroy();
    await written.catch(() => undefined);
  }
}

async function compared(snapshot: InFormat<VerifiedSnapshot>, download: Download): Promise<SavedSnapshot> {
  const { checked = [], notChecked = [], mismatch } = (await download.compare?.()) ?? {};
  const checks = { checked: [...snapshot.checked, ...checked], notChecked: [...snapshot.notChecked, ...notChecked] };
  return { snapshot: { ...snapshot, ...checks }, mismatch };
}

function nameOf({ source }: Download): string {
  return source === undefined ? 'the snapshot' : `the snapshot from ${source}`;
}

function cannotWriteSnapshot(cause: unknown): never {
  throw new RaftctlError('E_DISK', `the snapshot cannot be written: ${reasonOf(cause)}`, { cause });
}

async function verifyDownload(
  download: Download,
  input: Promise<SnapshotInput>,
  onProgress?: OnProgress,
  revisions?: readonly number[],
) {
  try {
    const snapshot = await verifySnapshot(await input, onProgress, revisions);
    download.accept?.(snapshot);
    return snapshot;
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError && thrown.code === 'E_CORRUPT')) throw thrown;
    throw thrown.with({ facts: [...thrown.facts, nothingSaved], hint: thrown.hint ?? download.damageHint });
  }
}

/** Yields the chunks with a progress bar, and checks them against the announced size and hash. */
async function* asAnnounced(download: Download): AsyncGenerator<Buffer> {
  const { bytes: announced, sha256 } = download;
  const broken = (problem: string) => new RaftctlError('E_CORRUPT', `${nameOf(download)} ${problem}`);
  const hash = createHash('sha256');
  using bar = progressBar('saving', 'bytes');
  let bytes = 0;
  for await (const chunk of download.chunks) {
    bytes += chunk.length;
    // Check before writing, or an endless stream would fill the disk.
    if (bytes > (announced ?? bytes)) throw broken(`has more than the ${announced} bytes that were announced`);
    if (sha256 !== undefined) hash.update(chunk);
    bar.update(bytes, announced ?? download.estimatedBytes);
    yield Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
  }
  if (bytes !== (announced ?? bytes)) throw broken(`has ${bytes} bytes, and ${announced} were announced`);
  if (sha256 !== undefined && hash.digest('hex') !== sha256) throw broken('does not have the announced SHA-256');
}

const nothingSaved = 'no complete backup was saved';

interface Backup<Saved> {
  /** Chooses a source. It has its own retries. */
  open(): Promise<Download>;
  save(download: Download): Promise<Saved>;
  report(line: string): void;
}

/** Starts a backup again if its source is lost. It cannot resume, because the next snapshot has other bytes. */
export async function withRestarts<Saved>(restartsMax: number, { open, save, report }: Backup<Saved>): Promise<Saved> {
  for (let restarts = 0; ; restarts++) {
    const download = await open();
    try {
      return await save(download);
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError && thrown.retryable && thrown.exitCode === ExitCode.unreachable))
        throw thrown;
      if (restarts === restartsMax) {
        const hint = thrown.hint ?? 'run the command again, or check the nodes: raftctl status';
        throw thrown.with({ facts: [...thrown.facts, nothingSaved], hint });
      }
      report(`${escapeControl(thrown.message)}; starting again`);
    } finally {
      download.cancel();
    }
  }
}

/** @throws RaftctlError E_USAGE if binary data would go to a terminal */
export function refuseTerminal({ isTTY }: { readonly isTTY?: boolean }): void {
  if (isTTY !== true) return;
  const hint = 'name a file, or pipe it as in: raftctl snapshot save --help';
  throw usageError('a snapshot is not written to a terminal', hint);
}
