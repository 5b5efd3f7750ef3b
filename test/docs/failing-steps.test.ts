/** pages.test.ts runs the examples under `set -e`. The shell of a reader goes on after a failure. */

import { spawnSync } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { checkout } from '../harness/environment.js';
import { fencedBlock } from './shell-examples.js';

const folder = mkdtempSync(join(tmpdir(), 'raftctl-steps-'));
mkdirSync(join(folder, 'certs'));
afterAll(() => rmSync(folder, { recursive: true }));

/** No real program runs. Each succeeds and prints 1, except the call of ssh or scp whose number is $FAILING. */
const standIns = `PATH=/nowhere
: >calls
ssh() { local seen; printf . >>calls; read -r seen <calls || true; [ \${#seen} != "$FAILING" ]; }
scp() { ssh; }
cd() { :; }
for program in raftctl ./raftctl npm mkdir cp sed node; do eval "$program() { echo 1; }"; done`;

/** Runs a block in a shell without `set -e`. Without `--norc`, bash reads ~/.bashrc, because its stdin is a socket. */
function run(block: string, failing: number) {
  const env = { PATH: process.env['PATH'], FAILING: String(failing) };
  const { status } = spawnSync('bash', ['--norc', '-c', `${standIns}\n${block}`], { cwd: folder, env });
  return { status, calls: readFileSync(join(folder, 'calls')).length };
}

/** The numbers of the calls of ssh and scp whose failure still lets the block exit with 0. */
function hiddenFailures(block: string): number[] {
  const { status, calls } = run(block, 0);
  expect(status, block).toBe(0);
  return Array.from({ length: calls }, (_, at) => at + 1).filter((failing) => run(block, failing).status === 0);
}

const pages = globSync('docs/**/*.md', { cwd: checkout });

test.each(pages)('an example of %s fails if one of its machines does not answer', (page) => {
  const markdown = readFileSync(join(checkout, page), 'utf8');
  for (const [, indent, language, body = ''] of markdown.matchAll(fencedBlock)) {
    if (language !== 'sh' || !/\b(?:ssh|scp) /.test(body)) continue;
    expect(hiddenFailures(body.replace(new RegExp(`^${indent}`, 'gm'), '')), body).toEqual([]);
  }
});

test('a loop that goes on after a failure is found', () => {
  expect(hiddenFailures('for host in n1 n2 n3; do ssh $host true; done')).toEqual([1, 2]);
  // The shell ignores `set -e` in a command that is followed by `&&`.
  expect(hiddenFailures('(set -e; ssh n1 true; ssh n2 true) && echo done')).toEqual([1]);
});
