/** The input of `kv txn`. Source of the format: etcd, `etcdctl/README.md`, "TXN". */

import { parseWholeNumber } from '../../base/amounts.js';
import { RaftctlError, usageError } from '../../base/errors.js';
import { KV_TXN_OPS_MAX } from '../../base/kv-limits.js';
import { strayFacts } from '../../base/pasted-text.js';
import type { KvComparison, KvKeys, KvOperation, KvTxn } from '../../client/index.js';
import { readInputText } from '../../input/read-file.js';

const helpHint = 'raftctl kv txn --help';
/** A message has at most 4 MiB, and a byte takes up to four characters. */
export const bytesMax = 16 * 1024 * 1024;
/** The longest valid operation has fewer words. */
const wordsMax = 16;

/** Reads a transaction from a file, or from standard input for `-`. @throws RaftctlError E_USAGE, E_TOO_LARGE */
export async function readTxn(path: string): Promise<KvTxn> {
  return parseTxn(await readInputText(path, 'a transaction', { bytesMax }));
}

/**
 * Parses comparisons, operations for success and operations for failure. An empty line ends each part.
 * @throws RaftctlError E_USAGE with the line number
 */
export function parseTxn(text: string): KvTxn {
  const compare: KvComparison[] = [];
  const success: KvOperation[] = [];
  const failure: KvOperation[] = [];
  let [part, number] = [0, 0];
  for (const [line, index] of linesOf(text.replaceAll(/\r\n?/g, '\n'))) {
    part += index - number - 1;
    number = index;
    try {
      const items = [compare, success, failure][part];
      if (items === undefined)
        throw usageError('the transaction has ended: each empty line ends one of its three parts');
      if (items.length === KV_TXN_OPS_MAX) {
        const hint = 'split it into several transactions';
        throw usageError(`a part of the transaction has more than ${KV_TXN_OPS_MAX} items`, hint);
      }
      if (part === 0) compare.push(parseComparison(line));
      else (part === 1 ? success : failure).push(parseOperation(line));
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError)) throw thrown;
      // The message may quote a word of any length.
      const message = `line ${number}: ${thrown.message.slice(0, 200)}`;
      throw new RaftctlError('E_USAGE', message, { facts: strayFacts(line), hint: thrown.hint ?? helpHint });
    }
  }
  if (compare.length + success.length + failure.length === 0) throw usageError('the transaction is empty', helpHint);
  return { compare, success, failure };
}

/** The lines that are not empty, trimmed, with their numbers. A refusal leaves the rest of the text unread. */
function* linesOf(text: string): Generator<[line: string, number: number]> {
  let [number, counted] = [1, 0];
  for (const { 0: line, index } of text.matchAll(/\S[^\n]*/g)) {
    for (; counted < index; counted++) if (text[counted] === '\n') number++;
    counted += line.length;
    yield [line.trimEnd(), number];
  }
}

/** The offset after the word in double quotes that begins at `start`; past the end if the quote is not closed. */
function quotedEnd(line: string, start: number): number {
  let at = start + 1;
  while (at < line.length && line[at] !== '"') at += line[at] === '\\' ? 2 : 1;
  return at + 1;
}

/** Splits a line at white space. Words keep their quotes. */
function wordsOf(line: string): string[] {
  const words: string[] = [];
  for (let rest = line; rest !== '';) {
    if (words.length === wordsMax) throw usageError('the line has too many words; quote a value with spaces');
    const end = rest.startsWith('"') ? quotedEnd(rest, 0) : (/^(?:'[^']*'|[^\s']\S*)/.exec(rest)?.[0].length ?? 0);
    if (end > rest.length || /\S/.test(rest.charAt(end))) throw usageError('quotes must enclose a whole word');
    // It would be stored with the quotes.
    if (/^[\u2018-\u201f]/.test(rest)) throw usageError('a word must begin with a plain quote, or with none');
    words.push(rest.slice(0, end));
    rest = rest.slice(end).trimStart();
  }
  return words;
}

function parseComparison(line: string): KvComparison {
  const [start = '', target] = /^(\w+)\((?=")/.exec(line) ?? [];
  const key = line.slice(start.length, quotedEnd(line, start.length));
  const [, operator, operand = ''] = /^\)\s*(=|!=|<|>)\s*(.*)$/s.exec(line.slice(start.length + key.length)) ?? [];
  const isWord = operand.startsWith('"') ? quotedEnd(operand, 0) === operand.length : /^\w+$/.test(operand);
  if (target === undefined || !isWord) {
    const hint = /^(?:put|get|del)/.test(line) ? 'put an empty line before the first operation' : undefined;
    throw usageError('expected a comparison, such as mod("KEY") = "7"', hint);
  }
  const common = { key: unquote(key), operator: operator as KvComparison['operator'] };
  const value = unquote(operand);
  if (['val', 'value'].includes(target)) return { ...common, value };
  if (['m', 'mod'].includes(target)) return { ...common, version: toNumber(value) };
  if (['c', 'create'].includes(target)) return { ...common, createRevision: toNumber(value) };
  if (['ver', 'version'].includes(target)) return { ...common, writeCount: toNumber(value) };
  if (target === 'lease') return { ...common, lease: toLease(value) };
  throw usageError(`"${target}" is not one of value, mod, create, version, lease`);
}

const switches = ['--prefix', '--from-key'];
const flagsOfVerb = new Map([
  ['put', ['--lease']],
  ['get', [...switches, '--limit', '--rev']],
  ['del', switches],
  ['delete', switches],
]);

function parseOperation(line: string): KvOperation {
  const [verb = '', ...words] = wordsOf(line);
  const { args, flags } = splitFlags(verb, words);
  const [key, second] = args;
  if (verb === 'put') {
    if (!key || !second || args.length > 2) throw usageError('expected put KEY VALUE; quote a value with spaces');
    return { op: 'put', key, value: second, lease: toLease(flags.get('--lease') ?? '0') };
  }
  if (!key || args.length + switches.filter((name) => flags.has(name)).length > 2) {
    throw usageError(`expected ${verb} KEY, with at most one of END, --prefix, --from-key`);
  }
  let keys: KvKeys = { key, end: second };
  if (flags.has('--prefix')) keys = { prefix: key };
  if (flags.has('--from-key')) keys = key.length === 0 ? { prefix: key } : { key, end: '\0' };
  if (verb !== 'get') return { op: 'delete', ...keys };
  // As in etcdctl, 0 means no limit, and the current revision.
  const [limit, revision] = ['--limit', '--rev'].map((name) => toNumber(flags.get(name) ?? '0') || undefined);
  return { op: 'get', ...keys, limit, revision };
}

function splitFlags(verb: string, words: readonly string[]) {
  const known = flagsOfVerb.get(verb);
  if (known === undefined) throw usageError('expected put, get or del');
  const args: Buffer[] = [];
  const flags = new Map<string, Buffer>();
  const rest = words.values();
  for (const word of rest) {
    const [, name, value] = /^(--[^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    if (name === undefined) args.push(unquote(word));
    else if (word === '--') for (const literal of rest) args.push(unquote(literal));
    else if (!known.includes(name)) throw usageError(`${verb} takes only ${known.join(', ')}, not ${name}`);
    else if (!switches.includes(name)) flags.set(name, unquote(value ?? rest.next().value ?? ''));
    else if (value === undefined) flags.set(name, Buffer.alloc(0));
    else throw usageError(`${name} takes no value`);
  }
  return { args, flags };
}

function toNumber(word: Buffer | string): number {
  return parseWholeNumber(word.toString(), { min: 0, max: undefined });
}

function toLease(word: Buffer | string): string {
  if (!/^[\da-f]{1,16}$/i.test(word.toString())) throw usageError(`"${word}" is not a hexadecimal lease id`);
  return String(BigInt.asIntN(64, BigInt(`0x${word}`)));
}

/** Double quotes have the escapes of Go. Text in single quotes is literal. */
function unquote(word: string): Buffer {
  if (word.startsWith("'")) return Buffer.from(word.slice(1, -1));
  if (!word.startsWith('"')) return Buffer.from(word);
  // No escape is shorter than its bytes, so they replace it in place.
  const bytes = Buffer.from(word.slice(1, -1));
  let length = 0;
  for (let at = 0; at < bytes.length;) {
    if (bytes[at] !== backslash) {
      bytes[length++] = bytes[at++]!;
      continue;
    }
    const [size, value] = escapeAt(bytes, at + 1);
    if (typeof value === 'number') bytes[length++] = value;
    else length += bytes.write(value, length);
    at += 1 + size;
  }
  return bytes.subarray(0, length);
}

const [backslash, openingBrace] = Buffer.from('\\{');
const hexDigits = new Map(Object.entries({ x: 2, u: 4, U: 8 }));
const simpleEscapes = new Map([...'abfnrtv\\"'].map((letter, at) => [letter, '\x07\b\f\n\r\t\v\\"'.charCodeAt(at)]));

/** The length of the escape after a backslash, and its byte or character. `\u{1b}` is the form that listings show. */
function escapeAt(bytes: Buffer, at: number): [length: number, value: number | string] {
  const letter = String.fromCharCode(bytes[at]!);
  const simple = simpleEscapes.get(letter);
  if (simple !== undefined) return [1, simple];
  const isBraced = letter === 'u' && bytes[at + 1] === openingBrace;
  const digits = isBraced ? bytes.subarray(at + 2, at + 9).indexOf('}') : hexDigits.get(letter);
  const start = at + (isBraced ? 2 : 1);
  const value = digits === undefined ? numberAt(bytes, at, 3, 8) : numberAt(bytes, start, digits, 16);
  const isByte = digits === undefined || letter === 'x';
  if (!(value <= (isByte ? 0xff : 0x10ffff))) {
    throw usageError(`\\${letter} is not an escape; write a backslash as \\\\`);
  }
  return isByte ? [3, value] : [digits + (isBraced ? 3 : 1), String.fromCodePoint(value)];
}

/** The number in `count` digits; NaN if one is missing. */
function numberAt(bytes: Buffer, start: number, count: number, radix: number): number {
  let value = count > 0 ? 0 : Number.NaN;
  for (let at = start; at < start + count; at++) {
    value = value * radix + Number.parseInt(String.fromCharCode(bytes[at] ?? 0), radix);
  }
  return value;
}
