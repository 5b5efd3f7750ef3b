import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { seededRandom } from '../../src/base/random.js';
import { examineDamages, isBad } from '../bit-rot/bit-rot.js';
import { type Budget, FuzzFailure, Outcomes, type TargetReport } from './fuzzing.js';

/** Path of the script that examines a damaged directory in a child process. Under vitest it is transpiled first. */
async function examinerOf(url: string): Promise<string> {
  if (url.endsWith('.js')) return fileURLToPath(new URL('../bit-rot/examiner.js', url));
  const { transpiledSources } = await import('../storage/child-process.js');
  return join(transpiledSources(), 'test', 'bit-rot', 'examiner.js');
}

/**
 * Flips bits, zeroes pages and truncates files in a data directory. The node must refuse to start, return the correct
 * data, or report the damage.
 */
export async function fuzzDirectory(seed: number, budget: Budget): Promise<TargetReport> {
  const outcomes = new Outcomes();
  const seeds: number[] = [];
  function* randoms() {
    for (const one of budget.seeds(seed)) {
      seeds.push(one);
      yield seededRandom(Math.imul(one, 0x9e3779b1));
    }
  }
  for await (const examined of examineDamages(await examinerOf(import.meta.url), randoms())) {
    const { damage, result, sentence } = examined;
    if (isBad(examined))
      throw new FuzzFailure(`${result}: ${JSON.stringify(damage)} ${sentence}`, seeds.at(-1) ?? seed);
    outcomes.add(result);
  }
  return outcomes;
}
