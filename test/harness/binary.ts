import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkout, cleanEnvironment } from './environment.js';

export const binary = join(checkout, 'bin/raftctl.js');

/** Child processes that are still running. They are killed if the tests end early. */
const running = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** Makes sure that a process does not outlive the tests. */
export function killAtExit(child: ChildProcess): void {
  running.add(child);
  child.once('exit', () => running.delete(child));
}

/** Creates a temporary folder. */
export function temporaryFolder(): { path: string; remove(): void } {
  const path = mkdtempSync(join(tmpdir(), 'raftctl-test-'));
  return { path, remove: () => rmSync(path, { recursive: true, force: true }) };
}

/**
 * Starts raftctl with a clean environment and no terminal.
 * @param input its stdin
 * @param setup shell commands to run first, in the same process
 * @param program the `bin/raftctl.js` of another build
 */
export function startBinary(
  args: readonly string[],
  home: string,
  input = '',
  setup = ':',
  program = binary,
): ChildProcess {
  const command = ['--norc', '-c', `${setup}; exec "$@"`, 'bash', process.execPath, program, ...args];
  const child = spawn('bash', command, {
    cwd: home,
    env: { ...cleanEnvironment(home), XDG_CONFIG_HOME: home, NO_COLOR: '1' },
    stdio: 'pipe',
  });
  child.stdin.end(input);
  killAtExit(child);
  return child;
}

/** How a process ended: its exit code, or the signal that ended it. */
export type Ending = { readonly exitCode: number | null; readonly signal: NodeJS.Signals | null };

/** Resolves when the process has exited and its output has been read. */
export function ending(child: ChildProcess): Promise<Ending> {
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (exitCode, signal) => resolve({ exitCode, signal }));
  });
}
