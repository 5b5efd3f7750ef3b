import { RaftctlError } from '../../base/errors.js';
import { type InputFileRules, inputName, readInputFile } from '../../input/read-input.js';

export type { InputFileRules };

/** Size limit of a plan or a similar document. */
const documentBytesMax = 16 * 1024 * 1024;

/** Reads a UTF-8 file. @throws RaftctlError as `readInputFile` and `decodeText` */
export async function readInputText(path: string, rules: InputFileRules = { bytesMax: documentBytesMax }) {
  return decodeText(await readInputFile(path, rules), inputName(path));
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
