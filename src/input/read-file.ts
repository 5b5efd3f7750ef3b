/** Text files that people write or pass on. A refusal names the cause, such as another format or a paste. */
import { RaftctlError, usageError } from '../base/errors.js';
import { lineOf, strayIn } from '../base/pasted-text.js';
import { binaryFormatOf, documentFormatOf, type Format, peek, wrongFormat } from './formats.js';
import { decodeText, type InputFileRules, inputChunks, inputName, readWhole } from './read-input.js';

/** Size limit of a plan or a similar document. `JSON.parse` may need 60 times the size in memory. */
export const documentBytesMax = 2 * 1024 * 1024;

/**
 * Reads a UTF-8 file, or standard input for `-`.
 * @param wanted what the file should be, with its article
 * @throws RaftctlError E_USAGE or E_TOO_LARGE, naming the file
 */
export async function readInputText(path: string, wanted: string, { bytesMax, check }: InputFileRules) {
  const { head, chunks } = await peek(inputChunks(path, check));
  const format = binaryFormatOf(head);
  if (format !== undefined) {
    await chunks.return?.();
    throw wrongFormat(path, format, wanted);
  }
  return decodeText(await readWhole(chunks, inputName(path), bytesMax), inputName(path));
}

/**
 * Reads a JSON document that a command has written. If `parse` refuses it, the error says what the file is instead.
 * @param bytesMax a higher limit, which applies only to a file that says it has the wanted kind
 * @throws RaftctlError as `readInputText` and `parse`
 */
export async function readDocument<Document>(
  path: string,
  wanted: Format,
  parse: (text: string, name: string) => Document,
  bytesMax = documentBytesMax,
): Promise<Document> {
  const name = inputName(path);
  const text = await readInputText(path, wanted.name, { bytesMax });
  if (text.trim() === '') throw usageError(`${name} is empty`);
  if (text.length > documentBytesMax && documentFormatOf(text) !== wanted) {
    throw wrongFormat(path, documentFormatOf(text) ?? { name: 'other text' }, wanted.name);
  }
  try {
    return parse(text, name);
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError)) throw thrown;
    const isBroken = !isJson(text);
    const format = isBroken && text.startsWith('{') ? undefined : documentFormatOf(text);
    if (format !== undefined && format !== wanted) throw wrongFormat(path, format, wanted.name);
    const stray = isBroken ? strayIn(text) : undefined;
    if (stray === undefined) throw thrown;
    throw usageError(`${name}, line ${lineOf(text, stray.offset)}: ${stray.problem}`);
  }
}

/** @throws RaftctlError E_USAGE for invalid JSON */
export function parseJson(text: string, name: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new RaftctlError('E_USAGE', `${name} is not JSON, or is truncated`, { cause });
  }
}

/** Whether a text is one JSON value. */
export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
