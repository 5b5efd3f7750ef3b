/** Decodes CBOR (RFC 8949) as the API server stores a custom resource: JSON's types, with text in byte strings. */
import type { Json, JsonObject } from './protobuf.js';

const Major = { unsigned: 0, negative: 1, bytes: 2, text: 3, array: 4, map: 5, tag: 6, simple: 7 };
/** This tag marks bytes that JSON has in base64. */
const BASE64_TAG = 22n;
const simpleValues = new Map([
  [20, false],
  [21, true],
  [22, null],
]);

/** @throws Error if the bytes are damaged, or nested too deep for the stack */
export function decodeCbor(value: Uint8Array): Json {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  let position = 0;

  function take(length: number): Buffer {
    if (length > bytes.length - position) throw new Error('it is cut short');
    position += length;
    return bytes.subarray(position - length, position);
  }

  /** The API server writes no item of indefinite length. */
  function argumentOf(info: number): bigint {
    if (info > 27) throw new Error('an item has no length');
    return info < 24 ? BigInt(info) : BigInt(`0x${take(2 ** (info - 24)).toString('hex')}`);
  }

  function simpleOf(info: number): Json {
    const known = simpleValues.get(info);
    if (known !== undefined) return known;
    if (info < 25 || info > 27) throw new Error('JSON has no such value');
    const { buffer, byteOffset, length } = take(2 ** (info - 24));
    const view = new DataView(buffer, byteOffset, length);
    const number = length === 2 ? view.getFloat16(0) : length === 4 ? view.getFloat32(0) : view.getFloat64(0);
    if (!Number.isFinite(number)) throw new Error('JSON has no such number');
    return number;
  }

  function item(bytesAs: 'utf8' | 'base64' = 'utf8'): Json {
    const first = take(1)[0]!;
    const [major, info] = [first >> 5, first & 31];
    if (major === Major.simple) return simpleOf(info);
    const argument = argumentOf(info);
    if (major === Major.tag) return item(argument === BASE64_TAG ? 'base64' : bytesAs);
    if (major === Major.unsigned || major === Major.negative) {
      const integer = major === Major.unsigned ? argument : -1n - argument;
      return Number.isSafeInteger(Number(integer)) ? Number(integer) : integer;
    }
    const count = Number(argument);
    if (major === Major.bytes || major === Major.text)
      return take(count).toString(major === Major.bytes ? bytesAs : 'utf8');
    const items: Json[] = [];
    while (items.length < count) items.push(major === Major.array ? item() : [item(), item()]);
    return major === Major.array ? items : (Object.fromEntries(items as [string, Json][]) as JsonObject);
  }

  const decoded = item();
  if (position < bytes.length) throw new Error('it has bytes after its end');
  return decoded;
}
