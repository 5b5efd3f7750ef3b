import { spawnSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { Config } from '@oclif/core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { helpText } from '../../src/cli/help/help.js';
import { unknownCommand } from '../../src/cli/help/unknown-command.js';
import { allCommands } from '../cli/all-commands.js';
import { runCommand } from '../cli/run-command.js';
import { binary, temporaryFolder } from '../harness/binary.js';
import { checkout } from '../harness/environment.js';

const config = await Config.load(checkout);
const help = (subject: string, isFull = false) => helpText(config, subject.split(/[ :]/), isFull);
const hint = (line: string) => unknownCommand(line.split(' '), config.commands).hint;
const run = (...args: string[]) => spawnSync(process.execPath, args, { encoding: 'utf8' });

describe('help', () => {
  const subjects = [
    ...config.commandIDs,
    ...config.topics.map(({ name }) => name),
    'options',
    'contexts',
    'config-file',
  ];

  test('of every command and group fits 80 by 24, with the prompt', () => {
    expect(subjects.filter((subject) => help(subject).split('\n').length > 23)).toEqual([]);
    const lines = ['', ...subjects].flatMap((subject) => `${help(subject)}\n${help(subject, true)}`.split('\n'));
    expect(lines.filter(({ length }) => length > 80)).toEqual([]);
  });

  test('of a command has no paragraph of over 500 characters', () => {
    const isLong = ({ length }: string) => length > 500;
    const long = config.commands.filter(({ description = '' }) => description.split('\n\n').some(isLong));
    expect(long.map(({ id }) => id)).toEqual([]);
  });

  test('says if it is shortened, and --all omits no flag', () => {
    for (const { id, flags } of config.commands) {
      expect(help(id).endsWith('add --all'), id).toBe(help(id) !== help(id, true));
      const text = `${help(id, true)}${help('options')}`.replaceAll('[no-]', '');
      for (const { name, hidden } of Object.values(flags)) if (!hidden) expect(text).toContain(`--${name}`);
    }
  });

  test('begins with the flags that people come for', () => {
    const flags = help('member change').match(/(?<=^ {2}(-\w, )?)--\S+/gm);
    expect(flags?.slice(0, 5)).toEqual(['--voters', '--learners', '--peer', '--dry-run', '--yes']);
    expect(help('member change')).toContain('complete lists');
    expect(help('node start')).toContain('Usage: raftctl node start --id ID --data-dir DIR --listen HOST:PORT');
  });

  test('gives the steps of a procedure in order', () => {
    expect(help('recover')).toMatch(/1\. .*collect.*2\. .*recover plan.*3\. .*recover apply.*4\. .*recover verify/s);
    expect(help('snapshot restore')).toMatch(/1\. .*restore plan.*2\. .*restore apply.*3\. .*status/s);
  });

  test.each([
    ['-h', ''],
    ['member remove 2 -e localhost:1 -h', 'member remove'],
    ['node start -h --all', 'node start'],
  ])('is shown for %s', (line, subject) => {
    const stdout = `${help(subject, line.endsWith('--all'))}\n`;
    expect(run(binary, ...line.split(' '))).toMatchObject({ status: 0, stdout });
  });
});

describe('a suggestion', () => {
  test.each([
    ['stauts -e a:1', 'status -e a:1'],
    ['membr lsit', 'member list'],
    ['members', 'member list'],
    ['list members', 'member list'],
    ['health', 'cluster health'],
    ['get colour', 'kv get colour'],
    ['get', 'kv get --help'],
    ['get nodes', 'node list'],
    ['endpoint status -w table', 'status --help'],
    ['operator raft list-peers', 'member list'],
    ['operator raft snapshot save a.snap', 'snapshot save --help'],
    ['config use-context prod', 'context use --help'],
    ['kv rm colour', 'kv delete --help'],
    ['drain 2', 'node drain --help'],
    ['init', 'cluster bootstrap --help'],
    ['restore', 'snapshot restore --help'],
    ['member remvoe 2', 'member --help'],
    ['constructor', 'help --all'],
  ])('for "%s" is "%s"', (line, wanted) => {
    expect(hint(line)?.replace('did you mean: ', '')).toBe(`raftctl ${wanted}`);
  });

  test('for a typo of a changing command is only a help page', () => {
    const changing = config.commands.filter((command) => command['mutating']).map(({ id }) => id.split(':'));
    expect(changing).toContainEqual(['member', 'remove']);
    for (const words of changing) expect(hint(`${words.join(' ')}x`)).toBe(`raftctl ${words[0]} --help`);
  });

  test.each([
    ['kv:list', 'ship -e a:1', 'kv list --prefix ship -e a:1'],
    ['member:change', '1,2,4', 'member change --voters 1,2,4 --dry-run'],
    ['member:change', '1 2 4 --yes', 'member change --voters 1,2,4 --yes --dry-run'],
    ['member:change', 'abrot', 'member change --help'],
    ['offline:info', 'data/1', 'offline info --data-dir data/1'],
  ])('for %s with the stray argument %s is "%s"', async (id, line, wanted) => {
    const result = await runCommand((await allCommands()).get(id)!, id, line.split(' '));
    expect(result).toMatchObject({ exitCode: 2, stderr: expect.stringContaining(`raftctl ${wanted}\n`) });
  });
});

test('an older Node is refused before the program loads', () => {
  const pretend = "data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '26.9.0' })";
  expect(run('--import', pretend, binary, '--version')).toMatchObject({
    status: 1,
    stdout: '',
    stderr: expect.stringMatching(/^error: raftctl needs Node 26.10 or newer; this is Node 26.9.0\nhint: .*\n$/),
  });
});

test.each([
  ['a clone', 'raftctl', 'npm run build'],
  ['an installed package', 'node_modules/raftctl', '--ignore-scripts=false'],
])('%s that is not built says how to build it', (_, folder, hint) => {
  const { path, remove } = temporaryFolder();
  onTestFinished(remove);
  cpSync(join(checkout, 'bin'), join(path, folder, 'bin'), { recursive: true });
  const { status, stderr } = run(join(path, folder, 'bin/raftctl.js'), 'status');
  expect([status, stderr]).toEqual([1, expect.stringMatching(`^error: .* not built yet\nhint: .*${hint}.*\n$`)]);
});
