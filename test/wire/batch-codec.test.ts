import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Entry, Message, MessageType } from '../../src/gen/raft/v1/raft.js';
import { PeerBatch } from '../../src/gen/raftctl/v1/transport.js';
import { newMessage } from '../../src/raft/messages.js';
import { decodeBatch, encodeBatch, entryBytes } from '../../src/wire/index.js';

const count = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER });
const bytes = fc.uint8Array({ maxLength: 300 });
const entry: fc.Arbitrary<Entry> = fc.record({
  entryType: fc.integer({ min: 0, max: 2 }),
  term: count,
  index: count,
  data: bytes,
  context: bytes,
});
const message: fc.Arbitrary<Message> = fc
  .record({ to: count, from: count, term: count, index: count, commit: count, context: bytes, reject: fc.boolean() })
  .chain((fields) =>
    fc.array(entry, { maxLength: 5 }).map((entries) => ({ ...newMessage(MessageType.APPEND, 0), ...fields, entries })),
  );

const plain = (messages: readonly Message[]) => messages.map((each) => Buffer.from(Message.encode(each).finish()));

test('encoding and decoding agree with the generated code', () => {
  fc.assert(
    fc.property(fc.array(message, { maxLength: 4 }), (messages) => {
      expect(plain(PeerBatch.decode(encodeBatch(messages)).messages)).toEqual(plain(messages));
      expect(plain(decodeBatch(PeerBatch.encode({ messages }).finish()))).toEqual(plain(messages));
      expect(plain(decodeBatch(encodeBatch(messages)))).toEqual(plain(messages));
    }),
  );
});

test('an entry keeps the bytes that it was decoded from', () => {
  const sent = {
    ...newMessage(MessageType.APPEND, 2),
    entries: [{ ...Entry.create(), index: 7, data: Buffer.alloc(900, 'x') }],
  };
  const frame = encodeBatch([sent]);
  const [received] = decodeBatch(frame);
  const [first] = received?.entries ?? [];
  if (first === undefined) throw new Error('the entry has arrived');
  expect(entryBytes(first).buffer).toBe(frame.buffer);
  expect(Buffer.from(entryBytes(first))).toEqual(Buffer.from(Entry.encode(first).finish()));
});

test('a truncated or damaged batch is rejected', () => {
  const whole = encodeBatch([
    { ...newMessage(MessageType.APPEND, 2), entries: [{ ...Entry.create(), data: Buffer.alloc(50, 'x') }] },
  ]);
  for (let length = 1; length < whole.length; length++) expect(() => decodeBatch(whole.subarray(0, length))).toThrow();
});

test('a field that extends into the next message is rejected', () => {
  const message = { ...newMessage(MessageType.HEARTBEAT, 2), context: Buffer.from('read') };
  const batch = encodeBatch([message, message]);
  const lengthAt = 1;
  batch[lengthAt] = (batch[lengthAt] ?? 0) - 1;
  expect(() => decodeBatch(batch)).toThrow('does not end where it says');
});
