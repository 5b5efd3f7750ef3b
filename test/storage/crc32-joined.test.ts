import { crc32 } from 'node:zlib';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { crc32Joined } from '../../src/storage/snapshots/frames.js';

test('the checksum of two runs of bytes follows from those of each, whatever they are', () => {
  const run = fc.uint8Array({ maxLength: 2000 });
  fc.assert(
    fc.property(run, run, (first, second) => {
      const joined = crc32Joined(crc32(first), crc32(second), second.length);
      expect(joined).toBe(crc32(Buffer.concat([first, second])));
    }),
  );
  const long = Buffer.alloc(3_000_001, 7);
  expect(crc32Joined(crc32('a'), crc32(long), long.length)).toBe(crc32(long, crc32('a')));
});
