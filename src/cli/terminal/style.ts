/** Colours of text for people. Red says that something acts now, yellow that a margin is gone; a word or a sign says so too. */
export interface Style {
  bold(text: string): string;
  dim(text: string): string;
  red(text: string): string;
  yellow(text: string): string;
}

/** When colour may be asked for on the command line. */
export const colorChoices = ['auto', 'always', 'never'] as const;
/** Whether and when colour was asked for on the command line. */
export type ColorChoice = (typeof colorChoices)[number];

const same = (text: string) => text;

/** No colour at all. */
export const plainStyle: Style = { bold: same, dim: same, red: same, yellow: same };

/**
 * Whether a stream gets colour: the command line decides, then `NO_COLOR` and `RAFTCTL_NO_COLOR`, then `FORCE_COLOR`, and then whether the
 * stream is a terminal that knows colour.
 */
export function wantsColor(choice: ColorChoice, isTTY: boolean, env: NodeJS.ProcessEnv): boolean {
  if (choice !== 'auto') return choice === 'always';
  if (env['NO_COLOR'] || !/^(?:|0|false|no?)$/i.test(env['RAFTCTL_NO_COLOR'] ?? '')) return false;
  const forced = env['FORCE_COLOR'];
  if (forced !== undefined && forced !== '') return forced !== '0';
  return isTTY && env['TERM'] !== 'dumb';
}

/** The colours themselves, loaded only where they are wanted. */
export async function loadStyle(color: boolean): Promise<Style> {
  if (!color) return plainStyle;
  const { Chalk } = await import('chalk');
  const chalk = new Chalk({ level: 1 });
  return {
    bold: (text) => chalk.bold(text),
    dim: (text) => chalk.dim(text),
    red: (text) => chalk.red(text),
    yellow: (text) => chalk.yellow(text),
  };
}

// Control characters, and the ones that turn the direction of writing: a value may not move the cursor nor hide what stands beside it.
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
const unsafePattern = /[\u0000-\u001f\u007f-\u009f\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

/** Makes stored text safe to show: control characters become `\n`, `\t` or `\u{…}`. */
export function escapeControl(text: string): string {
  return text.replace(unsafePattern, (character) => {
    if (character === '\n') return '\\n';
    if (character === '\t') return '\\t';
    return `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`;
  });
}

/** Names and values below each other, the values aligned; values are made safe to show. */
export function factsText(facts: readonly (readonly [name: string, value: string])[]): string {
  const width = Math.max(0, ...facts.map(([name]) => name.length));
  return facts.map(([name, value]) => `${name.padEnd(width)}  ${escapeControl(value)}`.trimEnd()).join('\n');
}

/** Whether the locale says that text is UTF-8, by the first of the variables that counts and is set. */
export function isUtf8(env: NodeJS.ProcessEnv): boolean {
  const locale = env['LC_ALL'] || env['LC_CTYPE'] || env['LANG'] || '';
  return /utf-?8/i.test(locale);
}
