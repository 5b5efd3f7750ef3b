import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import History from '../../commands/history.js';
import { onTerminal } from '../end-to-end/terminal.js';
import { temporaryFolder } from '../harness/binary.js';
import { recorded, recordedFolder } from '../logs/recorded.js';
import { runCommand } from './run-command.js';

const folder = join(recordedFolder, 'etcd-3.7');
const logs = readdirSync(folder).flatMap((file) => (file.endsWith('.gz') ? join(folder, file) : []));
const history = (...args: string[]) => runCommand(History, 'history', args);

function fileWith(content: string | Buffer): string {
  const { path, remove } = temporaryFolder();
  onTestFinished(remove);
  writeFileSync(join(path, 'given.log'), content);
  return join(path, 'given.log');
}

test('a terminal gets a lane for each member, in 80 columns', async () => {
  const screen = await onTerminal(['history', '--logs', ...logs], folder);
  expect(screen.split('\n').filter(({ length }) => length > 80)).toEqual([]);
  expect(screen.match(/^infra\d +[-#=x~─█▒]{60,}$/gm)).toHaveLength(3);
  expect(screen).toMatch(/^no leader +X+/m);
  expect(screen).toMatch(/^FIRST .* ended without a shutdown/m);
});

test('a pipe gets one line for each event, and --since and --until choose them', async () => {
  const { atMs } = recorded('etcd-3.7').script.events.find(({ type }) => type === 'defrag')!;
  const period = ['--since', new Date(atMs).toISOString(), '--until', new Date(atMs + 900).toISOString()];
  const { stdout } = await history('--logs', ...logs, ...period, '--no-headers');
  expect(stdout).toMatch(/^\S+ \S+Z {2}defrag {2}infra\d was defragmented, in \S+$/m);
  expect(stdout).not.toContain('crash');
  const { kind, data } = JSON.parse((await history('--logs', ...logs, ...period, '--json')).stdout);
  expect([kind, data.summary.withoutLeaderMs, data.events.length + data.otherWarnings.length]).toEqual([
    'LogHistory',
    0,
    stdout.trimEnd().split('\n').length,
  ]);
});

test('a folder is read, a foreign file in it is named, and -o wide names the lines', async () => {
  const foreign = fileWith('hello\n');
  cpSync(folder, join(dirname(foreign), 'members'), { recursive: true, filter: (path) => !path.endsWith('.txt') });
  const { stdout, stderr, exitCode } = await history('--logs', dirname(foreign), '-o', 'wide');
  expect([exitCode, stderr]).toEqual([0, expect.stringContaining(`skipped ${foreign}: it is in no known format`)]);
  const rows = stdout.split('\n').filter((row) => /^(?:\d{4}-|FIRST|NO LEADER)/.test(row));
  expect(rows.length).toBeGreaterThan(20);
  expect(rows.filter((row) => !/ \[\S+infra\d\.log\.gz:\d+/.test(row))).toEqual([]);
});

test('text from a log stays text', async () => {
  const name = '\u001b[2Jx\ny';
  const line = JSON.stringify({
    level: 'info',
    ts: '2027-01-01T00:00:00Z',
    msg: 'starting an etcd server',
    name,
    'etcd-version': name,
  });
  const { stdout } = await history('--logs', fileWith(`\uFEFF${line}\n`));
  expect(stdout).toContain('started, version');
  expect(stdout).not.toMatch(/\p{Cc}(?<!\n)|^y/mu);
});

test.each([
  ['text that is no log', 'hello\n', [], 'no line of'],
  ['an empty file', '', [], 'the logs are empty'],
  ['UTF-16', Buffer.from('\uFEFFhello\n', 'utf16le'), [], 'UTF-16'],
  ['an unknown zone', '', ['--log-zone', 'Mars'], 'is not a time zone'],
  ['a sequence number', '', ['--since', '5'], 'no sequence numbers'],
])('%s is refused', async (_, content, flags, words) => {
  expect(await history('--logs', fileWith(content), ...flags)).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining(words),
  });
});
