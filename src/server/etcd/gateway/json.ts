/** Converts between JSON and etcd's encoded messages. Source: protobuf.dev, "ProtoJSON Format". */
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import type { Field, Method, Root, Type } from 'protobufjs';
import { assert } from '../../../base/assert.js';
import { messageOf, RaftctlError } from '../../../base/errors.js';

/** Names, values and brackets in one body. They decide how long its conversion blocks the event loop. */
export const tokensMax = 32_768;
/** Nested objects and arrays. protobufjs refuses more than 100 nested messages. */
export const depthMax = 100;
export const requestsMax = 128;

/** The closing quote is optional, so that no text is scanned twice. */
const tokenPattern = /"[^"\\]*(?:\\.[^"\\]*)*"?|[{}[\]]|[^\s"{}[\],:]+/gs;

let schema: Root | undefined;

/** The schema is loaded on first use, because most nodes never get JSON. */
function typeOf(path: string, part: 'resolvedRequestType' | 'resolvedResponseType'): Type {
  if (schema === undefined) {
    const require = createRequire(import.meta.url);
    const protobuf: { Root: typeof Root } = require('protobufjs');
    const file = join(dirname(require.resolve('raftctl/package.json')), 'proto/etcdserverpb/etcd.proto');
    schema = new protobuf.Root().loadSync(file, { keepCase: true });
    schema.resolveAll();
  }
  const type = (schema.lookup(path.replaceAll('/', '.')) as Method | null)?.[part];
  assert(type != null, 'the method is in the schema');
  return type;
}

/** An encoded response of a method as JSON, in pieces. 64-bit numbers are strings, and empty fields are left out. */
export function responseToJson(path: string, bytes: Buffer): Iterable<string> {
  const type = typeOf(path, 'resolvedResponseType');
  return writeMessage(type, type.decode(bytes));
}

function* writeMessage(type: Type, message: object): Iterable<string> {
  let [text, comma] = ['{', ''];
  for (const { name, repeated, resolvedType } of type.fieldsArray) {
    if (!Object.hasOwn(message, name)) continue;
    const values = repeated ? Object(message)[name] : [Object(message)[name]];
    if (values.length === 0) continue;
    text += `${comma}"${name}":${repeated ? '[' : ''}`;
    comma = '';
    for (const value of values) {
      text += comma;
      comma = ',';
      if (resolvedType !== null && 'fields' in resolvedType) {
        yield text;
        text = '';
        yield* writeMessage(resolvedType, value);
      } else text += writeScalar(resolvedType?.valuesById[value] ?? value);
    }
    if (repeated) text += ']';
  }
  yield `${text}}`;
}

/** protobufjs decodes 64-bit numbers as objects. */
function writeScalar(value: unknown): string {
  if (Buffer.isBuffer(value)) return `"${value.toString('base64')}"`;
  return typeof value === 'object' ? `"${value}"` : JSON.stringify(value);
}

/** Encodes each JSON object of a body as a request of a method. @throws RaftctlError E_USAGE */
export function requestsFromJson(path: string, body: string): Uint8Array[] {
  const type = typeOf(path, 'resolvedRequestType');
  return parseValues(body).map((value) => type.encode(readMessage(type, value)).finish());
}

/** Parses values that follow each other. Long integers become strings, because `JSON.parse` would round lease ids. */
function parseValues(body: string): unknown[] {
  let [tokens, depth, values] = [0, 0, 0];
  const rewrite = (token: string) => {
    const comma = depth === 0 && values++ > 0 ? ',' : '';
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
    if (++tokens > tokensMax) throw new Error(`it has more than ${tokensMax} tokens`);
    if (depth > depthMax) throw new Error(`it has more than ${depthMax} levels`);
    if (values > requestsMax) throw new Error(`it has more than ${requestsMax} requests`);
    return comma + (/^-?\d{16,}$/.test(token) ? `"${token}"` : token);
  };
  try {
    return JSON.parse(`[${body.replace(tokenPattern, rewrite)}]`);
  } catch (thrown) {
    const syntax = depth > 0 ? 'unexpected EOF' : 'the body is not JSON';
    throw invalid(thrown instanceof SyntaxError ? syntax : `the body is too complex: ${messageOf(thrown)}`);
  }
}

/** As in etcd, unknown fields and unknown names of enum values are ignored. Patroni sends such fields. */
function readMessage(type: Type, json: unknown): Record<string, unknown> {
  if (typeof json !== 'object' || json === null || Array.isArray(json)) {
    throw invalid(`proto: syntax error: ${type.name} must be an object`);
  }
  const given = json as Record<string, unknown>;
  const message: Record<string, unknown> = {};
  for (const field of type.fieldsArray) {
    const camelName = field.name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
    const value = given[field.name] ?? given[camelName];
    if (value === undefined || value === null) continue;
    if (field.partOf?.oneof.some((name) => name in message)) {
      throw invalid(`proto: error parsing "${field.name}", oneof ${field.partOf.name} is already set`);
    }
    if (!field.repeated) message[field.name] = readValue(field, value);
    else if (Array.isArray(value)) message[field.name] = value.flatMap((item) => readValue(field, item) ?? []);
    else throw invalid(`proto: syntax error: ${field.name} must be an array`);
  }
  return message;
}

/** protobufjs has such a conversion, but it guesses: it takes "false" for true, and rounds or wraps numbers. */
function readValue({ name, type, resolvedType }: Field, value: unknown): unknown {
  if (resolvedType !== null) {
    if ('fields' in resolvedType) return readMessage(resolvedType, value);
    if (typeof value === 'string') return Object.entries(resolvedType.values).find(([key]) => key === value)?.[1];
    if (typeof value === 'number' && value === (value | 0)) return value;
  }
  if ((type === 'bool' && typeof value === 'boolean') || (type === 'string' && typeof value === 'string')) return value;
  if (type === 'bytes' && typeof value === 'string' && isBase64(value)) return Buffer.from(value, 'base64');
  if (type.endsWith('int64') && typeof value !== 'object' && /^-?\d{1,20}$/.test(String(value))) {
    const integer = BigInt(String(value));
    if (integer === (type === 'int64' ? BigInt.asIntN : BigInt.asUintN)(64, integer)) return String(integer);
  }
  throw invalid(`proto: invalid value for ${type} field ${name}: ${JSON.stringify(value).slice(0, 100)}`);
}

/** Either alphabet, with or without padding. Line breaks are allowed, because the `base64` command adds them. */
function isBase64(text: string): boolean {
  const joined = text.replace(/[\r\n]+/g, '');
  const rest = joined.length % 4;
  return /^[\w+/-]*={0,2}$/.test(joined) && (joined.endsWith('=') ? rest === 0 : rest !== 1);
}

function invalid(message: string): RaftctlError {
  return new RaftctlError('E_USAGE', message);
}
