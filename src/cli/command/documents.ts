import { type RaftctlError, usageError } from '../../base/errors.js';
import type { ClusterView } from '../../client/index.js';
import { answers } from '../../diagnosis/members.js';
import type { MemberId, Observation } from '../../model/observation.js';
import { safeJson, unsafePattern } from '../../output/json.js';
import type { Warning } from '../../output/result.js';
import { type ColorChoice, colorChoices } from '../../output/style.js';
import { type OutputFormat, outputFormats, outputVariable } from './flags.js';

/** Which node answered, and how fresh the answer is. */
export interface Source {
  readonly node: MemberId;
  readonly consistency: 'local' | 'quorum' | 'leader';
  readonly term: number | null;
}

/** The cluster that answered. */
export interface ClusterIdentity {
  readonly id: string;
  readonly name: string;
  readonly incarnation: number;
}

/** The JSON or YAML document of every command. Within `raftctl/v1`, fields are only ever added. */
export type Envelope = ReturnType<typeof toEnvelope>;

interface Outcome {
  readonly kind: string;
  /** Null if the command failed before it had a result. */
  readonly data: unknown;
  readonly error: RaftctlError | undefined;
  /** Only a command that can change something has it. */
  readonly changed?: boolean | undefined;
  readonly source?: Source | undefined;
  readonly cluster?: ClusterIdentity | undefined;
  readonly warnings: readonly Warning[];
}

/** Wraps the outcome of a command in its document. */
export function toEnvelope(outcome: Outcome, observedAt: Date) {
  const exitCode = outcome.error?.exitCode ?? 0;
  return {
    apiVersion: 'raftctl/v1',
    kind: outcome.kind,
    ok: exitCode === 0,
    ...(outcome.changed !== undefined && { changed: outcome.changed }),
    exitCode,
    observedAt: observedAt.toISOString(),
    source: outcome.source ?? null,
    cluster: outcome.cluster ?? null,
    data: (outcome.data ?? null) as unknown,
    warnings: outcome.warnings,
    errors: outcome.error === undefined ? [] : [toErrorDocument(outcome.error)],
  };
}

function toErrorDocument({ code, message, facts, changed, retryable, leaderHint, hint }: RaftctlError) {
  return { code, message, facts, changed, retryable, leaderHint: leaderHint ?? null, hint: hint ?? null };
}

/** The member that an observation is based on, and its cluster. */
export function originOf({ cluster, leader, members }: Observation): {
  source: Source | undefined;
  cluster: ClusterIdentity;
} {
  const answering = members.filter(answers);
  const member = answering.find(({ id }) => id === leader?.id) ?? answering[0];
  return {
    source: member && { node: member.id, consistency: 'local', term: member.term ?? null },
    cluster: { id: cluster.id, name: cluster.name, incarnation: cluster.incarnation ?? 0 },
  };
}

/** The node that a view is based on. */
export function sourceOf(view: ClusterView): Source | undefined {
  const status = view.leader ?? view.nodes.find((node) => node.status !== undefined)?.status;
  return status && { node: status.id, consistency: 'local', term: status.hardState?.term ?? null };
}

/** The cluster that a view shows. */
export function identityOf({ clusterId, name, incarnation }: ClusterView): ClusterIdentity {
  return { id: clusterId, name, incarnation };
}

/** Values of the output flags. */
export interface OutputFlags {
  readonly json?: boolean | undefined;
  readonly quiet?: boolean | undefined;
  readonly output?: OutputFormat | undefined;
  readonly color?: ColorChoice | undefined;
  readonly 'no-color'?: boolean | undefined;
}

/** The output format. Flags override the variable. */
export function outputFormatOf({ json, quiet, output }: OutputFlags, env: NodeJS.ProcessEnv): OutputFormat {
  if (json) return 'json';
  if (quiet && (output ?? 'table') === 'table') return 'quiet';
  return output ?? outputFormats.find((name) => name === env[outputVariable]) ?? 'table';
}

/** @throws RaftctlError E_USAGE if RAFTCTL_OUTPUT names an unknown format */
export function refuseUnknownFormat({ [outputVariable]: exported }: NodeJS.ProcessEnv): void {
  if (!exported || outputFormats.some((name) => name === exported)) return;
  throw usageError(`${outputVariable}: "${exported}" is not one of ${outputFormats.join(', ')}`);
}

/** Combines `--color` and `--no-color`. */
export function colorChoiceOf({ color, 'no-color': none }: OutputFlags): ColorChoice {
  return none ? 'never' : (color ?? 'auto');
}

/** Finds the output flags without the parser, so that a parse error is printed in the requested format too. */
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

/** Whether the format is meant for programs. */
export function isDocument(format: OutputFormat): format is 'json' | 'yaml' | 'ndjson' {
  return format === 'json' || format === 'yaml' || format === 'ndjson';
}

/** Serializes a document, with a final newline. */
export async function documentText(document: unknown, format: 'json' | 'yaml' | 'ndjson'): Promise<string> {
  if (format !== 'yaml') {
    const indent = format === 'json' ? 2 : undefined;
    return `${stringifyWithRaw(document, (whole, replacer) => JSON.stringify(whole, replacer, indent))}\n`;
  }
  const { stringify } = await import('yaml');
  // JSON is YAML too, so raw values stay as they are.
  return stringifyWithRaw(document, (whole, replacer) =>
    stringify(whole, (field, value) => replacer(field, quotedIfStored(field, value)), { aliasDuplicateObjects: false }),
  );
}

/** The fields that may hold a stored key or value. */
const storedFields: ReadonlySet<unknown> = new Set(['key', 'value', 'prefix', 'name', 'data', 'result']);
const plainWord = /^(?!(?:y|n|yes|no|on|off|true|false|null|e[-\d]+)$)[a-z/][\w/.-]*$/i;

/** Without quotes, a reader of YAML 1.1 takes `no` for false, and `12:30` for 750. */
function quotedIfStored(field: unknown, value: unknown): unknown {
  const needsQuotes = storedFields.has(field) && typeof value === 'string' && !plainWord.test(value);
  return needsQuotes ? new RawJson(JSON.stringify(value)) : value;
}

/** JSON text that is copied into documents unparsed. Parsing would round numbers with more than 16 digits. */
export class RawJson {
  readonly text: string;

  constructor(text: string) {
    this.text = safeJson(text);
  }

  /** The value on one line. In JSON, a newline is always insignificant whitespace. */
  get line(): string {
    return this.text.replace(/\s+/g, (space) => (/[\r\n]/.test(space) ? ' ' : space)).trim();
  }
}

type Stringify = (document: unknown, replacer: (key: string, value: unknown) => unknown) => string;

/**
 * Serializes a document that contains `RawJson`. `JSON.rawJSON` takes no objects or arrays, so each raw value is first
 * written as a unique placeholder.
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

/** The literal text for a raw value, or for a string that needs extra escaping. */
function rawLineOf(value: unknown): string | undefined {
  if (value instanceof RawJson) return value.line;
  return typeof value === 'string' && value.search(unsafePattern) >= 0 ? safeJson(JSON.stringify(value)) : undefined;
}
