import { isUtf8 } from 'node:buffer';
import { stat } from 'node:fs/promises';
import { RaftctlError, usageError } from '../../base/errors.js';
import { strayFacts } from '../../base/pasted-text.js';
import { formatBytes } from '../../base/words.js';
import { binaryFormatOf, wrongFormat } from '../../input/formats.js';
import { isJson } from '../../input/read-file.js';
import { decodeText, inputChunks, inputName, readInputFile, STANDARD_INPUT } from '../../input/read-input.js';

/** No node accepts a larger message. */
export const payloadBytesMax = 16 * 1024 * 1024;

/** Reads an argument: literal text, `@FILE`, or `-` for stdin. @throws RaftctlError E_USAGE, E_TOO_LARGE */
export async function readPayload(argument: string): Promise<Uint8Array> {
  if (argument === '-') return readInputFile(argument, { bytesMax: payloadBytesMax });
  if (!argument.startsWith('@')) return Buffer.from(argument);
  return readInputFile(argument.slice(1), { bytesMax: payloadBytesMax });
}

/**
 * Reads JSON Lines from a file or stdin, and skips empty lines.
 * @throws RaftctlError E_USAGE with the line number, or E_TOO_LARGE
 */
export async function* readJsonLines(file: string): AsyncGenerator<{ text: string; number: number }> {
  const name = inputName(file);
  let number = 0;
  for await (const line of linesOf(inputChunks(file), name)) {
    const format = number === 0 ? binaryFormatOf(line) : undefined;
    if (format !== undefined) throw wrongFormat(file, format, 'JSON Lines');
    number += 1;
    const text = decodeText(line, `line ${number} of ${name}`).trim();
    if (text === '') continue;
    if (!isJson(text)) {
      const hint = 'each line must be one whole JSON value; jq -c writes that form';
      throw new RaftctlError('E_USAGE', `line ${number} of ${name} is not JSON`, { facts: strayFacts(text), hint });
    }
    yield { text, number };
  }
}

/** Unlike `readline`, this limits the length of a line, so that input without newlines cannot fill the memory. */
async function* linesOf(input: AsyncIterable<Buffer>, name: string): AsyncGenerator<Buffer> {
  let rest: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of input) {
    let from = 0;
    for (let end = chunk.indexOf('\n'); end !== -1; end = chunk.indexOf('\n', from)) {
      yield Buffer.concat([...rest, chunk.subarray(from, end)]);
      [rest, bytes, from] = [[], 0, end + 1];
    }
    rest.push(chunk.subarray(from));
    bytes += chunk.length - from;
    if (bytes > payloadBytesMax) {
      throw new RaftctlError('E_TOO_LARGE', `a line of ${name} has more than ${formatBytes(payloadBytesMax)}`);
    }
  }
  if (bytes > 0) yield Buffer.concat(rest);
}

/** Encodes bytes for a document: as text if they are valid UTF-8, otherwise as base64. */
export function encodeBytes(bytes: Uint8Array): { readonly data: string; readonly dataEncoding: 'utf8' | 'base64' } {
  const dataEncoding = isUtf8(bytes) ? 'utf8' : 'base64';
  return { data: Buffer.from(bytes).toString(dataEncoding), dataEncoding };
}

/** One proposal, or many. */
export type Proposals = Uint8Array | Uint8Array[] | AsyncIterable<Uint8Array>;

/** Reads the input of `propose`. @throws RaftctlError E_USAGE unless exactly one source is given */
export async function readProposals(
  data: string | undefined,
  { batch, noop, count }: { batch: string | undefined; noop: boolean; count: number },
): Promise<Proposals> {
  if ([data !== undefined, batch !== undefined, noop].filter(Boolean).length !== 1) {
    throw usageError('give one of: DATA, --batch FILE, --noop', 'raftctl propose --help');
  }
  if (batch !== undefined && count !== 1) throw usageError('--count does not repeat a --batch: give one of them');
  if (batch !== undefined) return batchLines(batch);
  const payload = noop ? new Uint8Array() : await readPayload(data ?? '');
  if (payload.length === 0 && !noop) {
    throw usageError('there is nothing to propose: the data is empty', 'for an empty entry: raftctl propose --noop');
  }
  return count === 1 ? payload : Array.from({ length: count }, () => payload);
}

async function* batchLines(file: string): AsyncGenerator<Uint8Array> {
  for await (const { text } of readJsonLines(file)) yield Buffer.from(text);
}

/**
 * Checks all lines of a batch before its first write, and returns the check of their size against the leader's limit.
 * A pipe may have no end, so its lines are checked as they come, and the result is undefined.
 * @throws RaftctlError as `readJsonLines`; the returned function throws E_TOO_LARGE
 */
export async function checkBatch(file: string): Promise<((bytesMax?: number) => void) | undefined> {
  if (file === STANDARD_INPUT || !(await stat(file).catch(() => undefined))?.isFile()) return undefined;
  let longest = { bytes: 0, number: 0 };
  for await (const { text, number } of readJsonLines(file)) {
    const bytes = Buffer.byteLength(text);
    if (bytes > longest.bytes) longest = { bytes, number };
  }
  return (bytesMax = Infinity) => {
    if (longest.bytes <= bytesMax) return;
    const message = `line ${longest.number} of ${file} has ${longest.bytes} bytes, the limit is ${bytesMax}`;
    const hint = 'shorten the line, or start the nodes with a larger --proposal-size-max';
    throw new RaftctlError('E_TOO_LARGE', message, { hint });
  };
}
