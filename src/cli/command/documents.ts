import { RaftctlError } from '../../base/errors.js';
import type { ClusterView } from '../../client/index.js';
import { type ColorChoice, colorChoices } from '../terminal/style.js';
import { type OutputFormat, outputFormats, outputVariable } from './flags.js';

/** Which node answered, and how fresh the answer is. */
export interface Source {
  readonly node: number;
  readonly consistency: 'local' | 'quorum' | 'leader';
  readonly term: number | null;
}

/** The cluster that answered. */
export interface ClusterIdentity {
  readonly id: string;
  readonly name: string;
  readonly incarnation: number;
}

/** Something that is not an error and should be known. */
export interface Warning {
  readonly code: string;
  readonly message: string;
  readonly nodes?: readonly number[];
}

/** The document that every command writes for programs, on success and on failure. Within `raftctl/v1` fields are only added. */
export interface Envelope {
  readonly apiVersion: 'raftctl/v1';
  readonly kind: string;
  readonly ok: boolean;
  readonly exitCode: number;
  /** RFC 3339, UTC. */
  readonly observedAt: string;
  readonly source: Source | null;
  readonly cluster: ClusterIdentity | null;
  readonly data: unknown;
  readonly warnings: readonly Warning[];
  readonly errors: readonly ErrorDocument[];
}

/** An error as programs read it. */
export interface ErrorDocument {
  readonly code: string;
  readonly message: string;
  readonly facts: readonly string[];
  readonly changed: 'no' | 'yes' | 'unknown';
  readonly retryable: boolean;
  readonly leaderHint: { readonly id: number; readonly address: string; readonly term: number } | null;
  readonly hint: string | null;
}

/** What is known at the end of a command. */
export interface Outcome {
  readonly kind: string;
  /** Null where the command failed before there was any. */
  readonly data: unknown;
  readonly error: RaftctlError | undefined;
  readonly source: Source | undefined;
  readonly cluster: ClusterIdentity | undefined;
  readonly warnings: readonly Warning[];
}

/** The envelope around an outcome. */
export function toEnvelope(outcome: Outcome, observedAt: Date): Envelope {
  const exitCode = outcome.error?.exitCode ?? 0;
  return {
    apiVersion: 'raftctl/v1',
    kind: outcome.kind,
    ok: exitCode === 0,
    exitCode,
    observedAt: observedAt.toISOString(),
    source: outcome.source ?? null,
    cluster: outcome.cluster ?? null,
    data: outcome.data ?? null,
    warnings: outcome.warnings,
    errors: outcome.error === undefined ? [] : [toErrorDocument(outcome.error)],
  };
}

/** An error as it stands in the envelope. */
export function toErrorDocument(error: RaftctlError): ErrorDocument {
  return {
    code: error.code,
    message: error.message,
    facts: error.facts,
    changed: error.changed,
    retryable: error.retryable,
    leaderHint: error.leaderHint ?? null,
    hint: error.hint ?? null,
  };
}

/** Who answered for a view. */
export function sourceOf(view: ClusterView): Source | undefined {
  const status = view.leader ?? view.nodes.find((node) => node.status !== undefined)?.status;
  return status && { node: status.id, consistency: 'local', term: status.hardState?.term ?? null };
}

/** Which cluster a view is of. */
export function identityOf({ clusterId, name, incarnation }: ClusterView): ClusterIdentity {
  return { id: clusterId, name, incarnation };
}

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

// What JSON.stringify leaves alone and a terminal obeys: control characters, and those that turn the direction of writing.
const unsafePattern = /[\u007f-\u009f\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

/** The same JSON, safe to show on a terminal. Such characters can only stand in its strings. */
export function safeJson(text: string): string {
  return text.replace(unsafePattern, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/**
 * A JSON text that goes into documents as it is. A stored value must not be read on the way: JSON's numbers have any number of digits, the
 * runtime's have sixteen.
 */
export class RawJson {
  readonly text: string;

  constructor(text: string) {
    this.text = safeJson(text);
  }

  /** The same value in one line: within a JSON text, line ends stand only where they mean nothing. */
  get line(): string {
    return this.text.replace(/\s*[\r\n]\s*/g, ' ').trim();
  }
}

/** Makes a text of a document, with what each key and value is replaced by on the way. */
export type Stringify = (document: unknown, replacer: (key: string, value: unknown) => unknown) => string;

/**
 * The text of a document in which the raw values stand unread. Each is first written as a mark that nothing else in the document can hold,
 * because JSON.stringify of Node 20 takes no raw text.
 */
export function stringifyWithRaw(document: unknown, stringify: Stringify): string {
  let mark = '';
  const lines: string[] = [];
  const text = stringify(document, (_key, value) => {
    const line = rawLineOf(value);
    if (line === undefined) return value;
    mark ||= `raw-${crypto.randomUUID()}-`;
    return `${mark}${lines.push(line) - 1}`;
  });
  if (lines.length === 0) return text;
  return text.replace(new RegExp(`"?${mark}(\\d+)"?`, 'g'), (_mark, place: string) => lines[Number(place)] ?? '');
}

/** What stands in the document as it is: raw values, and texts that would not be safe to show otherwise. */
function rawLineOf(value: unknown): string | undefined {
  if (value instanceof RawJson) return value.line;
  return typeof value === 'string' && value.search(unsafePattern) >= 0 ? safeJson(JSON.stringify(value)) : undefined;
}
