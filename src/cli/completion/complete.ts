/** Finds the candidates for the word under the cursor. It knows no shell. */

import { escapeControl } from '../../output/style.js';
import { connectionFlags, type Paths } from '../command/flags.js';
import { commandFirst } from '../command/leading-flags.js';
import type { Entry, Input, Table } from './table.js';
import { type Candidate, commandsAfter, type Question, valuesOf } from './values.js';

export interface Sources extends Pick<Question, 'table' | 'contexts'> {
  /** @param connection the typed flags that choose the cluster and its credentials */
  members(connection: readonly string[]): ReturnType<Question['members']>;
  risks(connection: readonly string[]): ReturnType<Question['risks']>;
}

/** A candidate for the whole word. No space follows an open one, because the value may go on. */
export type Offer = Candidate & { readonly isOpen: boolean };

/** `prefix` is the part of the word before the path, such as `--out=`. */
export type Answer = { readonly offers: readonly Offer[] } | { readonly paths: Paths; readonly prefix: string };

/**
 * @param before the words between the name of the program and the cursor; the last one is completed
 * @param all also those after the cursor, which may choose the cluster
 */
export async function complete(before: readonly string[], all: readonly string[], sources: Sources): Promise<Answer> {
  const { table } = sources;
  const typed = before.at(-1) ?? '';
  const { name, entry, values, args, awaited, areFlagsOver } = parseLine(before.slice(0, -1), table);
  const connection = () => connectionOf(parseLine(all, table).values);
  const known = { ...sources, members: () => sources.members(connection()), risks: () => sources.risks(connection()) };
  const ofValue = (input: Input | undefined, earlier: readonly string[] = [], value = typed) =>
    completeValue(input, typed.slice(0, typed.length - value.length), { ...known, typed: value, earlier });
  const ofFlag = (flag: string, value?: string) =>
    ofValue(entry.flags[flag], entry.flags[flag]?.isRepeatable ? values.get(flag) : [], value);
  const among = (candidates: readonly Candidate[]) => ({
    offers: candidates.flatMap((one) => (one.word.startsWith(typed) ? { ...one, isOpen: false } : [])),
  });

  const isRedirected = /^\d*[<>]+$/.test(before.at(-2) ?? '') || /^\d*[<>]/.test(typed);
  if (isRedirected) return { paths: 'files', prefix: '' };
  if (awaited !== undefined) return ofFlag(awaited);
  if (typed.startsWith('-') && !areFlagsOver) {
    const flag = flagIn(typed, entry.flags);
    if (flag?.value !== undefined) return ofFlag(flag.name, flag.value);
    const flags = Object.entries(entry.flags).map(([word, { description }]) => ({ word: `--${word}`, description }));
    return among([...flags, { word: '--help', description: 'explain this command' }]);
  }
  const mayGoOn = args.length === 0 && values.keys().every((flag) => table.get('')?.flags[flag]);
  const subcommands = mayGoOn ? commandsAfter(name, table) : [];
  if (subcommands.length > 0) return among(subcommands);
  const at = entry.args.findIndex(({ isRepeatable }, place) => isRepeatable || place === args.length);
  return ofValue(entry.args[at], args.slice(at));
}

/** Reads the finished words. Unlike oclif's parser, it accepts a line that is incomplete or wrong. */
function parseLine(typed: readonly string[], table: Table) {
  const words = commandFirst(typed);
  const name = words.filter((_, at) => table.has(words.slice(0, at + 1).join(':')));
  const entry = table.get(name.join(':'))!;
  const values = new Map<string, string[]>();
  const args: string[] = [];
  let awaited: string | undefined;
  let areFlagsOver = false;
  for (const word of words.slice(name.length)) {
    const flag: TypedFlag | undefined =
      awaited === undefined ? flagIn(word, entry.flags) : { name: awaited, value: word };
    awaited = undefined;
    if (areFlagsOver || (flag === undefined && !/^-./.test(word))) args.push(word);
    else if (flag === undefined) areFlagsOver = word === '--';
    else if (flag.value === undefined && !entry.flags[flag.name]?.isBoolean) awaited = flag.name;
    else values.set(flag.name, (values.get(flag.name) ?? []).concat(flag.value ?? []));
  }
  return { name, entry, values, args, awaited, areFlagsOver };
}

interface TypedFlag {
  readonly name: string;
  readonly value?: string | undefined;
}

/** Recognises `--output`, `--output=json`, `-o`, `-ojson` and `-qo`. Of several short flags it returns the last. */
function flagIn(word: string, flags: Entry['flags']): TypedFlag | undefined {
  const [, long, value] = /^--([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
  if (long !== undefined) return Object.hasOwn(flags, long) ? { name: long, value } : undefined;
  const [name, flag] = Object.entries(flags).find(([, { char }]) => char && word.startsWith(`-${char}`)) ?? [];
  if (name === undefined) return undefined;
  const rest = word.slice(2);
  if (rest === '') return { name };
  return flag?.isBoolean ? flagIn(`-${rest}`, flags) : { name, value: rest.replace(/^=/, '') };
}

/** Completion sets its own timeouts, and `--node` does not choose a cluster. */
const notPassed = ['timeout', 'dial-timeout', 'node'];

function connectionOf(values: ReadonlyMap<string, readonly string[]>): string[] {
  return [...values]
    .filter(([name]) => name in connectionFlags && !notPassed.includes(name))
    .map(([name, given]) => (given.length === 0 ? `--${name}` : `--${name}=${given.at(-1)}`));
}

/** Completes a value, or the last item of a list. @param prefix the part of the word before the value */
async function completeValue(input: Input | undefined, prefix: string, question: Question): Promise<Answer> {
  const { completes = [], separators } = input ?? {};
  if (completes === 'files' || completes === 'folders') return { paths: completes, prefix };
  const itemsOf = (value: string) => (separators === undefined ? [value] : value.split(new RegExp(`[${separators}]`)));
  const items = itemsOf(question.typed);
  const typed = items.pop() ?? '';
  const earlier = [...question.earlier.flatMap(itemsOf), ...items];
  const start = prefix + question.typed.slice(0, question.typed.length - typed.length);
  // A name from a cluster or a file must not become a flag, move the cursor, or split the list.
  const isSafe = (word: string) => /^[^-]/.test(word) && escapeControl(word) === word && itemsOf(word).length === 1;
  const candidates = await valuesOf(completes, { ...question, typed, earlier });
  const offers = [...new Map(candidates.map(({ word, description }) => [word, description]))]
    .filter(([word]) => word.startsWith(typed) && isSafe(word) && !earlier.includes(word))
    .map(([word, description]) => ({
      word: start + word,
      description: description && escapeControl(description),
      isOpen: separators !== undefined || /[=:]$/.test(word),
    }));
  return { offers };
}
