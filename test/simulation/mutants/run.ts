import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { oneOf, readOptions, runCommand, text, wholeNumber } from '../../command-line/options.js';
import { MUTANTS, type Mutant } from '../cluster/mutants.js';

const USAGE = `npm run sim:mutants -- [--only X1,X2] [--seed S] [--seeds N] [--seconds T]

Plants each known bug in turn, and simulates until an invariant is broken.
The command fails if a bug is not found within N seeds.
`;

/** A mutant that runs longer counts as hung. A thousand seeds take less. */
const TIMEOUT_MS = 20 * 60_000;

/** The result for one mutant. */
interface Verdict {
  readonly name: string;
  readonly what: string;
  /** Seeds run, including the one that killed the mutant. */
  readonly seeds: number;
  /** The broken rule, or undefined if the mutant survived. */
  readonly killedBy: string | undefined;
}

await runCommand(main);

async function main(): Promise<void> {
  const values = readOptions(USAGE, { only: text, seed: text, seeds: text, seconds: text });
  const seed = wholeNumber('seed', values.seed ?? '1');
  const seeds = wholeNumber('seeds', values.seeds ?? '500', 1);
  const seconds = wholeNumber('seconds', values.seconds ?? '15', 1);
  const names = MUTANTS.map(({ name }) => name);
  const only = values.only?.split(',').map((name) => oneOf('only', name, names));
  const verdicts: Verdict[] = [];
  for (const mutant of MUTANTS.filter(({ name }) => only === undefined || only.includes(name))) {
    const verdict = await play(mutant, ['--seed', `${seed}`, '--seeds', `${seeds}`, '--seconds', `${seconds}`]);
    verdicts.push(verdict);
    const { name, what, killedBy } = verdict;
    const end = killedBy === undefined ? 'LIVES' : `killed by ${killedBy}`;
    process.stdout.write(`${name.padEnd(10)} ${String(verdict.seeds).padStart(4)} seeds  ${end}  (${what})\n`);
  }
  const { mutants, killed, bugs, bugsKilled, medianSeeds, worstSeeds } = summaryOf(verdicts);
  process.stdout.write(
    `${killed} of ${mutants} mutants killed, ${bugsKilled} of ${bugs} bugs; median ${medianSeeds} seeds, worst ${worstSeeds}\n`,
  );
  if (killed < mutants) process.exitCode = 1;
}

function play({ name, what, profile = 'mix' }: Mutant, seeds: readonly string[]): Promise<Verdict> {
  const run = fileURLToPath(new URL('../cluster/run.js', import.meta.url));
  const args = ['--mutant', name, '--profile', profile, ...seeds];
  const child = spawn(process.execPath, [run, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  // Some bugs cause an endless loop.
  const timer = setTimeout(() => child.kill('SIGKILL'), TIMEOUT_MS);
  const output: Buffer[] = [];
  child.stdout.on('data', (bytes: Buffer) => output.push(bytes));
  child.stderr.on('data', (bytes: Buffer) => output.push(bytes));
  return new Promise((resolve, reject) => {
    child.on('close', (code, signal) => {
      clearTimeout(timer);
      const told = Buffer.concat(output).toString();
      const rule = /^failed: ([^:\n]*)/m.exec(told)?.[1];
      // A mutant that fails to load was not killed: its patch no longer matches the code.
      if (code !== 0 && rule === undefined && signal === null) reject(new Error(`${name} does not run: ${told}`));
      const killedBy = code === 0 ? undefined : (rule ?? 'no end of a run');
      const played = Number(/^(\d+) runs from seed/m.exec(told)?.[1] ?? 0);
      resolve({ name, what, seeds: played, killedBy });
    });
  });
}

/** Sums up the results. A bug is killed if all its mutants are. */
function summaryOf(verdicts: readonly Verdict[]) {
  const killed = verdicts.filter(({ killedBy }) => killedBy !== undefined);
  const counts = killed.map(({ seeds }) => seeds).sort((a, b) => a - b);
  const bugOf = ({ name }: Verdict) => name.split('-')[0];
  const bugs = new Set(verdicts.map(bugOf));
  const living = new Set(verdicts.filter(({ killedBy }) => killedBy === undefined).map(bugOf));
  return {
    mutants: verdicts.length,
    killed: killed.length,
    bugs: bugs.size,
    bugsKilled: bugs.size - living.size,
    medianSeeds: counts[Math.floor(counts.length / 2)] ?? 0,
    worstSeeds: counts.at(-1) ?? 0,
  };
}
