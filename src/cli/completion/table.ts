/**
 * The commands, their flags and their arguments as plain data. The build writes this table, because loading a command
 * would load gRPC, and oclif's manifest leaves out `completes`.
 */

import type { Command, Interfaces } from '@oclif/core';
import { type Completable, connectionFlags, outputFlags } from '../command/flags.js';

/** A flag or an argument. */
export interface Input extends Completable {
  readonly description?: string | undefined;
  readonly char?: string | undefined;
  readonly isBoolean: boolean;
  readonly isRepeatable: boolean;
}

/** A command, or a group of commands. */
export interface Entry {
  readonly summary: string | undefined;
  readonly flags: Readonly<Record<string, Input>>;
  readonly args: readonly Input[];
}

/** By id, such as `member:remove`. The id of the program itself is empty. */
export type Table = ReadonlyMap<string, Entry>;

type Topics = NonNullable<Interfaces.OclifConfiguration['topics']>;
type Definition = Pick<typeof Command, 'summary' | 'args' | 'flags' | 'baseFlags'>;

/** @param topics the groups in package.json */
export function tableOf(commands: ReadonlyMap<string, Definition>, topics: Topics): Table {
  // The flags that all commands for a cluster have may come before the name of the command.
  const group = (summary = '') =>
    entryOf({ summary, args: {}, flags: {}, baseFlags: { ...outputFlags, ...connectionFlags } });
  const groupsIn = (groups: Topics, parent = ''): [string, Entry][] =>
    Object.entries(groups).flatMap(([name, { description, subtopics = {} }]) => [
      [parent + name, group(description)],
      ...groupsIn(subtopics, `${parent}${name}:`),
    ]);
  const entries = [...commands].map(([id, command]): [string, Entry] => [id, entryOf(command)]);
  return new Map([['', group()], ...groupsIn(topics), ...entries]);
}

function entryOf({ summary, args = {}, flags, baseFlags }: Definition): Entry {
  const named = Object.entries({ ...baseFlags, ...flags }).flatMap(([name, flag]) => {
    const opposite = [`no-${name}`, { ...inputOf(flag), char: undefined, description: `the opposite of --${name}` }];
    return [[name, inputOf(flag)], ...(flag.type === 'boolean' && flag.allowNo ? [opposite] : [])];
  });
  return { summary, flags: Object.fromEntries(named), args: Object.values(args).map(inputOf) };
}

function inputOf(definition: object): Input {
  const {
    description,
    char,
    type,
    multiple = false,
    options,
    completes = options,
    delimiter,
    separators = delimiter,
  } = definition as Completable & Partial<Omit<Interfaces.OptionFlag<string>, 'type'>> & { readonly type?: string };
  return { description, char, isBoolean: type === 'boolean', isRepeatable: multiple, completes, separators };
}
