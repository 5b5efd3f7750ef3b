import { stripVTControlCharacters } from 'node:util';
import { escapeControl } from './style.js';

/** How a table is shown. */
export interface TableOptions {
  readonly headers: boolean;
  /** Width of the terminal; undefined for no limit. */
  readonly width: number | undefined;
  readonly indent?: string;
}

const gap = 2;

/**
 * Renders aligned rows without borders, and escapes the cells.
 * @param optional heads of the columns that are dropped if the terminal is too narrow, starting from the right
 */
export async function renderTable(
  heads: readonly string[],
  rows: readonly (readonly string[])[],
  { headers, width, indent = '' }: TableOptions,
  optional: readonly string[] = [],
): Promise<string> {
  const cells = rows.map((row) => row.map(escapeControl));
  const kept = columnsThatFit(heads, optional, cells, (width ?? Number.POSITIVE_INFINITY) - indent.length);
  const { default: Table } = await import('cli-table3');
  const none = ['top', 'top-mid', 'top-left', 'top-right', 'bottom', 'bottom-mid', 'bottom-left', 'bottom-right'];
  const chars = Object.fromEntries(
    [...none, 'left', 'left-mid', 'mid', 'mid-mid', 'right', 'right-mid'].map((name) => [name, '']),
  );
  const table = new Table({
    chars: { ...chars, middle: ' '.repeat(gap) },
    style: { 'padding-left': 0, 'padding-right': 0, head: [], border: [], compact: true },
  });
  const pick = (row: readonly string[]) => kept.map((place) => row[place] ?? '');
  if (headers) table.push(pick(heads));
  for (const row of cells) table.push(pick(row));
  if (table.length === 0) return '';
  return table
    .toString()
    .split('\n')
    .map((line) => `${indent}${line}`.trimEnd())
    .join('\n');
}

/** The columns of a table, by head. Each function returns the cell of an item. */
export type Columns<Item> = Readonly<Record<string, (item: Item) => string | number | null | undefined>>;

/** Renders a row for each item, with `?` for missing values. @param optional see `renderTable` */
export function renderColumns<Item>(
  columns: Columns<Item>,
  items: readonly Item[],
  options: TableOptions,
  optional: readonly string[] = [],
): Promise<string> {
  const rows = items.map((item) => Object.values(columns).map((cellOf) => String(cellOf(item) ?? '?')));
  return renderTable(Object.keys(columns), rows, options, optional);
}

function columnsThatFit(
  heads: readonly string[],
  optional: readonly string[],
  rows: readonly (readonly string[])[],
  width: number,
): readonly number[] {
  const widths = heads.map((head, place) => Math.max(head.length, ...rows.map((row) => row[place]?.length ?? 0)));
  let kept = heads.map((_, place) => place);
  const total = () => kept.reduce((sum, place) => sum + (widths[place] ?? 0) + gap, -gap);
  while (total() > width) {
    const last = kept.findLast((place) => optional.includes(heads[place]!));
    if (last === undefined) break;
    kept = kept.filter((place) => place !== last);
  }
  return kept;
}

/** Line width for output that does not go to a terminal. */
export const usualWidth = 80;

/** Length without colour codes. */
export function visibleLength(text: string): number {
  return stripVTControlCharacters(text).length;
}

/** Joins parts with `gap`, and starts an indented line if the next part would exceed `width`. */
export function fitParts(parts: readonly string[], width: number | undefined, gap: string, indent: string): string {
  const lines: string[] = [];
  for (const part of parts) {
    const last = lines.at(-1);
    const together = last === undefined ? part : `${last}${gap}${part}`;
    if (last === undefined) lines.push(part);
    else if (visibleLength(together) <= (width ?? Number.POSITIVE_INFINITY)) lines[lines.length - 1] = together;
    else lines.push(`${indent}${part}`);
  }
  return lines.join('\n');
}

/** A word that `shellWord` has quoted, with the space before it. */
export const quotedPattern = / '[^'\n]*'(?:\\''[^'\n]*')*/g;

/**
 * A command ends at punctuation, a shell operator, two spaces or a line break.
 * `(?!.)` finds a line break even without the flag `m`. With `$`, `unbreakable` could take exponential time.
 */
const commandEnd = /[,;:.](?: |$)| [ &|>(]|\)|(?!.)/;

/** A command in a sentence. It does not end inside a quoted word. */
export const commandPattern = new RegExp(
  `\\braftctl [a-z](?:${quotedPattern.source}|.)*?(?=${commandEnd.source})`,
  'gm',
);

/** A subshell that writes a secret to a private file. With a line break in it, it would print the secret. */
const privateWrite = /\(umask [^)]*\) &&/;

/** A word, a command, or a flag with its value. The first one includes the indentation and a label such as `hint:`. */
const unbreakable = new RegExp(
  `(?:^ *(?:\\w+: )?|(?<= ))(?:${commandPattern.source}|${privateWrite.source}|--[a-z-]+ (?=[A-Z0-9]))?[^ ]*`,
  'g',
);

/** Wraps a sentence, and indents all lines but the first. A command stays on one line, so that it can be copied. */
export function fitSentence(text: string, width: number | undefined, indent: string): string {
  if (width === undefined) return text;
  return fitParts(text.match(unbreakable) ?? [], width, ' ', indent).replace(/ +$/gm, '');
}

/** Wraps a line for stderr if that is a terminal. In a log, a message stays on one line. */
export function fitMessage(text: string, indent: number): string {
  return fitSentence(text, (process.stderr.isTTY && process.stderr.columns) || undefined, ' '.repeat(indent));
}
