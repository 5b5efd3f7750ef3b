/** An ASN.1 DER encoder (X.690) for the types that certificates need. OpenSSL validates all input. */

/** Length octets (X.690 §8.1.3). */
function lengthOf(bytes: number): Buffer {
  if (bytes < 0x80) return Buffer.of(bytes);
  const hex = bytes.toString(16);
  const digits = Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
  return Buffer.concat([Buffer.of(0x80 | digits.length), digits]);
}

/** Encodes tag, length and content. */
function encode(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(tag), lengthOf(content.length), content]);
}

export const sequence = (...parts: readonly Uint8Array[]) => encode(0x30, ...parts);
export const set = (...parts: readonly Uint8Array[]) => encode(0x31, ...parts);
export const boolean = (value: boolean) => encode(0x01, Buffer.of(value ? 0xff : 0));
/** A non-negative integer from its big-endian bytes. */
export const integer = (bytes: Uint8Array) => encode(0x02, (bytes[0] ?? 0) >= 0x80 ? Buffer.of(0) : Buffer.of(), bytes);
/** @param unusedBits of the last byte */
export const bitString = (bytes: Uint8Array, unusedBits = 0) => encode(0x03, Buffer.of(unusedBits), bytes);
export const octetString = (bytes: Uint8Array) => encode(0x04, bytes);
export const utf8String = (text: string) => encode(0x0c, Buffer.from(text));
/** A context-specific tag around other values. */
export const tagged = (number: number, ...parts: readonly Uint8Array[]) => encode(0xa0 | number, ...parts);
/** A context-specific tag around plain bytes. */
export const taggedBytes = (number: number, bytes: Uint8Array) => encode(0x80 | number, bytes);

/** An object identifier, such as `2.5.29.17`. */
export function objectId(text: string): Buffer {
  const [first = 0, second = 0, ...rest] = text.split('.').map(Number);
  return encode(0x06, Buffer.from([first * 40 + second, ...rest].flatMap(base128)));
}

function base128(value: number): number[] {
  const digits = [value & 0x7f];
  for (let left = value >> 7; left > 0; left >>= 7) digits.unshift(0x80 | (left & 0x7f));
  return digits;
}

/** UTCTime until 2049, GeneralizedTime from 2050 (RFC 5280 §4.1.2.5). */
export function time(date: Date): Buffer {
  const digits = date.toISOString().replace(/[-:T]|\.\d+/g, '');
  return date.getUTCFullYear() < 2050 ? encode(0x17, Buffer.from(digits.slice(2))) : encode(0x18, Buffer.from(digits));
}

/** The encoded values in a sequence that OpenSSL has parsed and encoded, such as `X509Certificate.raw`. */
export function partsOf(encoded: Buffer): Buffer[] {
  const parts: Buffer[] = [];
  let rest = contentOf(encoded);
  while (rest.length > 0) {
    const { head, content } = sizesOf(rest);
    parts.push(rest.subarray(0, head + content));
    rest = rest.subarray(head + content);
  }
  return parts;
}

/** One encoded value without its tag and length. */
export const contentOf = (encoded: Buffer) => encoded.subarray(sizesOf(encoded).head);

/** The bytes of the tag and length, and of the content, of the first value. */
function sizesOf(encoded: Buffer): { head: number; content: number } {
  const first = encoded.readUInt8(1);
  return first < 0x80
    ? { head: 2, content: first }
    : { head: 2 + first - 0x80, content: encoded.readUIntBE(2, first - 0x80) };
}
