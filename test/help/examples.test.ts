/** Reads the examples of the help, without a cluster. The campaign `manual` runs them. */
import { expect, test } from 'vitest';
import { config, examples, inOneLine } from './examples.js';
import { commandLinesIn, refusalsIn } from './parse-example.js';

test('the examples of commands, procedures and topics are found', () => {
  const written = config.commands.flatMap(({ examples = [] }) => examples);
  const others = ['status -e 10.0.9.1', '--context lab', 'systemctl restart raftnode'].map((part) =>
    expect.stringContaining(part),
  );
  expect([...examples].map(inOneLine)).toEqual(expect.arrayContaining([...written, ...others]));
});

test('every example has a command, and the parser accepts it', async () => {
  expect([...examples].filter((script) => commandLinesIn(script).length === 0)).toEqual([]);
  expect(await refusalsIn(examples)).toEqual([]);
});

test.each([
  'raftctl members',
  'raftctl members --help',
  'raftctl member add',
  'raftctl status \\\n  --fast',
  'raftctl status --timeout soon',
  'raftctl status && raftctl doctor knows why',
  'for id in $(raftctl member list --ids); do :; done',
  'ssh db1 "raftctl offline check"',
])('the planted mistake %j is found', async (script) => expect(await refusalsIn([script])).toHaveLength(1));
