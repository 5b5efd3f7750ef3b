/** The input of `kv txn`. Source of the format: etcd, `etcdctl/README.md`, "TXN". */
import { RaftctlError, usageError } from '../../base/errors.js';
import type { KvComparison, KvKeys, KvOperation, KvTxn } from '../../client/index.js';
import { parseWholeNumber } from '../command/flag-values.js';

const helpHint = 'raftctl kv txn --help';
const quoted = String.raw`"[^"\\]*(?:\\.[^"\\]*)*"`;
const comparisonPattern = new RegExp(String.raw`^(\w+)\((${quoted})\)\s*(=|!=|<|>)\s*(${quoted}|\w+)$`, 's');
const wordPattern = new RegExp(String.raw`(${quoted}|'[^']*'|[^\s"']\S*)(?:\s+|$)`, 'gsy');

/**
 * Parses comparisons, operations for success and operations for failure. An empty line ends each part.
 * @throws RaftctlError E_USAGE with the line number
 */
export function parseTxn(text: string): KvTxn {
  const compare: KvComparison[] = [];
  const success: KvOperation[] = [];
  const failure: KvOperation[] = [];
  let part = 0;
  for (const [at, typed] of text.split('\n').entries()) {
    const line = typed.trim();
    try {
      if (line === '') part++;
      else if (part === 0) compare.push(parseComparison(line));
      else if (part <= 2) (part === 1 ? success : failure).push(parseOperation(line));
      else throw usageError('the transaction has ended: each empty line ends one of its three parts');
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError)) throw thrown;
      throw usageError(`line ${at + 1}: ${thrown.message}`, thrown.hint ?? helpHint);
    }
  }
  if (compare.length + success.length + failure.length === 0) throw usageError('the transaction is empty', helpHint);
  return { compare, success, failure };
}

function parseComparison(line: string): KvComparison {
  const [, target, key = '', operator, operand = ''] = comparisonPattern.exec(line) ?? [];
  if (target === undefined) {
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
  const matches = [...line.matchAll(wordPattern)];
  if (matches.map(([whole]) => whole).join('') !== line) throw usageError('quotes must enclose a whole word');
  const [verb = '', ...words] = matches.map(([, word = '']) => word);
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
  const [limit, revision] = ['--limit', '--rev'].map((name) => toNumber(flags.get(name) ?? '0'));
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
  const parts = word
    .slice(1, -1)
    .split(/\\(x\p{AHex}{2}|[0-3][0-7]{2}|u\p{AHex}{4}|U00(?:0\p{AHex}|10)\p{AHex}{4}|.)/su);
  return Buffer.concat(parts.map((part, at) => (at % 2 === 0 ? Buffer.from(part) : escapedBytes(part))));
}

/** @param code an escape without its backslash */
function escapedBytes(code: string): Buffer {
  if (/^x../.test(code)) return Buffer.from(code.slice(1), 'hex');
  if (/^\d../.test(code)) return Buffer.of(Number.parseInt(code, 8));
  if (/^u./i.test(code)) return Buffer.from(String.fromCodePoint(Number.parseInt(code.slice(1), 16)));
  const character = '\x07\b\f\n\r\t\v\\"'['abfnrtv\\"'.indexOf(code)];
  if (character === undefined) throw usageError(`\\${code} is not an escape; write a backslash as \\\\`);
  return Buffer.from(character);
}
