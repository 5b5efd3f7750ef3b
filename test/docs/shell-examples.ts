import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { binary } from '../harness/binary.js';
import { type Setting, settings } from './settings.js';

/** A shell command, and the exit code that it must have. */
export interface Step {
  readonly command: string;
  readonly exit: number;
}

/** The paths of the README and of all pages in the checkout. */
export const pages = ['README.md', ...globSync('docs/**/*.md', { cwd: join(binary, '../..') })];

export const fencedBlock = /^( *)```(.*)\n([\s\S]*?)^\1```$/gm;
/** A line, with its here-documents, and the indented or closing lines after it. Or a whole script. */
const shellCommand = /^#![\s\S]*|^[^\s#](?:<<'?(\w+)[\s\S]*?\n\1$|.|\n+(?=[ )}]|(?:done|else|fi|esac)\b))*/gm;

/**
 * The commands in the `sh` and `console` blocks of a Markdown text.
 * @throws if a command is in a block without a language, where it would go untested
 */
export function examplesIn(markdown: string): Step[] {
  const unmarked = markdown.replace(fencedBlock, (block, _, language) =>
    language ? '' : block.replace(/^/gm, '    '),
  );
  const [stray] = /^ {4,}(\$|raftctl|npm|ssh|export) .*/m.exec(unmarked) ?? [];
  if (stray !== undefined) throw new Error(`put this into an sh or console block: ${stray.trim()}`);
  const step = (command: string, shown = command) => ({
    command,
    exit: Number(/\(exit (\d+)\)/.exec(shown)?.[1] ?? 0),
  });
  return [...markdown.matchAll(fencedBlock)].flatMap(([, indent, language = '', body = '']) => {
    const text = body.replace(new RegExp(`^${indent}`, 'gm'), '');
    if (/^(sh|bash|shell)$/.test(language)) return (text.match(shellCommand) ?? []).map((command) => step(command));
    const exchanges = language === 'console' ? text.split(/^\$ /m).slice(1) : [];
    return exchanges.map((shown) => step(shown.split(/(?<!\\)\n/)[0] ?? '', shown));
  });
}

/**
 * The examples of a page within their setting. Empty if there is no example to run.
 * @param page its path in the checkout
 * @throws if the setting names an example that the page does not have
 */
export function stepsOf(page: string, setting: Setting = settings[page] ?? {}): Step[] {
  const { follows = 'docs/install.md', given, before = {}, excused = {}, check, reworded = String } = setting;
  const all = examplesIn(reworded(readFileSync(join(binary, '../..', page), 'utf8')));
  const first = (text: string) => all.find(({ command }) => command.includes(text));
  const stale = Object.keys({ ...before, ...excused }).find((text) => first(text) === undefined);
  if (stale !== undefined) throw new Error(`${page} has no example with "${stale}"`);
  const examples = all.filter(({ command }) => !Object.keys(excused).some((text) => command.includes(text)));
  if (examples.length === 0) return [];
  const shell = (command?: string) => (command === undefined ? [] : [{ command, exit: 0 }]);
  const preparation = (example: Step) =>
    Object.entries(before).flatMap(([text, command]) => (first(text) === example ? shell(command) : []));
  return [
    ...(follows === null ? [] : stepsOf(follows)),
    ...shell(given),
    ...examples.flatMap((example) => [...preparation(example), example]),
    ...shell(check),
  ];
}
