import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { inflict } from './damage.js';
import { askEverything, countsOf, makeDirectory, openExaminedStore } from './examined-store.js';

/** The offsets of the last three digits in the keys of all branch pages, whose flags are 1. */
function separatorDigits(file: Buffer): number[] {
  const offsets = [...file.toString('latin1').matchAll(/key 0\d\d\d/g)].flatMap(({ index }) =>
    [5, 6, 7].map((at) => index + at),
  );
  return offsets.filter((at) => file.readUInt16LE(at - (at % 4096) + 18) === 1);
}

test('a damaged key in a branch page of a running node hides no record', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'raftctl-bit-rot-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const truth = await makeDirectory(dataDir);
  const store = await openExaminedStore(dataDir);
  const counts = countsOf(store);
  let refusals = 0;
  try {
    const digits = separatorDigits(readFileSync(join(dataDir, 'data.mdb')));
    for (const { at, bit } of digits.flatMap((at) => Array.from({ length: 8 }, (_, bit) => ({ at, bit })))) {
      const flip = () => inflict(dataDir, { file: 'data.mdb', kind: 'flipped bit', at, bit, isRunning: true });
      flip();
      const wrongCounts = countsOf(store).filter((count, from) => count !== undefined && count !== counts[from]);
      const { answers, refused } = await askEverything(store).finally(flip);
      expect(truth, `bit ${bit} of the byte at ${at}`).toMatchObject(answers);
      expect(wrongCounts, `bit ${bit} of the byte at ${at}`).toEqual([]);
      refusals += refused.length;
    }
  } finally {
    await store.close();
  }
  expect(refusals).toBeGreaterThan(0);
});
