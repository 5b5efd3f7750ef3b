import type { Command } from '@oclif/core';
import { fitParts, fitSentence } from '../../output/table.js';

/** Help has the same width on every terminal and in a pipe. */
export const columns = 80;

/** A longer name gets its own line, so that it does not squeeze the other rows. */
const nameColumnsMax = 27;

export type Row = readonly [name: string, meaning: string];

/** Two indented columns. The second one wraps. */
export function aligned(rows: readonly Row[]): string {
  const width = Math.max(0, ...rows.map(([name]) => name.length).filter((length) => length <= nameColumnsMax));
  const indent = ' '.repeat(width + 4);
  const lines = rows.map(([name, meaning]) => {
    const start = name.length > width ? `  ${name}\n${indent}` : `  ${name.padEnd(width)}  `;
    return start + fitSentence(meaning, columns - indent.length, '').replaceAll('\n', `\n${indent}`);
  });
  return lines.join('\n');
}

/** A flag with its placeholder, such as `-e, --endpoints HOST:PORT,…`. */
export function flagName(flag: Command.Flag.Cached): string {
  const short = flag.char === undefined ? '' : `-${flag.char}, `;
  if (flag.type === 'boolean') return `${short}--${flag.allowNo ? '[no-]' : ''}${flag.name}`;
  return `${short}--${flag.name} ${flag.helpValue ?? flag.name.toUpperCase().split('-').at(-1)}`;
}

/** A flag with its meaning, choices and default. */
export function flagRow(flag: Command.Flag.Cached): Row {
  if (flag.type === 'boolean') return [flagName(flag), flag.description ?? ''];
  const notes = [
    flag.options && `(${flag.options.join(', ')})`,
    flag.multiple && '(repeatable)',
    flag.default && `[default: ${flag.default}]`,
  ];
  return [flagName(flag), [flag.description, ...notes].filter(Boolean).join(' ')];
}

/** Indents a shell command, and wraps it with backslashes. Quoted text, and a flag with its value, stay whole. */
export function shellLines(command: string): string {
  if (command.length + 2 <= columns) return `  ${command}`;
  const [first, ...rest] = command.match(/(?:--\S+ (?![-|])|\| )?(?:'[^']*'|"[^"]*"|\S)+/g) ?? [];
  return fitParts([`  ${first}`, ...rest], columns - 2, ' ', '    ').replaceAll('\n', ' \\\n');
}
