/**
 * Decodes a built-in object from protobuf into the JSON that the API server would send.
 *
 * A line of the type table is `TYPE NUMBER:NAME:TYPE …`, and a type with a leading dot is in the same API version.
 * `[]` before a type makes a list, and `{}` a map. A field without a name is inlined. After a name, `?` says that JSON
 * omits the zero value, and `!` that it has null for a missing one.
 */
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { typeTable } from './type-table.js';

/** An integer is a bigint only if a number would round it. */
export type Json = null | boolean | number | bigint | string | Json[] | JsonObject;
export interface JsonObject {
  [field: string]: Json | undefined;
}

/** A field that a later or an earlier Kubernetes has, and the table lacks. */
export interface UnknownField {
  /** Such as `v1.PodSpec field 99`. */
  readonly name: string;
  /** Kubernetes writes most fields that are not set as zero values. */
  readonly isZero: boolean;
}

interface Field {
  readonly name: string;
  readonly mark: string;
  readonly shape: string;
  readonly type: string;
}

const lines = new Map(typeTable.split('\n').map((line) => [line.slice(0, line.indexOf(' ')), line]));
const parsed = new Map<string, ReadonlyMap<number, Field>>();

function fieldsOf(type: string): ReadonlyMap<number, Field> {
  return parsed.getOrInsertComputed(type, () => {
    const scope = type.slice(0, type.lastIndexOf('.'));
    const matches = lines.get(type)?.matchAll(/ (\d+):([^:?!]*)([?!]?):(\[\]|\{\}|)(\S+)/g) ?? [];
    return new Map(
      [...matches].map(([, number, name = '', mark = '', shape = '', of = '']) => [
        Number(number),
        { name, mark, shape, type: of.startsWith('.') ? scope + of : of },
      ]),
    );
  });
}

/** The fields of a message, in their order. A varint is a bigint. @throws Error if the bytes are not a message */
function* wireFields(bytes: Uint8Array): Generator<[number: number, value: bigint | Uint8Array]> {
  const reader = new BinaryReader(bytes);
  while (reader.pos < reader.len) {
    const [number, wireType] = reader.tag();
    if (wireType === WireType.Varint) yield [number, BigInt(reader.int64())];
    else yield [number, wireType === WireType.LengthDelimited ? reader.bytes() : reader.skip(wireType, number)];
  }
}

const NO_BYTES = new Uint8Array();

function bytesOf(value: bigint | Uint8Array = NO_BYTES): Buffer {
  if (typeof value === 'bigint') throw new Error('a number stands for a message');
  return Buffer.from(value.buffer, value.byteOffset, value.length);
}

function integerOf(value: bigint | Uint8Array = 0n): number | bigint {
  if (typeof value !== 'bigint') throw new Error('a message stands for a number');
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

const partsOf = (value?: bigint | Uint8Array) => new Map(wireFields(bytesOf(value)));

/** Like `JSON.parse`, but it keeps every digit of an integer. */
export function parseJson(text: string): Json {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_, value: unknown, { source = '' }: { source?: string } = {}) =>
    typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value,
  );
}

function timeOf(value: bigint | Uint8Array | undefined, fractionalSecondDigits: 0 | 6): string | null {
  if (bytesOf(value).length === 0) return null;
  const parts = partsOf(value);
  const seconds = new Date(Number(integerOf(parts.get(1))) * 1000).toISOString().slice(0, -'.000Z'.length);
  const micros = String(Math.floor(Number(integerOf(parts.get(2))) / 1000)).padStart(6, '0');
  return fractionalSecondDigits === 0 ? `${seconds}Z` : `${seconds}.${micros}Z`;
}

function embeddedJson(value: bigint | Uint8Array | undefined): Json {
  const text = bytesOf(partsOf(value).get(1)).toString();
  return text === '' ? null : parseJson(text);
}

/** The types that are not in the table. Each gives its zero value for undefined. */
const builtIn: Readonly<Record<string, (value: bigint | Uint8Array | undefined) => Json>> = {
  string: (value) => bytesOf(value).toString(),
  bytes: (value) => bytesOf(value).toString('base64'),
  bool: (value) => integerOf(value) !== 0,
  int32: integerOf,
  int64: integerOf,
  Time: (value) => timeOf(value, 0),
  MicroTime: (value) => timeOf(value, 6),
  Quantity: (value) => bytesOf(partsOf(value).get(1)).toString() || '0',
  IntOrString(value) {
    const parts = partsOf(value);
    return parts.get(1) === 1n ? bytesOf(parts.get(3)).toString() : integerOf(parts.get(2));
  },
  Strings: (value) => Array.from(wireFields(bytesOf(value)), ([, item]) => bytesOf(item).toString()),
  RawExtension: embeddedJson,
  FieldsV1: embeddedJson,
};

function decodeValue(type: string, value: bigint | Uint8Array | undefined, unknown: UnknownField[]): Json {
  const decode = builtIn[type];
  return decode === undefined ? decodeMessage(type, bytesOf(value), unknown) : decode(value);
}

function decodeMessage(type: string, bytes: Uint8Array, unknown: UnknownField[]): JsonObject {
  const fields = fieldsOf(type);
  const object: JsonObject = {};
  for (const [number, value] of wireFields(bytes)) {
    const field = fields.get(number);
    if (field === undefined) {
      const isZero = typeof value === 'bigint' ? value === 0n : value.length === 0;
      unknown.push({ name: `${type} field ${number}`, isZero });
    } else if (field.shape === '{}') {
      const entry = partsOf(value);
      // A ConfigMap may have the key `__proto__`.
      object[field.name] ??= Object.create(null);
      const map = object[field.name] as JsonObject;
      map[bytesOf(entry.get(1)).toString()] = decodeValue(field.type, entry.get(2), unknown);
    } else if (field.shape === '[]') {
      object[field.name] ??= [];
      (object[field.name] as Json[]).push(decodeValue(field.type, value, unknown));
    } else {
      const decoded = decodeValue(field.type, value, unknown);
      if (field.name === '') Object.assign(object, decoded);
      else if (field.mark !== '?' || !isZero(decoded)) object[field.name] = decoded;
    }
  }
  for (const { name, mark } of fields.values()) if (mark === '!') object[name] ??= null;
  return object;
}

function isZero(value: Json): boolean {
  return !value || (typeof value === 'object' && Object.values(value).every((part) => isZero(part ?? null)));
}

/**
 * Decodes the bytes after `k8s\0`: an envelope with the kind, and the object.
 * @returns no `object` if the table lacks the kind
 * @throws Error if the bytes are damaged
 */
export function decodeEnvelope(bytes: Uint8Array) {
  const envelope = partsOf(bytes);
  const typeMeta = partsOf(envelope.get(1));
  const [apiVersion, kind] = [bytesOf(typeMeta.get(1)).toString(), bytesOf(typeMeta.get(2)).toString()];
  const type = `${apiVersion}.${kind}`;
  const unknownFields: UnknownField[] = [];
  const fields = lines.has(type) ? decodeMessage(type, bytesOf(envelope.get(2)), unknownFields) : undefined;
  return { type, object: fields && { apiVersion, kind, ...fields }, unknownFields };
}
