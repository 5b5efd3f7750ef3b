import { isUtf8 } from 'node:buffer';
import * as Args from '@oclif/core/args';
import * as Flags from '@oclif/core/flags';
import { parseDuration } from '../../base/amounts.js';
import { usageError } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import type { KvPair } from '../../client/index.js';
import { inputName } from '../../input/read-input.js';
import { escapeControl } from '../../output/style.js';
import { renderTable, type TableOptions } from '../../output/table.js';
import { flagType, inputFlag } from '../command/flags.js';
import { readPayload } from './payload.js';

export const valueArg = Args.string({ description: 'text, @FILE, or - for standard input', required: true });
export const rawFlag = Flags.boolean({ description: 'print the exact value: add no newline, escape nothing' });
export const snapshotFlag = inputFlag({ description: 'read this snapshot file, and no cluster' });
/** The value is in seconds. */
export const ttlFlag = flagType('DURATION', parseTtl)({ description: 'delete the key after this time, at most 24d' });

function parseTtl(text: string): number {
  // For a bare number, `parseDuration` would suggest 500ms, which is refused here.
  const seconds = /^[\d.]+$/.test(text) ? 0 : parseDuration(text) / 1000;
  if (Number.isInteger(seconds) && seconds > 0) return seconds;
  throw usageError(`"${text}" is not a time in whole seconds, such as 30s`);
}

export const hexFlag = flagType('HEX', (text) => {
  if (!/^(?:[\da-f]{2})+$/i.test(text)) throw usageError(`"${text}" is not bytes in hexadecimal, such as 6bff`);
  return Buffer.from(text, 'hex');
});

/** The flag of `kv list` that continues after a pair, in a form that can be typed. */
export function afterFlagFor(pair: KvPair): string {
  if (!pair.rawKey && escapeControl(pair.key) === pair.key && !/^-|\ufffd/.test(pair.key))
    return `--after ${shellWord(pair.key)}`;
  return `--after-hex ${Buffer.from(pair.rawKey ?? pair.key).toString('hex')}`;
}

/** Reads text, `@FILE` or `-`. Returns bytes if they are not UTF-8. @throws RaftctlError E_USAGE, E_TOO_LARGE */
export async function readValue(argument: string): Promise<string | Uint8Array> {
  const bytes = await readPayload(argument);
  // A command that fails in front of a pipe must not wipe the value.
  if (bytes.length === 0 && argument !== '') {
    const name = inputName(argument.replace(/^@/, ''));
    throw usageError(`${name} is empty`, "to store an empty value, give '' as the argument");
  }
  return isUtf8(bytes) ? Buffer.from(bytes).toString() : bytes;
}

/** The key of a pair in a document. */
export function keyData({ key, rawKey }: KvPair) {
  return rawKey ? { key: Buffer.from(rawKey).toString('base64'), keyEncoding: 'base64' } : { key, keyEncoding: 'utf8' };
}

/** The value of a pair in a document. JSON stays text too: a reader would round its numbers, and lose its layout. */
export function valueData({ value, rawValue }: KvPair) {
  if (rawValue) return { value: Buffer.from(rawValue).toString('base64'), valueEncoding: 'base64' };
  return { value, valueEncoding: 'utf8' };
}

/** A key or a value on one line that is safe to show. A backslash is doubled, so that no two of them look alike. */
export function storedText(stored: string | Uint8Array): string {
  return typeof stored === 'string' ? escapeControl(stored.replaceAll('\\', '\\\\')) : escapeBytes(stored);
}

/** The key of a pair, on one line that is safe to show. */
export function keyText({ key, rawKey }: KvPair): string {
  return storedText(rawKey ?? key);
}

/** The value of a pair, on one line that is safe to show. */
export function valueText({ value, rawValue }: KvPair): string {
  return storedText(rawValue ?? value);
}

/** Beside long keys, a value still gets this many columns. */
const valueWidthMin = 20;

/** The table of `kv list`. Values are cut to fit the width. */
export function pairsTable(pairs: readonly KvPair[], options: TableOptions): Promise<string> {
  const keyWidth = Math.max('KEY'.length, ...pairs.map((pair) => keyText(pair).length));
  const versionWidth = Math.max('VERSION'.length, ...pairs.map(({ version }) => String(version).length));
  const width = Math.max(valueWidthMin, (options.width ?? Infinity) - keyWidth - versionWidth - 4);
  const cut = (text: string) => (text.length <= width ? text : `${text.slice(0, width - 3).toWellFormed()}...`);
  const rows = pairs.map((pair) => [keyText(pair), String(pair.version), cut(valueText(pair))]);
  return renderTable(['KEY', 'VERSION', 'VALUE'], rows, options);
}

/** Writes `\xff` for each byte that is not plain ASCII. `kv txn` reads this form in double quotes. */
function escapeBytes(bytes: Uint8Array): string {
  const toHex = (character: string) => `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return Buffer.from(bytes)
    .toString('latin1')
    .replace(/[^ -~]|["\\]/g, toHex);
}

/**
 * A stored value for stdout. Text ends with a newline. On a terminal, binary data and control characters except
 * newlines and tabs are escaped.
 */
export function printable(value: string | Uint8Array, isTerminal = process.stdout.isTTY): string | Uint8Array {
  if (typeof value !== 'string') return isTerminal ? `${escapeBytes(value)}\n` : value;
  const shown = isTerminal ? value.replace(/[^\n\t]+/g, escapeControl) : value;
  return shown.endsWith('\n') ? shown : `${shown}\n`;
}

/** Hexadecimal, as in `kv txn` and etcdctl. */
export function leaseText(id: string): string {
  return BigInt.asUintN(64, BigInt(id)).toString(16).padStart(16, '0');
}
