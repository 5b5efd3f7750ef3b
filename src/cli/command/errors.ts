import { stripVTControlCharacters } from 'node:util';
import type { Command } from '@oclif/core';
import { addonError } from '../../base/addon-error.js';
import { codeOf, isDiskFault, messageOf, RaftctlError, reasonOf } from '../../base/errors.js';
import { shellWord } from '../../base/shell-word.js';
import { escapeControl, loadStyle, type Style, wantsColor } from '../../output/style.js';
import { fitMessage } from '../../output/table.js';
import { colorChoiceOf, documentText, guessOutputFlags, isDocument, outputFormatOf, toEnvelope } from './documents.js';

/** oclif wraps the error of a flag's parser in this text. */
const parsingPattern = /^Parsing (--\S+) \n\t([\s\S]*)\nSee more help with --help$/;
const moreHelp = /\n*See more help with --help\s*$/;
/** How etcdctl selects a format. Here, `-w` means `--watch`. */
const etcdctlOutput = /(?:^| )(?:-w|--write-out)[ =]?(?:json|yaml|table|simple|fields)(?: |$)/;

type CommandInfo = Pick<typeof Command, 'id' | 'flags' | 'baseFlags'>;

/** Converts anything that a command threw. Parse errors become E_USAGE, unexpected errors E_INTERNAL. */
export function toRaftctlError(thrown: unknown, command: CommandInfo, argv: readonly string[] = []): RaftctlError {
  const flagsOf = { ...command.baseFlags, ...command.flags };
  const named = (text: string) => withSource(text, flagsOf, argv);
  if (thrown instanceof RaftctlError) return withFlagName(withOwnerHint(thrown), named);
  const systemError = diskError(thrown) ?? addonError(thrown);
  if (systemError !== undefined) return systemError;
  if (!isParserError(thrown)) {
    return new RaftctlError('E_INTERNAL', `unexpected: ${messageOf(thrown)}`, {
      changed: 'unknown',
      hint: 'run it again with -v for the stack, and report it',
      cause: thrown,
    });
  }
  const message = thrown.message.replace(moreHelp, '');
  const nonexistent = /^Nonexistent flags?: (--?\S+?)(?:,|$)/.exec(message)?.[1];
  const flags = Object.keys(flagsOf).map((name) => `--${name}`);
  const similar = nonexistent === undefined ? undefined : closest(nonexistent, flags);
  const near = etcdctlOutput.test(argv.join(' ')) ? '--output' : similar;
  const help = `raftctl ${(command.id ?? '').replaceAll(':', ' ')} --help`;
  return new RaftctlError('E_USAGE', named(sentence(message)), {
    hint:
      near === undefined
        ? (otherCommandHint(message, command) ?? strayArgumentHint(message, command, argv) ?? help)
        : `did you mean ${near}? See: ${help}`,
    cause: thrown,
  });
}

/** etcdctl's `get --prefix` and `watch KEY` are other commands here. */
function otherCommandHint(message: string, { id }: CommandInfo): string | undefined {
  if (id === 'kv:get' && message.includes('--prefix')) return 'to read several keys: raftctl kv list --help';
  if (id === 'watch' && /^Unexpected argument|--prefix/.test(message)) return 'to watch keys: raftctl kv watch --help';
  return undefined;
}

/** The flag that people forget before a value, by command or group. */
const forgottenFlags: Readonly<Record<string, string>> = {
  'check:disk': '--dir',
  'kv:list': '--prefix',
  'kv:usage': '--snapshot',
  'member:change': '--voters',
  'member:diff': '--file',
  'member:plan': '--voters',
  offline: '--data-dir',
  status: '--node',
  'what-if': '--down',
};

/** For `kv list ship`, suggests `kv list --prefix ship`. A membership change is suggested as a dry run. */
function strayArgumentHint(message: string, { id = '' }: CommandInfo, argv: readonly string[]): string | undefined {
  const stray = /^Unexpected arguments?: (.+)/.exec(message)?.[1]?.split(', ') ?? [];
  const flag = forgottenFlags[id] ?? forgottenFlags[id.split(':')[0] ?? ''];
  if (flag === undefined || argv.some((word) => word.startsWith(flag))) return undefined;
  const value = stray.join(',');
  const fits = ['--voters', '--node', '--down'].includes(flag) ? /^n?\d+(,n?\d+)*$/.test(value) : stray.length === 1;
  const start = argv.findIndex((_, at) => stray.every((word, offset) => argv[at + offset] === word));
  if (!fits || start < 0) return undefined;
  const words = argv.toSpliced(start, stray.length, flag, value);
  if (id === 'member:change' && !words.includes('--dry-run')) words.push('--dry-run');
  return ['did you mean: raftctl', ...id.split(':'), ...words.map(shellWord)].join(' ');
}

function diskError(thrown: unknown): RaftctlError | undefined {
  const { path } = (thrown instanceof Error ? thrown : {}) as NodeJS.ErrnoException;
  if (!isDiskFault(thrown) && codeOf(thrown) !== 'EACCES') return undefined;
  const reason = reasonOf(thrown);
  const message = path === undefined ? reason : `${path}: ${reason}`;
  return withOwnerHint(new RaftctlError('E_DISK', message, { changed: 'unknown', cause: thrown }));
}

/** The usual cause of EACCES is a node or a command that once ran as another user. */
function withOwnerHint(error: RaftctlError): RaftctlError {
  if (error.code !== 'E_DISK' || codeOf(error.cause) !== 'EACCES' || error.hint !== undefined) return error;
  return error.with({
    hint: 'the file belongs to another user: chown -R the folder to the user that runs the node',
  });
}

/** Replaces oclif's wrapper text with the name of the flag. */
function withFlagName(error: RaftctlError, named: (text: string) => string): RaftctlError {
  const [, flag, message] = parsingPattern.exec(error.message) ?? [];
  if (flag === undefined || message === undefined) return error;
  const { code, facts, hint } = error;
  return new RaftctlError(code, `${named(flag)}: ${message}`, { facts, hint });
}

/** Names the variable instead of the flag, if the value came from the variable. */
function withSource(text: string, flags: (typeof Command)['flags'], argv: readonly string[]): string {
  const name = /--([a-z-]+)/.exec(text)?.[1] ?? '';
  const { env: variable, char } = flags[name] ?? {};
  if (variable === undefined || !process.env[variable]) return text;
  const given = argv.some((word) => word.split('=')[0] === `--${name}` || (char && word.startsWith(`-${char}`)));
  return given ? text : text.replace(`--${name}`, variable);
}

function isParserError(thrown: unknown): thrown is Error {
  return thrown instanceof Error && ('oclif' in thrown || 'parse' in thrown);
}

function sentence(message: string): string {
  const [first = '', ...rest] = stripVTControlCharacters(message)
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '' && !/^(?:Note: --|Alternatively, you can use)/.test(line));
  const body = /^The following errors? occurred:$/.test(first) ? rest.join('; ') : [first, ...rest].join(' ');
  return body.charAt(0).toLowerCase() + body.slice(1);
}

/** These errors need no line about what was changed. */
const selfExplanatory = new Set<string>(['E_USAGE', 'E_NOT_FOUND', 'E_UNHEALTHY', 'E_PENDING', 'E_INTERNAL']);

/** An error as text: message, facts, what a mutating command changed, hint and code. */
export function errorText(error: RaftctlError, style: Style, mutating: boolean): string {
  const lines = [fitMessage(`${style.red('error:')} ${escapeControl(error.message)}`, 7)];
  for (const fact of error.facts) lines.push(fitMessage(`  ${escapeControl(fact)}`, 4));
  if (mutating && !selfExplanatory.has(error.code)) lines.push(`  ${changedText[error.changed]}`);
  if (error.hint !== undefined && error.hint !== '') lines.push(fitMessage(`hint: ${escapeControl(error.hint)}`, 6));
  lines.push(`code: ${error.code} (exit ${error.exitCode})`);
  return lines.join('\n');
}

const changedText = {
  no: 'nothing was changed',
  yes: 'something was changed',
  unknown: 'it is not known whether anything was changed',
} as const;

/** The most similar name, if the word could be a typo of it. */
export function closest(word: string, names: readonly string[]): string | undefined {
  let best: string | undefined;
  const { length } = word.replace(/^-+/, '');
  let bestDistance = (length <= 4 ? 1 : Math.max(2, Math.floor(length / 3))) + 1;
  for (const name of names) {
    const distance = editDistance(word, name);
    if (distance < bestDistance) [best, bestDistance] = [name, distance];
  }
  return best;
}

/** Levenshtein distance, in which a swap of two adjacent letters counts as one edit. */
function editDistance(from: string, to: string): number {
  let previous: number[] = [];
  let row = Array.from({ length: to.length + 1 }, (_, column) => column);
  for (let i = 1; i <= from.length; i++) {
    const next = [i];
    for (let j = 1; j <= to.length; j++) {
      const exchanged = (row[j - 1] ?? 0) + (from[i - 1] === to[j - 1] ? 0 : 1);
      const isSwap = from[i - 1] === to[j - 2] && from[i - 2] === to[j - 1];
      const swapped = isSwap ? (previous[j - 2] ?? 0) + 1 : exchanged;
      next.push(Math.min(exchanged, swapped, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    [previous, row] = [row, next];
  }
  return row[to.length] ?? 0;
}

/** Prints an error that occurred before a command was found, in the requested format. */
export async function writeRefusal(error: RaftctlError, argv: readonly string[]): Promise<void> {
  const flags = guessOutputFlags(argv);
  const format = outputFormatOf(flags, process.env);
  if (isDocument(format)) {
    const outcome = { kind: 'Error', data: null, error, warnings: [] };
    process.stdout.write(await documentText(toEnvelope(outcome, new Date()), format));
  }
  const style = await loadStyle(wantsColor(colorChoiceOf(flags), process.stderr.isTTY === true, process.env));
  process.stderr.write(`${errorText(error, style, false)}\n`);
}

/** Resolves the value of a flag after parsing. An error about the value names the flag, as the parser's errors do. */
export async function ofFlag<Value>(flag: string, resolve: () => Value | Promise<Value>): Promise<Value> {
  try {
    return await resolve();
  } catch (thrown) {
    if (!(thrown instanceof RaftctlError && ['E_USAGE', 'E_NOT_FOUND'].includes(thrown.code))) throw thrown;
    throw new RaftctlError(thrown.code, `${flag}: ${thrown.message}`, thrown);
  }
}
