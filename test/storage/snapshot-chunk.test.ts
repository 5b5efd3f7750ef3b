import { expect, test } from 'vitest';
import { SnapshotFileChunk } from '../../src/gen/raftctl/v1/storage.js';
import { encodeChunkFrame, encodeFrame } from '../../src/storage/snapshots/frames.js';

test('a chunk of a snapshot has the bytes that its generated codec gives it, however long its records are', () => {
  const buffer = Buffer.alloc(20_000, 0xff);
  for (const length of [0, 1, 100, 127, 128, 16_383, 16_384, 300_000]) {
    const records = [
      { key: Buffer.from('a'), value: Buffer.alloc(length, 7), checksum: 0 },
      { key: Buffer.alloc(200, 1), value: Buffer.from('short'), checksum: 0xfffffffe },
      { key: Buffer.from('b'), value: new Uint8Array(), checksum: 1 },
    ];
    const generated = encodeFrame(SnapshotFileChunk.encode({ records }).finish());
    expect(Buffer.compare(encodeChunkFrame(records, buffer), generated)).toBe(0);
  }
});
