import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';
import type { Writable } from 'node:stream';
import { RaftctlError } from '../../base/errors.js';
import type { SaveSnapshotResponse, SnapshotInfo } from '../../client/index.js';
import { reasonOf } from '../files/read-file.js';
import { standardOutput, writeWholeFile } from '../files/write-file.js';
import { formatBytes } from '../terminal/units.js';

/** `data` of `snapshot save` and `snapshot verify`. */
export interface SnapshotFileData {
  /** `-` for standard output. */
  readonly path: string;
  readonly index: number;
  readonly term: number;
  readonly bytes: number;
  /** Of the whole file, hex. */
  readonly sha256: string;
  /** Every byte was read and every checksum compared. */
  readonly verified: boolean;
  /** Whether newer writes may have been acknowledged before it was taken; null where that cannot be known of a file. */
  readonly stale: boolean | null;
}

/**
 * Writes what a node sends to `path`, under its name only when all of it is there, verified and flushed.
 *
 * @param verify reads the whole file again; throws where it is damaged
 */
export function saveSnapshotFile(
  path: string,
  parts: AsyncIterable<SaveSnapshotResponse>,
  verify: (partial: string) => Promise<{ readonly info: Pick<SnapshotInfo, 'index' | 'term'> }>,
): Promise<Omit<SnapshotFileData, 'stale'>> {
  return writeWholeFile(path, 0o600, async (file, partial) => {
    const { bytes, sha256 } = await writeParts(parts, (chunk) => file.appendFile(chunk));
    const { index, term } = (await verify(partial)).info;
    return { path, index, term, bytes, sha256, verified: true };
  });
}

/**
 * Writes what a node sends to a stream while it comes. Damage ends it, and nothing behind that is written.
 *
 * @param arriving verifies it on the way
 */
export async function streamSnapshot(
  out: Writable,
  parts: AsyncIterable<SaveSnapshotResponse>,
  arriving: {
    append(chunk: Uint8Array): Promise<void>;
    end(): Promise<{ readonly info: Pick<SnapshotInfo, 'index' | 'term'> }>;
  },
): Promise<Omit<SnapshotFileData, 'stale'>> {
  const { bytes, sha256 } = await writeParts(parts, async (chunk) => {
    await arriving.append(chunk);
    await new Promise<void>((resolve, reject) => {
      out.write(chunk, (error) => (error ? reject(error) : resolve()));
    });
  });
  const { index, term } = (await arriving.end()).info;
  return { path: standardOutput, index, term, bytes, sha256, verified: true };
}

/** @throws RaftctlError E_USAGE: people who forget to say where the bytes go would get them on their screen */
export function refuseTerminal({ isTTY }: { readonly isTTY?: boolean }): void {
  if (isTTY !== true) return;
  throw new RaftctlError('E_USAGE', 'a snapshot is not written to a terminal', {
    hint: "name a file, or pipe it: raftctl snapshot save - | ssh HOST 'cat >prod.snap'",
  });
}

/** Writes the bytes that a node sends, as many as it has promised. */
async function writeParts(
  parts: AsyncIterable<SaveSnapshotResponse>,
  write: (chunk: Uint8Array) => Promise<void>,
): Promise<{ bytes: number; sha256: string }> {
  const hash = createHash('sha256');
  let promised: SnapshotInfo | undefined;
  let bytes = 0;
  for await (const { part } of parts) {
    if (part?.$case === 'snapshot') promised = part.value;
    if (part?.$case !== 'chunk') continue;
    // Before it is written: what never ends would fill the disk.
    if (bytes + part.value.length > (promised?.bytes ?? 0)) {
      throw new RaftctlError(
        'E_CORRUPT',
        `the node sends more of a snapshot than the ${promised?.bytes ?? 0} bytes it promised`,
      );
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

/** SHA-256 of a file, hex. */
export async function fileSha256(path: string): Promise<string> {
  const hash = createHash('sha256');
  const handle = await open(path, 'r');
  try {
    for await (const chunk of handle.createReadStream({ autoClose: false })) hash.update(chunk);
  } finally {
    await handle.close();
  }
  return hash.digest('hex');
}

/** One line for people. */
export function snapshotFileLine({ path, index, term, bytes, sha256, stale }: SnapshotFileData, done: string): string {
  const note = stale === true ? '  stale: newer writes may be missing' : '';
  return `${done}  ${path}  ${formatBytes(bytes)}  index ${index}  term ${term}  sha256 ${sha256}${note}`;
}
