import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { MessageReader, messagePrefixBytes, writeMessagePrefix } from '../../src/wire/index.js';

/** A message as gRPC sends it. */
function prefixed(content: Uint8Array): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(messagePrefixBytes), content]);
  writeMessagePrefix(bytes);
  return bytes;
}

test('messages are reassembled from chunks of any size', async () => {
  const contents = fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 8 });
  await fc.assert(
    fc.property(contents, fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 1 }), (sent, cuts) => {
      const stream = Buffer.concat(sent.map(prefixed));
      const reader = new MessageReader(() => {});
      const came: Buffer[] = [];
      for (let at = 0, cut = 0; at < stream.length; cut++) {
        const end = at + (cuts[cut % cuts.length] ?? 1);
        reader.push(stream.subarray(at, end));
        at = end;
        for (let next = reader.next(); next !== undefined; next = reader.next()) came.push(next);
      }
      expect(came).toEqual(sent.map((content) => Buffer.from(content)));
    }),
  );
});

test('the prefix is reported once, before the body arrives, and can be refused', () => {
  const told: [number, boolean][] = [];
  const reader = new MessageReader((length, isCompressed) => {
    told.push([length, isCompressed]);
    if (length > 40) throw new Error('too long');
  });
  const short = prefixed(new Uint8Array(4));
  short[0] = 1;
  for (const byte of short) {
    reader.push(Buffer.of(byte));
    reader.next();
  }
  expect(told).toEqual([[4, true]]);
  reader.push(prefixed(new Uint8Array(41)).subarray(0, messagePrefixBytes));
  expect(() => reader.next()).toThrow('too long');
});
