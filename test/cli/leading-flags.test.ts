import { expect, test } from 'vitest';
import { commandFirst } from '../../src/cli/command/leading-flags.js';

test.each([
  ['--json status', 'status --json'],
  ['-e a:1 member --json list', 'member list -e a:1 --json'],
  ['--context status member change -o json abort', 'member change abort --context status -o json'],
  ['--endpoints=a:1 -ojson -qv node drain n2', 'node drain --endpoints=a:1 -ojson -qv n2'],
  ['-qe a:1 kv put -- k --json', 'kv put -qe a:1 -- k --json'],
  ['-q kv list --prefix ships', 'kv list -q --prefix ships'],
  ['--context prod -q version', 'version -q'],
  ['--context prod --help', '--help'],
  ['--voters 1 member change', '--voters 1 member change'],
  ['-e status', '-e status'],
])('%s runs as %s', (typed, run) => {
  expect(commandFirst(typed.split(' ')).join(' ')).toBe(run);
});
