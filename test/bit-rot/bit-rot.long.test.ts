import { join } from 'node:path';
import { expect, test } from 'vitest';
import { seed } from '../harness/environment.js';
import { transpiledSources } from '../storage/child-process.js';
import { examineBitRot, isBad } from './bit-rot.js';

test('a node with damaged files never returns a wrong value', async () => {
  const examiner = join(transpiledSources(), 'test', 'bit-rot', 'examiner.js');
  const examined = await examineBitRot({ seed, damages: 60, examiner });
  expect(examined.filter(isBad), `again: npm run bitrot -- --seed ${seed} --damages 60`).toEqual([]);
  // If the node refuses to start or to read, fsck must report the damage too.
  const isMissed = examined.filter(({ result, isChecked }) => result.startsWith('refused') && !isChecked);
  expect(isMissed, `seed ${seed}`).toEqual([]);
  const noticed = examined.filter(({ result }) => result !== 'unnoticed');
  expect(noticed.length).toBeGreaterThan(10);
});
