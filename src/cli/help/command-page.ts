import type { Command } from '@oclif/core';
import { fitParts, fitSentence } from '../../output/table.js';
import { aligned, columns, flagName, flagRow, type Row, shellLines } from './layout.js';

/** A screen of 24 lines, less one for the prompt. */
const linesMax = 23;

/** `raftctl help options` explains these groups of flags. */
const commonGroups: readonly unknown[] = ['OUTPUT', 'CONNECTION'];

/** The parts of a page that can be shortened. Each has its most important items first. */
interface Contents {
  readonly sentences: string[];
  readonly flags: Command.Flag.Cached[];
  readonly examples: string[];
}

/** How a long page is shortened, in order: a part, and the number of items that it keeps at least. */
const cuts: readonly (readonly [keyof Contents, number])[] = [
  ['flags', 8],
  ['examples', 2],
  ['sentences', 2],
  ['flags', 5],
  ['sentences', 1],
  ['examples', 1],
  ['flags', 1],
];

/** The help of a command. Unless `isFull` is set, it fits one screen and says how to get the rest. */
export function commandPage(command: Command.Loadable, subcommands: readonly Command.Loadable[], isFull: boolean) {
  const contents: Contents = {
    sentences: command.description?.split(/(?<=\.)(?=\s)/) ?? [],
    flags: ownFlags(command),
    examples: (command.examples ?? []).map(String),
  };
  const verbs = subcommands.map(({ id }) => id.split(':').at(-1));
  const footer = [
    ...(verbs.length === 0 ? [] : [`Subcommands: ${verbs.join(', ')}`]),
    'Options of every command: raftctl help options',
  ].join('\n');
  let page = `${body(command, contents)}\n\n${footer}`;
  for (const [part, least] of isFull ? [] : cuts) {
    while (page.split('\n').length > linesMax && contents[part].length > least) {
      contents[part].pop();
      page = `${body(command, contents)}\n\n${footer}     Full help: add --all`;
    }
  }
  return page;
}

/** Required flags, then those without a group, then the rest. Each kind keeps the order of its declaration. */
function ownFlags({ flags }: Command.Loadable): Command.Flag.Cached[] {
  const rank = ({ required, helpGroup }: Command.Flag.Cached) => (required ? 0 : helpGroup === undefined ? 1 : 2);
  return Object.values(flags)
    .filter(({ hidden, helpGroup }) => !hidden && !commonGroups.includes(helpGroup))
    .sort((a, b) => rank(a) - rank(b));
}

function body(command: Command.Loadable, { sentences, flags, examples }: Contents): string {
  const args = Object.values(command.args).map(
    ({ name, description = '', options }): Row => [
      name.toUpperCase(),
      options === undefined ? description : `${description} (${options.join(', ')})`,
    ],
  );
  const omitted = ownFlags(command).slice(flags.length);
  const usage = [usageLine(command), aligned([...args, ...flags.map(flagRow)]), omittedLine(omitted)];
  const paragraphs = [
    command.summary,
    usage.filter(Boolean).join('\n'),
    ...sentences
      .join('')
      .split('\n\n')
      .map((paragraph) => fitSentence(paragraph, columns, '')),
    ['Examples:', ...examples.map(shellLines)].join('\n'),
  ];
  return paragraphs.filter(Boolean).join('\n\n');
}

function usageLine({ id, args, flags }: Command.Loadable): string {
  const names = Object.values(args).map(({ name, required, multiple }) => {
    const text = `${name.toUpperCase()}${multiple ? '…' : ''}`;
    return required ? text : `[${text}]`;
  });
  const required = Object.values(flags).flatMap((flag) => (flag.required ? flagName(flag).replace(/^-\w, /, '') : []));
  return fitParts(['Usage: raftctl', ...id.split(':'), ...names, ...required, '[OPTIONS]'], columns, ' ', '    ');
}

/** Names as many of the omitted flags as fit in one line. */
function omittedLine(flags: readonly Command.Flag.Cached[]): string {
  if (flags.length === 0) return '';
  const names = flags.map(({ name }) => `--${name}`).join(' ');
  return `  ${fitSentence(`and ${flags.length} more: ${names}`, columns - 4, '').replace(/\n.*/s, ' …')}`;
}
