/** Converts between JSON and etcd's encoded messages. Source: protobuf.dev, "ProtoJSON Format". */
import {
  type DescField,
  type DescMessage,
  type DescMethod,
  fromBinary,
  fromJson,
  type JsonObject,
  type JsonValue,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf';
import { isReflectList, isReflectMessage, type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect';
import { base64Encode } from '@bufbuild/protobuf/wire';
import { assert } from '../../../base/assert.js';
import { messageOf, RaftctlError } from '../../../base/errors.js';
import { methods } from '../../schema.js';

/** Names, values and brackets in one body. They decide how long its conversion blocks the event loop. */
export const tokensMax = 32_768;
/** Nested objects and arrays. `fromJson` refuses more than 100 nested messages. */
export const depthMax = 100;
export const requestsMax = 128;

/** The closing quote is optional, so that no text is scanned twice. */
const tokenPattern = /"[^"\\]*(?:\\.[^"\\]*)*"?|[{}[\]]|[^\s"{}[\],:]+/gs;

function methodAt(path: string): DescMethod {
  const method = methods.get(path);
  assert(method !== undefined, 'the method is in the schema');
  return method;
}

/** An encoded response of a method as JSON, in pieces. 64-bit numbers are strings, and empty fields are left out. */
export function responseToJson(path: string, bytes: Buffer): Iterable<string> {
  const { output } = methodAt(path);
  return writeMessage(reflect(output, fromBinary(output, bytes)));
}

/** `toJson` gives the same JSON, but all at once: a long list would block the event loop, and fill the memory. */
function* writeMessage(message: ReflectMessage): Iterable<string> {
  let [text, comma] = ['{', ''];
  for (const field of message.fields) {
    if (!message.isSet(field)) continue;
    const content = message.get(field);
    const isList = isReflectList(content);
    text += `${comma}"${field.name}":${isList ? '[' : ''}`;
    comma = '';
    for (const value of isList ? content : [content]) {
      text += comma;
      comma = ',';
      if (isReflectMessage(value)) {
        yield text;
        text = '';
        yield* writeMessage(value);
      } else text += writeScalar(field.enum?.value[Number(value)]?.name ?? value);
    }
    if (isList) text += ']';
  }
  yield `${text}}`;
}

function writeScalar(value: unknown): string {
  if (value instanceof Uint8Array) return `"${base64Encode(value)}"`;
  return typeof value === 'bigint' ? `"${value}"` : JSON.stringify(value);
}

/**
 * Encodes each JSON object of a body as a request of a method. As in etcd, unknown fields and unknown names of enum
 * values are ignored. Patroni sends such fields.
 * @throws RaftctlError E_USAGE
 */
export function requestsFromJson(path: string, body: string): Uint8Array[] {
  const { input } = methodAt(path);
  return parseValues(body).map((value) =>
    toBinary(input, fromJson(input, checkMessage(input, value), { ignoreUnknownFields: true })),
  );
}

/** Parses values that follow each other. Long integers become strings, because `JSON.parse` would round lease ids. */
function parseValues(body: string): JsonValue[] {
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

/**
 * Returns the known fields of a message, and refuses wrong ones in etcd's words. `fromJson` alone accepts too much: it
 * takes "" and "0x10" for integers, and padding in the middle of base64.
 */
function checkMessage(type: DescMessage, json: JsonValue): JsonObject {
  if (typeof json !== 'object' || json === null || Array.isArray(json)) {
    throw invalid(`proto: syntax error: ${type.name} must be an object`);
  }
  const known: JsonObject = {};
  for (const field of type.fields) {
    const value = json[field.name] ?? json[field.jsonName];
    if (value === undefined || value === null) continue;
    if (field.oneof?.fields.some(({ name }) => name in known)) {
      throw invalid(`proto: error parsing "${field.name}", oneof ${field.oneof.name} is already set`);
    }
    if (field.fieldKind !== 'list') known[field.name] = checkValue(field, value);
    else if (Array.isArray(value)) known[field.name] = value.map((item) => checkValue(field, item));
    else throw invalid(`proto: syntax error: ${field.name} must be an array`);
  }
  return known;
}

function checkValue(field: DescField, value: JsonValue): JsonValue {
  if (field.message !== undefined) return checkMessage(field.message, value);
  const type = field.enum?.name ?? ScalarType[field.scalar ?? 0]?.toLowerCase();
  if (field.enum !== undefined && (typeof value === 'string' || (typeof value === 'number' && value === (value | 0)))) {
    return value;
  }
  if (type === 'bool' && typeof value === 'boolean') return value;
  if (type === 'string' && typeof value === 'string' && value.isWellFormed()) return value;
  if (type === 'bytes' && typeof value === 'string' && isBase64(value)) return value;
  if (type?.endsWith('int64') && typeof value !== 'object' && /^-?\d{1,20}$/.test(String(value))) {
    const integer = BigInt(String(value));
    if (integer === (type === 'int64' ? BigInt.asIntN : BigInt.asUintN)(64, integer)) return String(integer);
  }
  throw invalid(`proto: invalid value for ${type} field ${field.name}: ${JSON.stringify(value).slice(0, 100)}`);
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
