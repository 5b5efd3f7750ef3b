import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, test } from 'vitest';
import { temporaryFolder } from '../harness/binary.js';
import { seed } from '../harness/environment.js';
import { mutate } from '../simulation/cluster/mutants.js';
import { faultKinds } from './nemesis.js';
import { plantedBugs } from './planted-bugs.js';
import { machineOf, playRound } from './round.js';

const folder = temporaryFolder();
afterEach(folder.remove);

test('three real nodes lose no acknowledged write under each kind of fault, and end in the same state', {
  timeout: 300_000,
}, async ({ skip }) => {
  const { failure, acknowledged, compared, injected, leaders, missing } = await playRound({
    ...{ seed, seconds: 180, faults: faultKinds, isEachOnce: true, nodes: 3, machine: machineOf(seed) },
    ...{ folder: folder.path, keyPrefix: '', processesBefore: 0 },
  });
  expect(failure).toBeUndefined();
  // An empty run would prove nothing.
  expect(acknowledged).toBeGreaterThan(0);
  expect(leaders).toBeGreaterThan(0);
  expect(compared).toBe(3);
  skip(missing.length > 0, `the other faults passed, but this machine has ${missing.join('; ')}`);
  expect([...injected.faults.keys()]).toEqual(faultKinds);
});

test.each(plantedBugs)('the planted bug still matches the code: $what', ({ changes }) => {
  for (const change of changes) {
    const path = fileURLToPath(new URL(`../../dist/src/${change.file}.js`, import.meta.url));
    expect(mutate(readFileSync(path, 'utf8'), [change])).toContain(change.to);
  }
});
