import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cleanEnvironment } from './harness/environment.js';

/** The variables that control a run (see docs/internals/testing.md), those of vitest, and the caches of Go. */
const kept =
  /^(?:SEEDS?|ALL_CASES|RUNS?|REQUESTS|DRILLS|DRILL_MB|LOG_CUTS|LARGE_READS|REWRITE|REQUIRE_PROGRAMS|VITEST\w*|GO(?:CACHE|MODCACHE|PROXY))$/;

/**
 * Replaces the environment before the workers start, so that no test sees the user's variables, contexts or tokens.
 * The home folder and all temporary files go into one folder, which is removed if the run passes.
 */
export default function setUp(): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'raftctl-'));
  // Some tests run a node as another user.
  chmodSync(folder, 0o711);
  mkdirSync(join(folder, 'home'));
  const clean = { ...cleanEnvironment(join(folder, 'home')), TMPDIR: folder };
  for (const name of Object.keys(process.env)) if (!kept.test(name)) delete process.env[name];
  Object.assign(process.env, clean);
  return () => {
    if (!process.exitCode) rmSync(folder, { recursive: true, force: true });
  };
}
