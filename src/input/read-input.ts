import {
  closeSync,
  constants,
  createReadStream,
  fstatSync,
  openSync,
  type ReadStream,
  readSync,
  type Stats,
} from 'node:fs';
import { Socket } from 'node:net';
import { codeOf, RaftctlError, reasonOf, refusePemAsPath, usageError } from '../base/errors.js';
import { formatBytes } from '../base/words.js';

/** The path that means standard input. */
export const STANDARD_INPUT = '-';

/** Size limit of a file with certificates, a key or tokens. */
export const CREDENTIAL_BYTES_MAX = 1024 * 1024;

/** The name of an input in messages. */
export function inputName(path: string): string {
  return path === STANDARD_INPUT ? 'standard input' : path;
}

/** Checks owner and mode before a file is read. Standard input is not checked. @throws RaftctlError */
type AccessCheck = (stats: Stats) => void;

/** Limits on an input file. */
export interface InputFileRules {
  readonly bytesMax: number;
  readonly check?: AccessCheck | undefined;
}

/**
 * Reads a whole input. An endless device exceeds the limit.
 * @throws RaftctlError E_USAGE or E_TOO_LARGE, naming the file
 */
export function readInputFile(path: string, { bytesMax, check }: InputFileRules): Promise<Buffer> {
  return readWhole(inputChunks(path, check), inputName(path), bytesMax);
}

/** All bytes of a stream, up to a limit. @throws RaftctlError E_TOO_LARGE */
export async function readWhole(input: AsyncIterable<Buffer>, name: string, bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of input) {
    bytes += chunk.length;
    if (bytes > bytesMax) throw new RaftctlError('E_TOO_LARGE', `${name} has more than ${formatBytes(bytesMax)}`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/**
 * The chunks of a file, of standard input, or of a pipe such as `<(command)`. A pipe without a writer is empty.
 * @throws RaftctlError E_USAGE, naming the file
 */
export async function* inputChunks(path: string, check?: AccessCheck): AsyncGenerator<Buffer> {
  refusePemAsPath(path);
  try {
    yield* path === STANDARD_INPUT ? takeStandardInput() : openFile(path, check);
  } catch (thrown) {
    if (thrown instanceof RaftctlError) throw thrown;
    throw new RaftctlError('E_USAGE', `cannot read ${inputName(path)}: ${reasonOf(thrown)}`, { cause: thrown });
  }
}

const taken = new WeakSet<object>();

/** A second reader would get nothing, or a part of the first one's data. */
function takeStandardInput(): AsyncIterable<Buffer> {
  if (taken.has(process.stdin)) {
    throw usageError('standard input can be read only once', 'give - for one input, and name a file for the other');
  }
  taken.add(process.stdin);
  return process.stdin;
}

const CHUNK_BYTES = 256 * 1024;

/** The file is closed after the last chunk. */
function openFile(path: string, check: AccessCheck | undefined): AsyncIterable<Buffer> {
  // Without O_NONBLOCK, opening a pipe blocks until it has a writer, and no timeout can interrupt that.
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(fd);
    check?.(stats);
    if (!stats.isFIFO()) return fileParts(createReadStream(path, { fd, highWaterMark: CHUNK_BYTES }));
    return pipeParts(fd, firstOf(fd));
  } catch (thrown) {
    closeSync(fd);
    throw thrown;
  }
}

async function* fileParts(file: ReadStream): AsyncGenerator<Buffer> {
  const closed = new Promise<void>((resolve) => file.once('close', resolve));
  try {
    yield* file;
  } finally {
    await closed;
  }
}

/** The first bytes of a pipe: empty if it has no writer, undefined if nothing is written yet. */
function firstOf(fd: number): Buffer | undefined {
  const first = Buffer.alloc(64 * 1024);
  try {
    return first.subarray(0, readSync(fd, first));
  } catch (thrown) {
    if (codeOf(thrown) === 'EAGAIN') return undefined;
    throw thrown;
  }
}

async function* pipeParts(fd: number, first: Buffer | undefined): AsyncGenerator<Buffer> {
  if (first?.length === 0) {
    closeSync(fd);
    return;
  }
  // A socket reads without blocking, and closes the descriptor.
  const rest = new Socket({ fd, readable: true, writable: false });
  try {
    if (first !== undefined) yield first;
    yield* rest;
  } finally {
    rest.destroy();
  }
}

/** Decodes UTF-8, and drops a byte order mark. @throws RaftctlError E_USAGE if the bytes are invalid */
export function decodeText(bytes: Uint8Array, name: string): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch (cause) {
    const hint = 'save it as UTF-8; Windows PowerShell writes UTF-16 with >';
    throw new RaftctlError('E_USAGE', `${name} is not valid UTF-8`, { cause, hint });
  }
}
