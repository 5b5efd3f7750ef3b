import { oneOf, positiveNumber, readOptions, text, wholeNumber } from '../command-line/options.js';
import { Budget, FuzzFailure, type Target, type TargetReport } from './fuzzing.js';
import { targets } from './targets.js';

const USAGE = `npm run fuzz -- [options]: sends random and hostile input to every interface of the program.

  --target T    one of ${Object.keys(targets).join(', ')} (default: all)
  --seed S      seed of the first input; later inputs count up from it (default: from the clock)
  --minutes M   for all targets together (default: 1)
  --inputs N    maximum number of inputs per target
`;

/** Parses the command line and runs the targets. */
export async function main(args: readonly string[]): Promise<void> {
  const values = readOptions(USAGE, { target: text, seed: text, minutes: text, inputs: text }, args);
  const only = values.target === undefined ? undefined : oneOf('target', values.target, Object.keys(targets));
  const wanted = Object.entries(targets).filter(([name]) => only === undefined || name === only);
  const seed = wholeNumber('seed', values.seed ?? String(Date.now() % 1_000_000));
  const inputs = values.inputs === undefined ? Number.POSITIVE_INFINITY : wholeNumber('inputs', values.inputs, 1);
  const minutes = positiveNumber('minutes', values.minutes ?? '1');
  for (const [name, target] of wanted) {
    const seconds = (minutes * 60) / wanted.length;
    if (!(await play(name, target, seed, new Budget(seconds, inputs)))) process.exitCode = 1;
  }
}

async function play(name: string, target: Target, seed: number, budget: Budget): Promise<boolean> {
  const startedMs = performance.now();
  try {
    const report = await target(seed, budget);
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
    process.stdout.write(`${name}: ${report.inputs} inputs from seed ${seed} in ${seconds} s: ${outcomesOf(report)}\n`);
    return true;
  } catch (thrown) {
    if (!(thrown instanceof FuzzFailure)) throw thrown;
    process.stdout.write(`${name}: ${thrown.message}\nagain: ${replayOf(name, thrown)}\n`);
    return false;
  }
}

/** Returns the command that replays a failure. */
export function replayOf(target: string, { seed, inputs }: FuzzFailure): string {
  return `npm run fuzz -- --target ${target} --seed ${seed} --inputs ${inputs}`;
}

function outcomesOf({ outcomes }: TargetReport): string {
  const sorted = [...outcomes].sort(([, left], [, right]) => right - left);
  return sorted.map(([outcome, times]) => `${times} ${outcome}`).join(', ');
}
