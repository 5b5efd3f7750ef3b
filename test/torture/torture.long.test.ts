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

test('three real nodes under all faults lose no acknowledged write, and end in the same state', {
  timeout: 240_000,
}, async () => {
  const seconds = 8;
  const { failure, acknowledged, compared, injected, leaders } = await playRound({
    ...{ seed, seconds, faults: faultKinds, nodes: 3, machine: machineOf(seed) },
    ...{ folder: folder.path, keyPrefix: '', processesBefore: 0 },
  });
  const again = `again: npm run torture -- --minutes 0 --seed ${seed} --round-seconds ${seconds}`;
  expect(failure, again).toBeUndefined();
  // An empty run would prove nothing.
  expect(acknowledged, again).toBeGreaterThan(0);
  expect([...injected.faults.keys()]).not.toEqual([]);
  expect(leaders).toBeGreaterThan(0);
  expect(compared).toBe(3);
});

test.each(plantedBugs)('the planted bug still matches the code: $what', ({ changes }) => {
  for (const change of changes) {
    const path = fileURLToPath(new URL(`../../dist/src/${change.file}.js`, import.meta.url));
    expect(mutate(readFileSync(path, 'utf8'), [change])).toContain(change.to);
  }
});
