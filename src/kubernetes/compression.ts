/**
 * The frame of a compressed value, since Kubernetes 1.38 (KEP-6264). It has `\0k8s`, one byte for the algorithm, the
 * CRC-32C of all other bytes, and the body. A value is compressed before it is encrypted.
 */
import { inflateRawSync } from 'node:zlib';
import { BinaryReader } from '@bufbuild/protobuf/wire';

const at = { algorithm: 4, sum: 5, body: 9 };
const Algorithm = { stored: 0, deflate: 1 };
/** The API server inflates no larger value. */
const PLAIN_BYTES_MAX = 1472 * 1024;

/** The value in a frame. Undefined if the algorithm is not known. @throws Error if the frame is damaged */
export function unframed(value: Uint8Array): Uint8Array | undefined {
  const frame = Buffer.from(value.buffer, value.byteOffset, value.length);
  const body = frame.subarray(at.body);
  if (frame.readUInt32LE(at.sum) !== crc32c(frame.subarray(0, at.sum), body)) throw new Error('wrong checksum');
  if (frame[at.algorithm] === Algorithm.stored) return body;
  if (frame[at.algorithm] !== Algorithm.deflate) return undefined;
  const reader = new BinaryReader(body);
  const plainBytes = reader.uint32();
  const plain = inflateRawSync(body.subarray(reader.pos), { maxOutputLength: PLAIN_BYTES_MAX });
  if (plain.length !== plainBytes) throw new Error('wrong length');
  return plain;
}

const crcTable = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  return crc;
});

/** Node has only the CRC-32 of zlib, whose polynomial is another. */
function crc32c(...parts: readonly Uint8Array[]): number {
  let crc = ~0;
  for (const part of parts) for (const byte of part) crc = (crc >>> 8) ^ crcTable[(crc ^ byte) & 0xff]!;
  return ~crc >>> 0;
}
