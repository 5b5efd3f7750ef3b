import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Entry, Message, MessageType } from '../../src/gen/raft/v1/raft.js';
import { PeerBatch } from '../../src/gen/raftctl/v1/transport.js';
import { newMessage } from '../../src/raft/messages.js';
import { buffersOf, decodeBatch, encodeBatch, entryBytes, joined } from '../../src/wire/index.js';
import { SHARED_BYTES_MIN } from '../../src/wire/pieces.js';

const count = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER });
const bytes = fc.uint8Array({ maxLength: 300 });
const largeBytes = fc
  .tuple(fc.integer({ min: -100, max: 100 }), fc.nat(255))
  .map(([extra, byte]) => Buffer.alloc(SHARED_BYTES_MIN + extra, byte));
const entry: fc.Arbitrary<Entry> = fc.record({
  entryType: fc.integer({ min: 0, max: 2 }),
  term: count,
  index: count,
  data: fc.oneof(bytes, largeBytes),
  context: bytes,
});
const message: fc.Arbitrary<Message> = fc
  .record({ to: count, from: count, term: count, index: count, commit: count, context: bytes, reject: fc.boolean() })
  .chain((fields) =>
    fc.array(entry, { maxLength: 5 }).map((entries) => ({ ...newMessage(MessageType.APPEND, 0), ...fields, entries })),
  );

const inOneBuffer = (messages: readonly Message[]) => joined(encodeBatch(messages));
const plain = (messages: readonly Message[]) =>
  messages.map((each) => Buffer.from(Message.encode(each).finish()).toString('hex'));

test('encoding and decoding agree with the generated code', async () => {
  await fc.assert(
    fc.property(fc.array(message, { maxLength: 4 }), (messages) => {
      expect(plain(PeerBatch.decode(inOneBuffer(messages)).messages)).toEqual(plain(messages));
      expect(plain(decodeBatch(PeerBatch.encode({ messages }).finish()))).toEqual(plain(messages));
      expect(plain(decodeBatch(inOneBuffer(messages)))).toEqual(plain(messages));
    }),
  );
});

test('an entry keeps the bytes that it was decoded from', () => {
  const sent = {
    ...newMessage(MessageType.APPEND, 2),
    entries: [{ ...Entry.create(), index: 7, data: Buffer.alloc(900, 'x') }],
  };
  const frame = inOneBuffer([sent]);
  const [received] = decodeBatch(frame);
  const [first] = received?.entries ?? [];
  if (first === undefined) throw new Error('the entry has arrived');
  expect(joined(entryBytes(first)).buffer).toBe(frame.buffer);
  expect(Buffer.from(joined(entryBytes(first)))).toEqual(Buffer.from(Entry.encode(first).finish()));
});

test('a batch shares the data of a large entry, also if a new leader passes on what it has received', () => {
  const data = Buffer.alloc(SHARED_BYTES_MIN, 'x');
  const sent = [{ ...newMessage(MessageType.APPEND, 2), entries: [{ ...Entry.create(), data }] }];
  expect(buffersOf(encodeBatch(sent))).toContain(data);

  const frame = inOneBuffer(sent);
  const passedOn = encodeBatch(decodeBatch(frame));
  expect(buffersOf(passedOn).map(({ buffer }) => buffer)).toContain(frame.buffer);
  expect(Buffer.compare(joined(passedOn), frame)).toBe(0);
});

test('a truncated or damaged batch is rejected', () => {
  const whole = inOneBuffer([
    { ...newMessage(MessageType.APPEND, 2), entries: [{ ...Entry.create(), data: Buffer.alloc(50, 'x') }] },
  ]);
  for (let length = 1; length < whole.length; length++) expect(() => decodeBatch(whole.subarray(0, length))).toThrow();
});

test('a field that extends into the next message is rejected', () => {
  const message = { ...newMessage(MessageType.HEARTBEAT, 2), context: Buffer.from('read') };
  const batch = inOneBuffer([message, message]);
  const lengthAt = 1;
  batch[lengthAt] = (batch[lengthAt] ?? 0) - 1;
  expect(() => decodeBatch(batch)).toThrow('does not end where it says');
});
