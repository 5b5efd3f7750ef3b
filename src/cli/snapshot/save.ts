import { createHash } from 'node:crypto';
import type { Writable } from 'node:stream';
import { ExitCode } from '../../base/error-codes.js';
import { RaftctlError, reasonOf, usageError } from '../../base/errors.js';
import { formatBytes } from '../../base/words.js';
import type { SaveSnapshotResponse, SnapshotInfo } from '../../client/index.js';
import { standardOutput, writeWholeFile } from '../files/write-file.js';
import { escapeControl } from '../terminal/style.js';
import { checkFor, type SnapshotCheck } from './check.js';

/** `data` of `snapshot save` and `snapshot verify`. */
export interface SnapshotFileData {
  /** `-` for standard output or standard input. */
  readonly path: string;
  /** Index and term are null for a snapshot of etcd. */
  readonly index: number | null;
  readonly term: number | null;
  /** Size and hash are those of the snapshot without compression. */
  readonly bytes: number;
  readonly sha256: string;
  readonly verified: boolean;
  /** Whether acknowledged writes may be missing. Null for `snapshot verify`, which cannot know. */
  readonly stale: boolean | null;
}

/** Saves a snapshot atomically. @param verify reads the temporary file back, and throws if it is damaged */
export function saveSnapshotFile(
  path: string,
  parts: AsyncIterable<SaveSnapshotResponse>,
  verify: (partial: string) => Promise<{ readonly info: Pick<SnapshotFileData, 'index' | 'term'> }>,
): Promise<Omit<SnapshotFileData, 'stale'>> {
  return writeWholeFile(path, 0o600, async (file, partial) => {
    const { bytes, sha256 } = await writeParts(parts, (chunk) => file.appendFile(chunk));
    const { index, term } = (await verify(partial)).info;
    return { path, index, term, bytes, sha256, verified: true };
  });
}

/** Streams a snapshot. Nothing is written after damage is found. etcd has only one checksum, at the end. */
export async function streamSnapshot(out: Writable, parts: AsyncIterable<SaveSnapshotResponse>, own: SnapshotCheck) {
  let check: SnapshotCheck | undefined;
  const { bytes, sha256 } = await writeParts(parts, async (chunk) => {
    check ??= checkFor(chunk, own);
    check.push(chunk);
    await new Promise<void>((resolve, reject) => {
      out.write(chunk, (error) => (error ? reject(error) : resolve()));
    });
  });
  if (check === undefined) throw new RaftctlError('E_CORRUPT', 'the node sent an empty snapshot');
  const { index, term } = check.end().info;
  return { path: standardOutput, index, term, bytes, sha256, verified: true };
}

interface Backup<Saved> {
  /** Chooses a source. It has its own retries. */
  open(): Promise<AsyncIterable<SaveSnapshotResponse>>;
  save(parts: AsyncIterable<SaveSnapshotResponse>): Promise<Saved>;
  report(line: string): void;
}

/** Starts a backup again if its source is lost. It cannot resume, because the next snapshot has other bytes. */
export async function withRestarts<Saved>(restartsMax: number, { open, save, report }: Backup<Saved>): Promise<Saved> {
  for (let restarts = 0; ; restarts++) {
    const parts = await open();
    try {
      return await save(parts);
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError && thrown.retryable && thrown.exitCode === ExitCode.unreachable))
        throw thrown;
      if (restarts === restartsMax) {
        const hint = thrown.hint ?? 'run the command again, or check the nodes: raftctl status';
        throw thrown.with({ facts: [...thrown.facts, 'no complete backup was saved'], hint });
      }
      report(`${escapeControl(thrown.message)}; starting again`);
    }
  }
}

const progressMs = 2000;

/** Passes the parts on, and reports every two seconds how much has arrived. */
export async function* withProgress(parts: AsyncIterable<SaveSnapshotResponse>, report: (line: string) => void) {
  let [bytes, total] = [0, 0];
  using _timer = setInterval(
    () => total && report(`received ${formatBytes(bytes)} of ${formatBytes(total)}`),
    progressMs,
  );
  for await (const response of parts) {
    if (response.part?.$case === 'snapshot') total = response.part.value.bytes;
    else bytes += response.part?.value.length ?? 0;
    yield response;
  }
}

/** @throws RaftctlError E_USAGE if binary data would go to a terminal */
export function refuseTerminal({ isTTY }: { readonly isTTY?: boolean }): void {
  if (isTTY !== true) return;
  const hint = 'name a file, or pipe it as in: raftctl snapshot save --help';
  throw usageError('a snapshot is not written to a terminal', hint);
}

/** Writes the chunks, and checks their total size against the size that the node announced. */
async function writeParts(parts: AsyncIterable<SaveSnapshotResponse>, write: (chunk: Uint8Array) => Promise<void>) {
  const hash = createHash('sha256');
  let promised: SnapshotInfo | undefined;
  let bytes = 0;
  for await (const { part } of parts) {
    if (part?.$case === 'snapshot') promised = part.value;
    if (part?.$case !== 'chunk') continue;
    // Check before writing, or an endless stream would fill the disk.
    const bytesMax = promised?.bytes ?? 0;
    if (bytes + part.value.length > bytesMax) {
      throw new RaftctlError('E_CORRUPT', `the node sends more of a snapshot than the ${bytesMax} bytes it promised`);
    }
    await write(part.value).catch((cause: unknown) => {
      if (cause instanceof RaftctlError) throw cause;
      throw new RaftctlError('E_DISK', `the snapshot cannot be written: ${reasonOf(cause)}`, { cause });
    });
    hash.update(part.value);
    bytes += part.value.length;
  }
  if (promised?.bytes !== bytes) {
    const expected = promised === undefined ? 'nothing was promised' : `${promised.bytes} were promised`;
    throw new RaftctlError('E_CORRUPT', `the node sent ${bytes} bytes of a snapshot, ${expected}`);
  }
  return { bytes, sha256: hash.digest('hex') };
}

/** Describes a snapshot file. */
export function snapshotFileText({ path, index, term, bytes, sha256, stale }: SnapshotFileData, done: string): string {
  const note = stale === true ? '\n  stale: newer writes may be missing' : '';
  const position = index === null ? '' : `  index ${index}  term ${term}`;
  return `${done}  ${path}\n  ${formatBytes(bytes)}${position}\n  sha256 ${sha256}${note}`;
}
