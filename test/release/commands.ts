/** The commands, with their arguments and flags. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from '@oclif/core';
import type { BaseCommand } from '../../src/cli/command/base-command.js';
import type { Completable } from '../../src/cli/command/flags.js';
import { checkout } from '../harness/environment.js';

/** The files of the commands below `commands`, without their ending: `kv/put`. */
export const commandPaths = readdirSync(join(checkout, 'commands'), { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => file.slice(0, -'.ts'.length));

export const commandName = (path: string) => path.replaceAll('/', ' ');

export async function commandLines(): Promise<string[]> {
  const lines: string[] = [];
  for (const path of commandPaths) {
    const { default: command } = await import(join(checkout, 'dist/commands', `${path}.js`));
    lines.push(...linesOf(command).map((line) => `command ${commandName(path)}: ${line}`));
  }
  return lines;
}

function linesOf(command: typeof BaseCommand): string[] {
  const flags = Object.entries<Command.Flag.Any & Completable>({ ...command.baseFlags, ...command.flags });
  const args = Object.values<Command.Arg.Any & Completable>(command.args);
  const needed = [
    ...args.flatMap(({ required }, at) => (required ? `argument ${at + 1}` : [])),
    ...flags.flatMap(([name, { required }]) => (required ? `--${name}` : [])).sort(),
  ];
  return [
    // One line has them all, so that a new one loses it.
    `needs ${needed.join(', ') || 'nothing'}`,
    `kind ${command.kind}`,
    ...(command.mutating || command.writesFiles ? ['says whether it has changed something'] : []),
    ...args.flatMap((arg, at) => ['', ...valueLines(arg)].map((line) => `argument ${at + 1} ${line}`)),
    ...flags.flatMap(([name, flag]) => [...flagLines(flag), ...valueLines(flag)].map((line) => `--${name} ${line}`)),
  ].map((line) => line.trimEnd());
}

function flagLines(flag: Command.Flag.Any): string[] {
  return [
    flag.type === 'boolean' ? '' : 'VALUE',
    ...(flag.char ? [`short -${flag.char}`] : []),
    ...(flag.env ? [`variable ${flag.env}`] : []),
    ...(flag.type === 'boolean' && flag.allowNo ? ['negates with --no-'] : []),
    ...(flag.type === 'option' && flag.delimiter ? [`splits at ${flag.delimiter}`] : []),
  ];
}

/** A flag or an argument. */
interface Valued extends Completable {
  readonly default?: unknown;
  readonly description?: string;
  readonly multiple?: boolean;
  readonly options?: readonly string[];
}

function valueLines({ completes, description = '', multiple, options, default: value }: Valued) {
  const words = typeof completes !== 'object' ? [] : 'risks' in completes ? completes.risks : completes;
  // A default that the command computes stands only in the help.
  const computed = /\[default: (.*)\]/.exec(description)?.[1];
  const fixed = value === undefined || value === false ? undefined : JSON.stringify(value);
  return [
    ...(multiple ? ['repeats'] : []),
    ...((fixed ?? computed) ? [`default ${fixed ?? computed}`] : []),
    ...(options ?? words).map((word) => `takes ${word}`),
  ];
}
