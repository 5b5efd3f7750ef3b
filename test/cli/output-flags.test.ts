import { afterEach, expect, test, vi } from 'vitest';
import KvPut from '../../commands/kv/put.js';
import { colorChoiceOf, guessOutputFlags, outputFormatOf } from '../../src/cli/command/documents.js';
import { wantsColor } from '../../src/output/style.js';
import { runCommand } from './run-command.js';

afterEach(() => vi.unstubAllEnvs());

test.each([
  [[], undefined, 'table'],
  [[], '', 'table'],
  [[], 'yaml', 'yaml'],
  [['-o', 'wide'], 'yaml', 'wide'],
  [['--output=name'], 'yaml', 'name'],
  [['--json'], 'yaml', 'json'],
  [['-q'], 'yaml', 'quiet'],
  [['-q', '-o', 'json'], 'yaml', 'json'],
  [['--', '--json'], 'yaml', 'yaml'],
] as const)('typed %j and RAFTCTL_OUTPUT=%s: the format is %s', (argv, exported, format) => {
  expect(outputFormatOf(guessOutputFlags(argv), { RAFTCTL_OUTPUT: exported })).toBe(format);
});

test('an unknown format in the variable is refused, unless a flag overrides it', async () => {
  vi.stubEnv('RAFTCTL_OUTPUT', 'bogus');
  const put = (...flags: string[]) => runCommand(KvPut, 'kv:put', ['a', '1', ...flags]);
  expect((await put()).stderr).toMatchSnapshot();
  for (const flag of ['-q', '--json']) expect((await put(flag)).stderr).toContain('no endpoints');
});

test.each([
  [[], {}, false],
  [[], { FORCE_COLOR: '1' }, true],
  [[], { FORCE_COLOR: '1', RAFTCTL_NO_COLOR: '1' }, false],
  [[], { FORCE_COLOR: '1', RAFTCTL_NO_COLOR: 'false' }, true],
  [['--no-color'], { FORCE_COLOR: '1' }, false],
  [['--color', 'never'], { FORCE_COLOR: '1' }, false],
  [['--color=always'], { NO_COLOR: '1' }, true],
] as const)('typed %j and exported %j: colour is %s', (argv, env, colored) => {
  expect(wantsColor(colorChoiceOf(guessOutputFlags(argv)), false, env)).toBe(colored);
});
