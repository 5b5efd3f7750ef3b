import { spawn } from 'node:child_process';
import { expect, test } from 'vitest';
import { afterThisTest } from '../clean-up.js';
import { onTerminal } from '../end-to-end/terminal.js';
import { ending, temporaryFolder } from '../harness/binary.js';
import { checkout, cleanEnvironment } from '../harness/environment.js';
import { freePorts } from '../harness/ports.js';
import { runShell } from '../harness/shell.js';

test('each screen of the tour fits 80 by 24, and each suggested command does something', async () => {
  const folder = temporaryFolder();
  afterThisTest(folder.remove);
  const [port = 0] = await freePorts(5);
  const start = `stty cols 80 rows 24; exec node bin/raftctl.js playground --dir ${folder.path} --port ${port - 1}`;
  const env = { ...cleanEnvironment(folder.path), NO_COLOR: '1' };
  const terminal = spawn('script', ['-qec', start, '/dev/null'], { cwd: checkout, env });
  afterThisTest(() => terminal.kill());
  const prompt = 'Press Enter to continue. ';
  let shown = '';
  terminal.stdout.setEncoding('utf8').on('data', (text: string) => {
    shown += text.replaceAll('\r', '');
    if (shown.endsWith(prompt)) terminal.stdin.write('\n');
  });
  await expect.poll(() => shown).toContain('kill %1 %2');
  expect(shown).not.toMatch(/.{81}/);
  for (const screen of shown.split(prompt)) expect(screen.split('\n').length, screen).toBeLessThanOrEqual(24);

  const [, commands = ''] = /try:\n(.*)Ctrl-C/s.exec(shown) ?? [];
  // The dry run fails until the new nodes are up.
  const patient = commands.replace(/.*--dry-run/, 'until $&; do [ $SECONDS -lt 90 ]; done');
  const tried = await runShell(`set -e; trap 'kill %1 %2; wait' EXIT; cd '${checkout}'\n${patient}`, folder.path);
  expect(tried).toMatchObject({ exitCode: 0, stdout: expect.stringMatching(/CONFIG .* voters 1,3 +learners 4,5/) });
  expect(tried.stdout + tried.stderr).not.toContain('already');
  terminal.stdin.write('\u0003');
  expect((await ending(terminal)).exitCode).toBe(0);
});

test('Ctrl-C between two screens stops the playground, and suggests nothing', async () => {
  const folder = temporaryFolder();
  afterThisTest(folder.remove);
  const [port = 0] = await freePorts(1);
  const args = ['playground', '--nodes', '1', '--port', String(port - 1)];
  const shown = await onTerminal(args, folder.path, [{ once: /Press Enter/, keys: '\u0003' }]);
  expect(shown).toMatch(/continue\. \S*stopping the nodes\S*\n$/);
});
