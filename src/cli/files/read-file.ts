import { closeSync, constants, createReadStream, fstatSync, openSync, readSync, type Stats } from 'node:fs';
import { Socket } from 'node:net';
import { codeOf, RaftctlError, reasonOf, refusePemAsPath } from '../../base/errors.js';
import { formatBytes } from '../../base/words.js';

/** Size limit of a plan or a similar document. */
const documentBytesMax = 16 * 1024 * 1024;

/** Limits on an input file. */
export interface InputFileRules {
  readonly bytesMax: number;
  /** Checks owner and mode before the file is read. @throws RaftctlError */
  readonly check?: ((stats: Stats) => void) | undefined;
}

/**
 * Reads a whole file, or a pipe such as `<(command)`. A pipe without a writer is empty. An endless device exceeds the
 * limit.
 * @throws RaftctlError E_USAGE or E_TOO_LARGE, naming the file
 */
export async function readInputFile(path: string, { bytesMax, check }: InputFileRules): Promise<Buffer> {
  refusePemAsPath(path);
  try {
    return await readWhole(openInput(path, check), path, bytesMax);
  } catch (thrown) {
    if (thrown instanceof RaftctlError) throw thrown;
    throw new RaftctlError('E_USAGE', `cannot read ${path}: ${reasonOf(thrown)}`, { cause: thrown });
  }
}

/** The chunks of a file. The file is closed after the last one. */
function openInput(path: string, check: InputFileRules['check']): AsyncIterable<Buffer> {
  // Without O_NONBLOCK, opening a pipe blocks until it has a writer, and no timeout can interrupt that.
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(fd);
    check?.(stats);
    if (!stats.isFIFO()) return createReadStream(path, { fd });
    return pipeParts(fd, firstOf(fd));
  } catch (thrown) {
    closeSync(fd);
    throw thrown;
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
  if (first !== undefined) yield first;
  yield* rest;
}

/** Reads a UTF-8 file. @throws RaftctlError as `readInputFile` and `decodeText` */
export async function readInputText(path: string, rules: InputFileRules = { bytesMax: documentBytesMax }) {
  return decodeText(await readInputFile(path, rules), path);
}

/** Reads a JSON file. @throws RaftctlError as `readInputText`, and E_USAGE for invalid JSON */
export async function readJsonFile(path: string): Promise<unknown> {
  const text = await readInputText(path);
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new RaftctlError('E_USAGE', `${path} is not JSON, or is truncated`, { cause });
  }
}

/** Decodes UTF-8, and drops a byte order mark. @throws RaftctlError E_USAGE if the bytes are invalid */
export function decodeText(bytes: Uint8Array, name: string): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch (cause) {
    throw new RaftctlError('E_USAGE', `${name} is not valid UTF-8`, { cause });
  }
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
