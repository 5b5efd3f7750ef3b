import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { temporaryFolder } from '../harness/binary.js';
import { setupWithBug } from './planted-bugs.js';
import { machineOf, playRound } from './round.js';

const folder = temporaryFolder();
afterEach(folder.remove);

test.each([
  { bug: 'late-reads', faults: ['partition', 'one-way', 'pause'] },
  { bug: 'unconfirmed-reads', faults: ['stale-leader'] },
] as const)('the torture test finds the stale reads of $bug', { timeout: 480_000 }, async ({ bug, faults }) => {
  const setup = setupWithBug(bug);
  const found: string[] = [];
  for (let seed = 1; found.length === 0 && seed <= 8; seed++) {
    const { failure } = await playRound({
      ...{ seed, seconds: 6, faults, setup, nodes: 3, machine: machineOf(seed) },
      ...{ folder: join(folder.path, `seed-${seed}`), keyPrefix: '', processesBefore: 0 },
    });
    if (failure !== undefined) found.push(failure);
  }
  expect(found).toEqual([expect.stringMatching(/^key .*(a read was answered from index|is not linearizable)/)]);
});
