import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { binary, ending, temporaryFolder } from '../harness/binary.js';
import { cleanEnvironment } from '../harness/environment.js';
import type { Step } from './shell-examples.js';

/** Ends a session that hangs, early enough for its test to show the output. */
const sessionMsMax = 110_000;
const lastLine = '$ # all steps passed';

/** Moves addresses into a loopback network of their own, and system paths into the folder of the current machine. */
function relocate(script: string, network: number): string {
  const offset = randomInt(256);
  return script
    .replace(/\b(?:10|127)\.0\.(\d+)\./g, (_, subnet) => `127.${network}.${(Number(subnet) + offset) % 256}.`)
    .replace(/(?<![\w./])\/(etc|var|tmp)\//g, '.$&');
}

/** The examples use the usual ports, so they would reach a user's server that listens on all addresses. */
async function refuseOtherServers(network: number): Promise<void> {
  for (const port of [2379, 2380, 4646, 7400, 8200, 8500]) {
    const socket = connect(port, `127.${network}.0.254`);
    const isOpen = await once(socket, 'connect').catch(() => false);
    socket.destroy();
    if (isOpen) throw new Error(`the examples cannot run while a server of this machine listens on port ${port}`);
  }
}

/** `set -e` finds a failure within a loop. The test of `$?` finds one before `&&`, which `set -e` ignores. */
function scriptOf({ command, exit }: Step): string {
  return `printf '%s\\n' '$ ${command.replaceAll("'", "'\\''")}'
set ${exit === 0 ? '-e' : '+e'}
${command}
[ $? = ${exit} ] || exit`;
}

/**
 * Runs steps in one bash, on a terminal of 80 by 24, and confirms every question. Needs Linux. See machines.sh.
 * @returns all that the terminal showed, with colours, and each command after `$ `
 * @throws with that text, at the first step that has a wrong exit code
 */
export async function typeSteps(steps: readonly Step[]): Promise<string> {
  const network = randomInt(1, 255);
  await refuseOtherServers(network);
  const site = temporaryFolder();
  const home = join(site.path, 'desk');
  mkdirSync(join(home, 'tmp'), { recursive: true });
  symlinkSync(binary, join(site.path, 'raftctl'));
  const script = [
    // The terminal has its own process group, which contains the nodes.
    `trap 'echo "exit $?"; kill -9 0' EXIT; set -o pipefail; stty cols 80 rows 24`,
    ...['machines.sh', 'hashicorp.sh'].map((file) => readFileSync(join(binary, '../../test/docs', file), 'utf8')),
    ...steps.map(scriptOf),
    `echo '${lastLine}'`,
  ];
  writeFileSync(join(site.path, 'steps.sh'), relocate(script.join('\n'), network));
  const path = [site.path, dirname(process.execPath), process.env['PATH']].join(':');
  const child = spawn('script', ['-qc', 'exec bash ../steps.sh', '/dev/null'], {
    cwd: home,
    env: { ...cleanEnvironment(home), PATH: path, SITE: site.path, TERM: 'xterm', LANG: 'C.UTF-8' },
    timeout: sessionMsMax,
  });
  let [shown, answered] = ['', 0];
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    shown += text.replaceAll('\r', '');
    const question = /\[y\/N\] |Type the name[^(]*\((\S+)\): /.exec(shown.slice(answered));
    if (question === null) return;
    answered = shown.length;
    child.stdin.write(`${question[1] ?? 'y'}\n`);
  });
  await ending(child);
  if (!shown.includes(lastLine)) {
    throw new Error(`the last command failed; the logs are in ${site.path}\n${stripVTControlCharacters(shown)}`);
  }
  site.remove();
  return shown;
}
