import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, test } from 'vitest';
import { temporaryFolder } from '../harness/binary.js';
import { seed } from '../harness/environment.js';
import { mutate } from '../simulation/cluster/mutants.js';
import { faultKinds } from './nemesis.js';
import { plantedBugs, setupWithBug } from './planted-bugs.js';
import { machineOf, playRound, type RoundOptions, type RoundResult } from './round.js';

const folder = temporaryFolder();
afterEach(folder.remove);

/** A short round of three nodes. */
function play(options: Pick<RoundOptions, 'seed' | 'seconds' | 'faults' | 'setup'>): Promise<RoundResult> {
  const { seed } = options;
  const path = join(folder.path, `seed-${seed}`);
  return playRound({
    ...{ nodes: 3, machine: machineOf(seed), folder: path, keyPrefix: '', processesBefore: 0 },
    ...options,
  });
}

const minutes = 60_000;

test('three real nodes under all faults lose no acknowledged write, and end in the same state', {
  timeout: 4 * minutes,
}, async () => {
  const seconds = 8;
  const { failure, acknowledged, compared, injected, leaders } = await play({ seed, seconds, faults: faultKinds });
  const again = `again: npm run torture -- --minutes 0 --seed ${seed} --round-seconds ${seconds}`;
  expect(failure, again).toBeUndefined();
  // An empty run would prove nothing.
  expect(acknowledged, again).toBeGreaterThan(0);
  expect([...injected.faults.keys()]).not.toEqual([]);
  expect(leaders).toBeGreaterThan(0);
  expect(compared).toBe(3);
});

describe('planted bugs', () => {
  test.each([
    { bug: 'late-reads', faults: ['partition', 'one-way', 'pause'] },
    { bug: 'unconfirmed-reads', faults: ['stale-leader'] },
  ] as const)('the torture test finds the stale reads of $bug', { timeout: 8 * minutes }, async ({ bug, faults }) => {
    const setup = setupWithBug(bug);
    const found: string[] = [];
    for (let seed = 1; found.length === 0 && seed <= 8; seed++) {
      const { failure } = await play({ seed, seconds: 6, faults, setup });
      if (failure !== undefined) found.push(failure);
    }
    expect(found).toEqual([expect.stringMatching(/^key .*(a read was answered from index|is not linearizable)/)]);
  });

  test.each(plantedBugs)('the bug still matches the code: $what', ({ changes }) => {
    for (const change of changes) {
      const path = fileURLToPath(new URL(`../../dist/src/${change.file}.js`, import.meta.url));
      expect(mutate(readFileSync(path, 'utf8'), [change])).toContain(change.to);
    }
  });
});
