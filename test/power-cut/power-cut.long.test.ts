import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { seed } from '../harness/environment.js';
import { transpiledSources } from '../storage/child-process.js';
import { missingForPowerCuts, playPowerCuts } from './power-cut.js';

const missing = process.env['REQUIRE_PROGRAMS'] ? undefined : missingForPowerCuts();
const [cycles, operationsMax] = [20, 200];
const play = (seed: number, isLying = false) => {
  const writer = join(transpiledSources(), 'test', 'power-cut', 'turn-writer.js');
  return playPowerCuts({ seed, cycles, operationsMax, writer, lyingDisk: isLying });
};

const again = (seed: number) =>
  `again: npm run powercut -- --seed ${seed} --cycles ${cycles} --operations ${operationsMax}`;

// A skipped test has the reason in its name.
describe.skipIf(missing !== undefined)(
  `a power cut under the store${missing === undefined ? '' : ` (skipped: ${missing})`}`,
  () => {
    test('loses no acknowledged write, and leaves no partial one', async () => {
      const { failure, acknowledged, sectors } = await play(seed);
      expect(failure, again(seed)).toBeUndefined();
      expect([acknowledged > 0, sectors > 0]).toEqual([true, true]);
    });

    test('is detected if the disk lies about flushes, so this test can fail', async () => {
      expect((await play(1, true)).failure).toMatch(/lacks what was acknowledged|damaged|is not there/);
    });
  },
);
