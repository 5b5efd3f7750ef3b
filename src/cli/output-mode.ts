import { RaftctlError } from '../base/errors.js';
import { type OutputFormat, outputFormats, outputVariable } from './command/flags.js';
import { stringifyWithRaw } from './raw-json.js';
import { type ColorChoice, colorChoices } from './terminal/style.js';

/** Flags that were typed and say how to print. */
export interface OutputFlags {
  readonly json?: boolean | undefined;
  readonly quiet?: boolean | undefined;
  readonly output?: OutputFormat | undefined;
  readonly color?: ColorChoice | undefined;
  readonly 'no-color'?: boolean | undefined;
}

/** Form of the result: what is typed goes before the variable. */
export function outputFormatOf({ json, quiet, output }: OutputFlags, env: NodeJS.ProcessEnv): OutputFormat {
  if (json) return 'json';
  if (quiet && (output ?? 'table') === 'table') return 'quiet';
  return output ?? outputFormats.find((name) => name === env[outputVariable]) ?? 'table';
}

/** For a command whose form comes from the variable. @throws RaftctlError E_USAGE if it names none */
export function refuseUnknownFormat({ [outputVariable]: exported }: NodeJS.ProcessEnv): void {
  if (!exported || outputFormats.some((name) => name === exported)) return;
  throw new RaftctlError('E_USAGE', `${outputVariable}: "${exported}" is not one of ${outputFormats.join(', ')}`);
}

/** When to use colour, as it was typed. */
export function colorChoiceOf({ color, 'no-color': none }: OutputFlags): ColorChoice {
  return none ? 'never' : (color ?? 'auto');
}

/**
 * The output flags as far as raw arguments show them: for when the arguments cannot be parsed, because the failure must be written in that form
 * too.
 */
export function guessOutputFlags(argv: readonly string[]): OutputFlags {
  const end = argv.indexOf('--');
  const args = end === -1 ? argv : argv.slice(0, end);
  const has = (...names: string[]) => names.some((name) => args.includes(name));
  const given = <Value extends string>(pattern: RegExp, values: readonly Value[]) =>
    args.flatMap((arg, place) => {
      const [flag, value] = pattern.exec(arg) ?? [];
      const word = value || args[place + 1];
      return flag === undefined ? [] : values.filter((name) => name === word);
    })[0];
  return {
    json: has('--json'),
    quiet: has('-q', '--quiet'),
    output: given(/^(?:--output|-o)=?(.*)$/, outputFormats),
    color: given(/^--color=?(.*)$/, colorChoices),
    'no-color': has('--no-color'),
  };
}

/** Whether the form is one for programs: then the envelope is written, whatever happens. */
export function isDocument(format: OutputFormat): format is 'json' | 'yaml' | 'ndjson' {
  return format === 'json' || format === 'yaml' || format === 'ndjson';
}

/** Writes a document in its form, with a line end. */
export async function documentText(document: unknown, format: 'json' | 'yaml' | 'ndjson'): Promise<string> {
  if (format !== 'yaml') {
    const indent = format === 'json' ? 2 : undefined;
    return `${stringifyWithRaw(document, (whole, replacer) => JSON.stringify(whole, replacer, indent))}\n`;
  }
  const { stringify } = await import('yaml');
  // JSON is YAML too, so raw values stay as they are.
  return stringifyWithRaw(document, (whole, replacer) => stringify(whole, replacer, { aliasDuplicateObjects: false }));
}
