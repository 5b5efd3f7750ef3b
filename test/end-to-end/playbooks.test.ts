/** The campaign `manual` runs each row twice. */
import { expect, test } from 'vitest';
import { allCommands } from '../cli/all-commands.js';
import { playbooks, type Row, readOnly } from './playbooks.js';

const commands = new Map([...(await allCommands())].map(([id, command]) => [id.replaceAll(':', ' '), command]));

test('every command is read-only, or has a row', () => {
  const longestFirst = [...commands.keys()].sort((a, b) => b.length - a.length);
  const commandOf = ([line]: Row) => longestFirst.find((name) => `${line} `.startsWith(`${name} `));
  const tried = new Set(playbooks.flatMap(({ rows }) => rows.map(commandOf)));
  expect([...readOnly, ...tried].sort()).toEqual([...commands.keys()].sort());
  const writes = (name: string) => {
    const command = commands.get(name)!;
    return Reflect.get(command, 'mutating') || ['out', 'overwrite'].some((flag) => flag in (command.flags ?? {}));
  };
  expect(readOnly.filter(writes)).toEqual([]);
});
