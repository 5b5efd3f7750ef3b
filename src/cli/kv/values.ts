import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { usageError } from '../../base/errors.js';
import { checkJson } from '../../base/kv-limits.js';
import { decodeText } from '../files/read-file.js';
import { escapeControl } from '../terminal/style.js';
import { isJson, readPayload, standardInput } from './payload.js';

export const valueArg = Args.string({ description: 'text, JSON, @FILE, or - for standard input', required: true });
export const stringFlag = Flags.boolean({ description: 'treat values as text, even if they look like JSON' });
export const rawFlag = Flags.boolean({ description: 'print the exact value: add no newline, escape nothing' });

/** The start of a JSON document: `{"`, `["` or `[{`. A text such as `[INFO] started` does not match. */
const documentStart = /^\s*(?:\{\s*"|\[\s*["{])/;

/**
 * The JSON to store for a typed value. Valid JSON is kept as typed, with every digit. Other text becomes a string.
 * @throws RaftctlError E_USAGE for a broken JSON document, which is more likely a mistake than a text
 */
export function toJson(text: string, isString: boolean): string {
  if (isString) return JSON.stringify(text);
  if (isJson(text)) {
    checkJson(text);
    return text;
  }
  if (!documentStart.test(text)) return JSON.stringify(text);
  throw usageError('the value starts like JSON, but is not JSON', 'correct it, or add --string to treat it as text');
}

/** Like `toJson`, for an argument that may be `@FILE` or `-`. @throws RaftctlError E_USAGE, E_TOO_LARGE */
export async function readValue(argument: string, isString: boolean): Promise<string> {
  if (argument !== '-' && !argument.startsWith('@')) return toJson(argument, isString);
  const name = argument === '-' ? standardInput : argument.slice(1);
  const bytes = await readPayload(argument);
  // A command that fails in front of a pipe must not wipe the value.
  if (bytes.length === 0 && !isString) throw usageError(`${name} is empty`, 'to store an empty text, add --string');
  // A byte order mark and a final newline are part of a text, but not of a JSON value.
  const trimmed = decodeText(bytes, name).replace(/\r?\n$/, '');
  return toJson(!isString && isJson(trimmed) ? trimmed : Buffer.from(bytes).toString(), isString);
}

/** The reverse of `toJson`: a string without its quotes, and other JSON as it is stored. */
export function fromJson(json: string): string {
  return json.trimStart().startsWith('"') ? JSON.parse(json) : json;
}

/** A stored text that ends with a newline. On a terminal, control characters except newlines and tabs are escaped. */
export function printable(text: string, isTerminal = process.stdout.isTTY): string {
  const shown = isTerminal ? text.replace(/[^\n\t]+/g, escapeControl) : text;
  return shown.endsWith('\n') ? shown : `${shown}\n`;
}
