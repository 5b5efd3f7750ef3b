import { spawn } from 'node:child_process';
import { binary, ending } from './binary.js';
import { cleanEnvironment } from './environment.js';

/** Runs a bash script in which `raftctl` is defined, without a terminal. */
export async function runShell(
  script: string,
  home: string,
): Promise<{ stdout: string; stderr: string; exitCode: number | null }> {
  const child = spawn('bash', ['-c', `raftctl() { '${process.execPath}' '${binary}' "$@"; }\n${script}`], {
    cwd: home,
    env: { ...cleanEnvironment(home), XDG_CONFIG_HOME: home, NO_COLOR: '1' },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let [stdout, stderr] = ['', ''];
  child.stdout.on('data', (text) => {
    stdout += text;
  });
  child.stderr.on('data', (text) => {
    stderr += text;
  });
  const { exitCode } = await ending(child);
  return { stdout, stderr, exitCode };
}
