import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The root of the checkout, whether this file runs from the sources or from `dist`. */
export const checkout = fileURLToPath(new URL('../..', import.meta.url)).replace(/(\/dist)?\/$/, '');

/** The seed of all random choices in tests. `SEED=7` sets another. */
export const seed = Number(process.env['SEED'] ?? 1);

/** Whether expensive tests run in full, as in the campaign `kills`. The gate runs a part of each. */
export const runsAllCases = Boolean(process.env['ALL_CASES']);

/** The cases of an expensive table that the seed selects: one of each `every`. With ALL_CASES, all of them. */
export function seededPart<Case>(cases: readonly Case[], every: number): readonly Case[] {
  return runsAllCases ? cases : cases.filter((_, at) => at % every === seed % every);
}

/**
 * The whole environment of a process that a test starts. Of the user's variables, only PATH is kept. `doctor` measures
 * only if a test gives it a window, because the speed of a busy machine is not a result.
 */
export function cleanEnvironment(home: string): NodeJS.ProcessEnv {
  const guard = join(checkout, 'test/harness/own-servers-only.cjs');
  return {
    PATH: process.env['PATH'],
    HOME: home,
    RAFTCTL_WINDOW: '0',
    // On a control-plane host, a command without endpoints would find the real etcd.
    RAFTCTL_HOST_ROOT: home,
    NODE_OPTIONS: `--require=${JSON.stringify(guard)}`,
  };
}

/** Whether tests that need these programs run. With REQUIRE_PROGRAMS they always do, and fail if one is missing. */
export function hasPrograms(...programs: readonly string[]): boolean {
  if (process.env['REQUIRE_PROGRAMS']) return true;
  return programs.every((program) => spawnSync('sh', ['-c', 'command -v "$0"', program]).status === 0);
}
