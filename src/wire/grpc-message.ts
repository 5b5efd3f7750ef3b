/** The framing of gRPC messages on an HTTP/2 stream (PROTOCOL-HTTP2.md in the gRPC repository). */

/** Each message starts with a compression flag and a 32-bit length. */
export const messagePrefixBytes = 5;

/** Writes the prefix at the start of `bytes`. Pass `length` if the buffer holds only part of the message. */
export function writeMessagePrefix(bytes: Buffer, length = bytes.length - messagePrefixBytes): void {
  bytes[0] = 0;
  bytes.writeUInt32BE(length, 1);
}

/** An encoded message with its prefix. */
export function withMessagePrefix(encoded: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(messagePrefixBytes + encoded.length);
  writeMessagePrefix(bytes);
  bytes.set(encoded, messagePrefixBytes);
  return bytes;
}

/** Splits a byte stream into gRPC messages. */
export class MessageReader {
  private chunks: Buffer[] = [];
  private bytes = 0;
  /** The number of buffered bytes that `next` needs to make progress. */
  private neededBytes = messagePrefixBytes;

  /** @param onPrefix called once per message, before its body is buffered; throws to refuse the stream */
  constructor(private readonly onPrefix: (length: number, isCompressed: boolean) => void) {}

  push(chunk: Buffer): void {
    this.chunks.push(chunk);
    this.bytes += chunk.length;
  }

  /** The next message, or undefined if it is incomplete. */
  next(): Buffer | undefined {
    if (this.bytes < this.neededBytes) return undefined;
    const [first] = this.chunks;
    const bytes = first !== undefined && this.chunks.length === 1 ? first : Buffer.concat(this.chunks, this.bytes);
    const length = bytes.readUInt32BE(1);
    if (this.neededBytes === messagePrefixBytes) this.onPrefix(length, bytes[0] !== 0);
    const endsAt = messagePrefixBytes + length;
    if (this.bytes < endsAt) {
      this.chunks = [bytes];
      this.neededBytes = endsAt;
      return undefined;
    }
    this.bytes -= endsAt;
    this.chunks = this.bytes === 0 ? [] : [bytes.subarray(endsAt)];
    this.neededBytes = messagePrefixBytes;
    return bytes.subarray(messagePrefixBytes, endsAt);
  }
}
