/**
 * Reads the numbers of protobuf, for the few decoders that are written by hand. The library's reader makes a `DataView`
 * for each message and a `BigInt` for each number, which takes several times as long.
 */
export class FieldReader {
  offset = 0;

  constructor(protected bytes: Uint8Array) {}

  /** Reads a varint. It is exact for a safe integer. Bytes past the end read as 0, and the offset moves past the end. */
  number(): number {
    let number = 0;
    for (let scale = 1; ; scale *= 0x80) {
      const byte = this.bytes[this.offset++] ?? 0;
      number += (byte & 0x7f) * scale;
      if (byte < 0x80) return number;
    }
  }

  /** The varint that was just read from `start`, as a signed 64-bit integer. */
  int64From(start: number): bigint {
    let bits = 0n;
    for (let at = this.offset - 1; at >= start; at--) bits = (bits << 7n) | BigInt((this.bytes[at] ?? 0) & 0x7f);
    return BigInt.asIntN(64, bits);
  }
}
