/** Finds the commands of raftctl in shell scripts, and parses them with their real flags and arguments. Runs nothing. */
import { Parser } from '@oclif/core';
import { messageOf } from '../../src/base/errors.js';
import { allCommands } from '../cli/all-commands.js';

const commands = await allCommands();

const word = /(?:'[^']*'|"(?:\$\([^)]*\)|\\.|[^"\\])*"|[$<]\([^)]*\)|\\.|[^\s|&;<>()'"\\])+/g;
/** The text before a word that the shell runs: an operator, a keyword, a variable, `sudo` or `ssh`. */
const start = /(?:^|[|&;({!]|\b(?:do|then|else|if|until|while|exec|\w+=\S*|sudo(?: -u \S+)?|ssh \S+) ['"]?) */;
/** A command ends at an operator, a redirection or a comment. */
const command = new RegExp(`(?<=${start.source})raftctl((?: +(?!#|\\d[<>])${word.source})+)`, 'gm');

/** The words after each `raftctl` that a script runs, without their quotes. */
export function commandLinesIn(script: string): string[][] {
  return [...script.replaceAll('\\\n', ' ').matchAll(command)].map(([, line = '']) =>
    [...line.matchAll(word)].map(([text]) => text.replace(/'([^']*)'|"((?:\\.|[^"\\])*)"/g, '$1$2')),
  );
}

/** Each command in the scripts that the parser refuses, with the reason. */
export async function refusalsIn(scripts: Iterable<string>): Promise<string[]> {
  const refusals: string[] = [];
  for (const words of [...scripts].flatMap(commandLinesIn)) {
    await parse(words).catch((error) => refusals.push(`raftctl ${words.join(' ')}: ${messageOf(error)}`));
  }
  return refusals;
}

async function parse(words: readonly string[]): Promise<void> {
  const length = [3, 2, 1].find((count) => commands.has(words.slice(0, count).join(':'))) ?? 0;
  const found = commands.get(words.slice(0, length).join(':'));
  if (words.at(-1) === '--help' || words.at(-1) === '-h') {
    const topic = words.slice(0, -1).map((name) => `${name}:`);
    if (commands.keys().some((id) => `${id}:`.startsWith(topic.join('')))) return;
  }
  if (found === undefined) throw new Error('no such command');
  const [args, flags] = [withVariables(found.args), withVariables({ ...found.baseFlags, ...found.flags })];
  // Two things happen before the parser runs: `--watch=5s` is spelled out, and `--config` adds the flags of its file.
  const argv = words
    .slice(length)
    .flatMap((one) => (/^--watch=./.test(one) ? ['--watch', one.replace('watch', 'interval')] : one));
  if (argv.includes('--config')) for (const flag of Object.values(flags)) flag.required = false;
  await Parser.parse(argv, { args, flags, strict: found.strict });
}

/** Lets flags or arguments accept a value that only the shell knows, such as `$id`. */
function withVariables(all: object) {
  return Object.fromEntries(
    Object.entries(all).map(([name, one]) => {
      const parse = (value: unknown, ...rest: unknown[]) =>
        /\$/.test(String(value)) ? value : one.parse(value, ...rest);
      return [name, { ...one, ignoreStdin: true, parse }];
    }),
  );
}
