import { expect, test } from 'vitest';
import { SnapshotFileChunk, type SnapshotRecord } from '../../src/gen/raftctl/v1/storage.js';
import { SNAPSHOT_CHUNK_BYTES } from '../../src/storage/limits.js';
import { located } from '../../src/storage/scan/located.js';
import { runsOf } from '../../src/storage/scan/runs.js';
import { chunkLayout, chunkRecords, decodeFrame, encodeFrame } from '../../src/storage/snapshots/frames.js';

const inHex = (records: readonly SnapshotRecord[]) =>
  records.map(({ key, value, checksum }) => [
    Buffer.from(key).toString('hex'),
    Buffer.from(value).toString('hex'),
    checksum,
  ]);

test('a chunk of a snapshot has the bytes that its generated codec gives it, however long its records are', () => {
  const buffer = Buffer.alloc(SNAPSHOT_CHUNK_BYTES, 0xff);
  for (const length of [0, 1, 100, 127, 128, 16_383, 16_384, 200_000]) {
    const records = [
      { key: Buffer.from('a'), value: Buffer.alloc(length, 7), checksum: 0 },
      { key: Buffer.alloc(200, 1), value: Buffer.from('short'), checksum: 0xfffffffe },
      { key: Buffer.from('b'), value: new Uint8Array(), checksum: 1 },
    ];
    const generated = encodeFrame(SnapshotFileChunk.encode({ records }).finish());
    expect(Buffer.compare(runsOf(records.map(located), chunkLayout, buffer).next().value.bytes, generated)).toBe(0);
    expect(inHex(decodeFrame(chunkRecords, generated))).toEqual(inHex(records));
  }
});

test('unknown fields of a chunk and of its records are skipped', () => {
  const records = decodeFrame(
    chunkRecords,
    encodeFrame(Buffer.from('1005' + '0a08' + '0a0161' + '2007' + '120162', 'hex')),
  );
  expect(inHex(records)).toEqual([['61', '62', 0]]);
});

test('a chunk with one changed byte is refused, or has the records that the generated codec finds', () => {
  const records = [1, 2, 3].map((n) => ({ key: Buffer.alloc(n, n), value: Buffer.alloc(3 * n, 9), checksum: n }));
  const payload = SnapshotFileChunk.encode({ records }).finish();
  let refused = 0;
  for (let at = 0; at < payload.length; at++) {
    for (let byte = 0; byte < 256; byte++) {
      const changed = payload.with(at, byte);
      const own = orUndefined(() => chunkRecords.decode(changed));
      const generated = orUndefined(() => SnapshotFileChunk.decode(changed));
      if (own === undefined) refused++;
      else expect(inHex(own), `byte ${at} is ${byte}`).toEqual(generated && inHex(generated.records));
    }
  }
  expect(refused).toBeGreaterThan(0);
});

function orUndefined<Result>(decode: () => Result): Result | undefined {
  try {
    return decode();
  } catch {
    return undefined;
  }
}
