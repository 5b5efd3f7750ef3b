import { expect, test } from 'vitest';
import { SnapshotFileChunk } from '../../src/gen/raftctl/v1/storage.js';
import { encodeFrame } from '../../src/storage/snapshots/frames.js';
import { ChunkFrame } from '../../src/storage/snapshots/snapshot-file.js';

test('a chunk of a snapshot has the bytes that its generated codec gives it, however long its records are', () => {
  const frame = new ChunkFrame();
  for (const length of [0, 1, 100, 127, 128, 16_383, 16_384, 300_000]) {
    const records = [
      { key: Buffer.from('a'), value: Buffer.alloc(length, 7), checksum: 0 },
      { key: Buffer.alloc(200, 1), value: Buffer.from('short'), checksum: 0xfffffffe },
      { key: Buffer.from('b'), value: new Uint8Array(), checksum: 1 },
    ];
    frame.clear();
    for (const record of records) frame.add(record);
    expect(frame.records).toBe(records.length);
    expect(Buffer.compare(frame.finish(), encodeFrame(SnapshotFileChunk.encode({ records }).finish()))).toBe(0);
  }
});
