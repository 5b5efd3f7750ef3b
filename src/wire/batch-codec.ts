import { BinaryReader } from '@bufbuild/protobuf/wire';
import { Entry, Message } from '../gen/raft/v1/raft.js';
import { encode, fieldBytes, writeFieldHead } from './encode.js';
import { type Bytes, buffersOf, copyBytes, encodeSharing, Pieces, SHARED_BYTES_MIN } from './pieces.js';

/** The tags of `PeerBatch.messages` and `Message.entries`: field number and wire type. */
const MESSAGES_TAG = (1 << 3) | 2;
const ENTRIES_TAG = (7 << 3) | 2;

const isShared = ({ length }: Uint8Array) => length >= SHARED_BYTES_MIN;

/**
 * Encodes a PeerBatch. It shares the large buffers of the entries, and copies the small ones once.
 * @param envelopes the tags of the fields that enclose the batch, outermost first
 * @param prefixBytes space to leave free at the start of the first buffer
 */
export function encodeBatch(messages: readonly Message[], envelopes: readonly number[] = [], prefixBytes = 0): Bytes {
  const parts = messages.map(partsOf);
  let total = 0;
  for (const { bytes } of parts) total += fieldBytes(bytes);
  const lengths: number[] = [];
  for (; lengths.length < envelopes.length; total = fieldBytes(total)) lengths.push(total);
  for (const { sharedBytes } of parts) total -= sharedBytes;

  const finished: Uint8Array[] = [];
  let rest = Buffer.allocUnsafe(prefixBytes + total);
  let at = prefixBytes;
  const append = (buffer: Uint8Array) => {
    if (isShared(buffer)) {
      finished.push(rest.subarray(0, at), buffer);
      rest = rest.subarray(at);
      at = 0;
    } else {
      at = copyBytes(buffer, rest, at);
    }
  };
  for (const tag of envelopes) at = writeFieldHead(rest, at, tag, lengths.pop() ?? 0);
  for (const { head, entries, bytes } of parts) {
    at = copyBytes(head, rest, writeFieldHead(rest, at, MESSAGES_TAG, bytes));
    for (const entry of entries) {
      at = writeFieldHead(rest, at, ENTRIES_TAG, entry.length);
      buffersOf(entry).forEach(append);
    }
  }
  return finished.length === 0 ? rest : new Pieces([...finished, rest]);
}

/** The encoded entries of a message, its other fields (`head`), the total length, and how much of it is not copied. */
function partsOf(message: Message) {
  const head = encode(Message, message.entries.length === 0 ? message : { ...message, entries: [] });
  const entries = message.entries.map(entryBytes);
  let bytes = head.length;
  let sharedBytes = 0;
  for (const entry of entries) {
    bytes += fieldBytes(entry.length);
    for (const buffer of buffersOf(entry)) if (isShared(buffer)) sharedBytes += buffer.length;
  }
  return { head, entries, bytes, sharedBytes };
}

/** Decodes a PeerBatch. The entries are views of the input, not copies. @throws Error for malformed bytes */
export function decodeBatch(input: Uint8Array | BinaryReader): Message[] {
  const reader = input instanceof BinaryReader ? input : new BinaryReader(input);
  const messages: Message[] = [];
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag !== MESSAGES_TAG) {
      reader.skip(tag & 7, tag >>> 3);
      continue;
    }
    const length = reader.uint32();
    const end = reader.pos + length;
    messages.push(decodeMessage(reader, end));
    if (reader.pos !== end) throw new Error('a message does not end where it says');
  }
  return messages;
}

function decodeMessage(reader: BinaryReader, end: number): Message {
  const start = reader.pos;
  const headEnd = endOfHead(reader, end);
  reader.pos = start;
  const message = Message.decode(reader, headEnd - start);
  while (reader.pos < end) {
    // Other encoders may write fields after the entries. Use the generated decoder for those.
    if (reader.uint32() !== ENTRIES_TAG) {
      reader.pos = start;
      return Message.decode(reader, end - start);
    }
    message.entries.push(decodeEntry(reader.bytes()));
  }
  return message;
}

/** The offset of the first entry, or the end of the message. */
function endOfHead(reader: BinaryReader, end: number): number {
  while (reader.pos < end) {
    const start = reader.pos;
    const tag = reader.uint32();
    if (tag === ENTRIES_TAG) return start;
    reader.skip(tag & 7, tag >>> 3);
  }
  return end;
}

const encodings = new WeakMap<Entry, Bytes>();

/** The cached encoding of an entry. The entry must have its index and term, and must not change afterwards. */
export function entryBytes(entry: Entry): Bytes {
  const found = encodings.get(entry);
  if (found !== undefined) return found;
  const bytes = encodeSharing(Entry, entry, entry.data);
  encodings.set(entry, bytes);
  return bytes;
}

function decodeEntry(bytes: Uint8Array): Entry {
  const entry = Entry.decode(bytes);
  encodings.set(entry, bytes);
  return entry;
}
