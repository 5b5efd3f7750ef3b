import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { inflict } from './damage.js';
import { askEverything, makeDirectory, openExaminedStore } from './examined-store.js';

/** The offsets of the hundreds digit in the keys 100 to 199 of all branch pages, whose flags are 1. */
function separatorDigits(file: Buffer): number[] {
  const offsets = [...file.toString('latin1').matchAll(/key 01\d\d/g)].map(({ index }) => index + 'key 0'.length);
  return offsets.filter((at) => file.readUInt16LE(at - (at % 4096) + 18) === 1);
}

test('a damaged key in a branch page of a running node hides no record', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'raftctl-bit-rot-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const truth = await makeDirectory(dataDir);
  const store = await openExaminedStore(dataDir);
  let refusals = 0;
  try {
    for (const at of separatorDigits(readFileSync(join(dataDir, 'data.mdb')))) {
      const flip = () => inflict(dataDir, { file: 'data.mdb', kind: 'flipped bit', at, bit: 0, isRunning: true });
      flip();
      const { answers, refused } = await askEverything(store).finally(flip);
      expect(truth, `the byte at ${at}`).toMatchObject(answers);
      refusals += refused.length;
    }
  } finally {
    await store.close();
  }
  expect(refusals).toBeGreaterThan(0);
});
