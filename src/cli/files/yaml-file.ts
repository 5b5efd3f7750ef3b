import { normalizeEndpoint } from '../../base/address.js';
import { messageOf, RaftctlError } from '../../base/errors.js';
import { type InputFileRules, readInputText } from './read-file.js';

/** Path to a part of a document. */
export type Place = readonly (string | number)[];
/** Throws an error that names the line of a place. */
export type Refuse = (place: Place, why: string) => never;

/** The content of a YAML file, and a function to reject a part of it. */
export interface YamlFile {
  readonly value: unknown;
  readonly refuse: Refuse;
}

interface YamlOptions extends Pick<InputFileRules, 'check'> {
  readonly hint?: string;
  /** `failsafe` keeps every scalar as its text. */
  readonly schema?: 'core' | 'failsafe';
}

/** The parser needs about a second for this size. */
const yamlBytesMax = 1024 * 1024;

const bracketsMax = 100;
const tooManyColumns = /^(?: |[-?:] ){200}/m;

/**
 * The parser is recursive. If V8 must compile a regular expression on a nearly full stack, it aborts the process
 * instead of throwing. So the depth is checked first.
 */
function isTooDeep(text: string): boolean {
  let open = 0;
  for (const [bracket] of text.matchAll(/[[\]{}]/g)) {
    open = bracket === '[' || bracket === '{' ? open + 1 : Math.max(0, open - 1);
    if (open > bracketsMax) return true;
  }
  return tooManyColumns.test(text);
}

/**
 * Reads one YAML document. It refuses duplicate keys, and aliases, which can expand to a huge value.
 * @throws RaftctlError E_USAGE with file, line and `hint`
 */
export async function readYaml(path: string, { hint, check, schema = 'core' }: YamlOptions): Promise<YamlFile> {
  const text = await readInputText(path, { bytesMax: yamlBytesMax, check });
  const { isNode, LineCounter, parseDocument } = await import('yaml');
  const refusal = (line: number, why: string, cause?: unknown) =>
    new RaftctlError('E_USAGE', `${path}, line ${line}: ${why}`, { hint, cause });
  if (isTooDeep(text)) throw refusal(1, 'it is nested too deep');
  const lines = new LineCounter();
  const lineAt = (offset: number) => lines.linePos(offset).line;
  try {
    const document = parseDocument(text, { lineCounter: lines, schema });
    const [problem] = document.errors;
    if (problem !== undefined) {
      throw refusal(lineAt(problem.pos[0]), problem.message.replace(/ at line \d[\s\S]*$/, ''), problem);
    }
    /** Names the line of the innermost part of the path that exists. */
    const refuse: Refuse = (place, why) => {
      const around = place.map((_, at) => place.slice(0, place.length - at));
      const node = around.map((part) => document.getIn(part, true)).find(isNode);
      throw refusal(lineAt(node?.range?.[0] ?? 0), why);
    };
    return { value: document.toJS({ maxAliasCount: 0 }), refuse };
  } catch (thrown) {
    if (thrown instanceof RaftctlError) throw thrown;
    throw refusal(1, messageOf(thrown), thrown);
  }
}

/** Whether a value is an object, and not an array. */
export function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Whether objects and arrays are nested in more than `levels` levels. */
export function isDeeperThan(levels: number, value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return levels === 0 || Object.values(value).some((part) => isDeeperThan(levels - 1, part));
}

/** Requires a mapping that has only known fields. */
export function fieldsOf(value: unknown, known: readonly string[], place: Place, refuse: Refuse) {
  if (!isMapping(value)) {
    return refuse(place, `${place.length === 0 ? 'it' : place.join('.')} must have the fields ${known.join(', ')}`);
  }
  const extra = Object.keys(value).find((name) => !known.includes(name));
  if (extra !== undefined) refuse([...place, extra], `there is no field "${extra}"; there are ${known.join(', ')}`);
  return value;
}

/** Requires a string or nothing. */
export function textOf(value: unknown, place: Place, refuse: Refuse): string | undefined {
  if (value === undefined || value === null) return undefined;
  return typeof value === 'string' ? value : refuse(place, `${place.at(-1)} must be a string; put it in quotes`);
}

/** Requires a valid endpoint, and normalizes it. */
export function endpointAt(endpoint: string, place: Place, refuse: Refuse): string {
  try {
    return normalizeEndpoint(endpoint);
  } catch (thrown) {
    return refuse(place, messageOf(thrown));
  }
}
