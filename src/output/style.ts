/** Colours. Red marks a critical problem, yellow a lost margin, and cyan a chart. Colour is never the only marker. */
export type Style = Readonly<Record<'bold' | 'cyan' | 'dim' | 'red' | 'yellow', (text: string) => string>>;

export const colorChoices = ['auto', 'always', 'never'] as const;
/** A value of `--color`. */
export type ColorChoice = (typeof colorChoices)[number];

const same = (text: string) => text;

/** No colour at all. */
export const plainStyle: Style = { bold: same, cyan: same, dim: same, red: same, yellow: same };

/** Whether a stream gets colour. Precedence: flags, `NO_COLOR` and `RAFTCTL_NO_COLOR`, `FORCE_COLOR`, the terminal. */
export function wantsColor(choice: ColorChoice, isTTY: boolean, env: NodeJS.ProcessEnv): boolean {
  if (choice !== 'auto') return choice === 'always';
  if (env['NO_COLOR'] || !/^(?:|0|false|no?)$/i.test(env['RAFTCTL_NO_COLOR'] ?? '')) return false;
  const forced = env['FORCE_COLOR'];
  if (forced !== undefined && forced !== '') return forced !== '0';
  return isTTY && env['TERM'] !== 'dumb';
}

/** Loads chalk only if colour is wanted. */
export async function loadStyle(color: boolean): Promise<Style> {
  if (!color) return plainStyle;
  const { Chalk } = await import('chalk');
  return new Chalk({ level: 1 });
}

// Control and text-direction characters. A stored value must not move the cursor or hide other text.
// biome-ignore lint/suspicious/noControlCharactersInRegex: the pattern must match them
const unsafePattern = /[\u0000-\u001f\u007f-\u009f\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

/** Makes stored text safe to show: control characters become `\n`, `\t` or `\u{…}`. */
export function escapeControl(text: string): string {
  return text.replace(unsafePattern, (character) => {
    if (character === '\n') return '\\n';
    if (character === '\t') return '\\t';
    return `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`;
  });
}

/** Two aligned columns of names and values. The values are escaped. */
export function factsText(facts: readonly (readonly [name: string, value: string])[]): string {
  const width = Math.max(0, ...facts.map(([name]) => name.length));
  return facts.map(([name, value]) => `${name.padEnd(width)}  ${escapeControl(value)}`.trimEnd()).join('\n');
}

/** Whether the locale uses UTF-8. */
export function isUtf8(env: NodeJS.ProcessEnv): boolean {
  const locale = env['LC_ALL'] || env['LC_CTYPE'] || env['LANG'] || '';
  return /utf-?8/i.test(locale);
}
