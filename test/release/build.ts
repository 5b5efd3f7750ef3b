import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { checkout } from '../harness/environment.js';
import type { Release } from './releases.js';

/** Builds a release from its commit, once, and returns its folder in `~/.cache/raftctl`. */
export function buildRelease({ commit }: Release): string {
  const folder = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'raftctl', `raftctl-${commit}`);
  const unpacked = join(folder, '.unpacked');
  if (!existsSync(unpacked)) {
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    const archive = execFileSync('git', ['archive', commit], { cwd: checkout, maxBuffer: Infinity });
    execFileSync('tar', ['--extract', '--directory', folder], { input: archive });
    writeFileSync(unpacked, '');
  }
  // The release's own build skips the steps that are done.
  execFileSync(process.execPath, ['.ci/build.js'], { cwd: folder, stdio: ['ignore', 2, 2] });
  return folder;
}
