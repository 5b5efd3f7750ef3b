import type { CST, Document, ErrorCode } from 'yaml';
import { normalizeEndpoint } from '../base/address.js';
import { messageOf, RaftctlError } from '../base/errors.js';
import { lineOf, strayIn } from '../base/pasted-text.js';
import { documentFormatOf, type Format, wrongFormat } from './formats.js';
import { readInputText } from './read-file.js';
import { type InputFileRules, inputName } from './read-input.js';

/** Path to a part of a document. */
export type Place = readonly (string | number)[];
/** Throws an error that names the line of a place. */
export type Refuse = (place: Place, why: string) => never;

/** The content of a YAML file, and a function to reject a part of it. */
export interface YamlFile {
  /** Every scalar is its text, or null. So `id: 1` and `id: "1"` are the same, and `001` keeps its zeros. */
  readonly value: unknown;
  readonly refuse: Refuse;
}

interface YamlOptions extends Pick<InputFileRules, 'check'> {
  readonly wanted: Format;
  readonly hint?: string;
  /**
   * The file belongs to a program that reads it with Go's library. Aliases and `<<` then work, and only the first
   * document counts. The file may hold secrets, so no error shows any of its text.
   */
  readonly isForeign?: boolean;
}

type Yaml = typeof import('yaml');
type Refusal = (offset: number, why: string) => RaftctlError;

export const yamlBytesMax = 1024 * 1024;
/** The time to parse grows with the tokens. A line with a key and a value has about eight. */
export const tokensMax = 100_000;
/** The parser is recursive. On a nearly full stack, V8 may abort the process instead of throwing. */
export const levelsMax = 100;
/** Nested aliases can expand to a huge value. */
const aliasesMax = 1000;

/**
 * Reads one YAML document. It refuses duplicate keys. It also refuses aliases in our own files, which have no use for them.
 * @throws RaftctlError E_USAGE with file, line and `hint`
 */
export async function readYaml(
  path: string,
  { wanted, hint, check, isForeign = false }: YamlOptions,
): Promise<YamlFile> {
  const read = await readInputText(path, wanted.name, { bytesMax: yamlBytesMax, check });
  // In YAML a carriage return ends a line, but the library would continue a comment past it.
  const text = read.replace(/\r\n?/g, '\n');
  const yaml = await import('yaml');
  const refusal: Refusal = (offset, why) => {
    const format = documentFormatOf(text);
    if (format !== undefined && format !== wanted) return wrongFormat(path, format, wanted.name);
    return new RaftctlError('E_USAGE', `${inputName(path)}, line ${lineOf(text, offset)}: ${why}`, { hint });
  };
  // UTF-16 without a byte order mark is valid UTF-8, and so are the zeros that a crash leaves in a file.
  if (text.includes('\0'))
    throw refusal(text.indexOf('\0'), 'it has a zero byte: it is UTF-16, or damaged. Save it as UTF-8');
  const document = onlyDocument(yaml, text, refusal, isForeign);
  refuseRepeats(yaml, document, refusal, isForeign);
  /** Names the line of the innermost part of the path that exists. */
  const refuse: Refuse = (place, why) => {
    const around = place.map((_, at) => place.slice(0, place.length - at));
    const node = around.map((part) => document.getIn(part, true)).find(yaml.isNode);
    throw refusal(node?.range?.[0] ?? 0, why);
  };
  try {
    return { value: document.toJS({ maxAliasCount: aliasesMax }), refuse };
  } catch {
    return refuse([], 'its aliases expand too far, or << merges a value that is not a mapping');
  }
}

/** The library's own messages quote the text, which is a secret if the file has one, or was named by mistake. */
const syntaxProblems: Partial<Record<ErrorCode, string>> = {
  BAD_INDENT: 'its indentation is wrong, or a bracket is not closed',
  TAB_AS_INDENT: 'it is indented with a tab',
  MISSING_CHAR: 'a quote, a bracket, a colon or a space is missing',
  BAD_DQ_ESCAPE: 'a backslash in double quotes begins no escape',
};

function onlyDocument(yaml: Yaml, text: string, refusal: Refusal, isForeign: boolean): Document {
  const composer = new yaml.Composer({
    schema: 'failsafe',
    customTags: ['null'],
    resolveKnownTags: false,
    stringKeys: true,
    merge: isForeign,
    logLevel: 'error',
    // The library compares each key with all earlier ones.
    uniqueKeys: false,
  });
  const documents = [
    ...composer.compose(tokensOf(yaml, text, refusal), true, text.length).take(isForeign ? 1 : Infinity),
  ];
  const [problem] = documents.flatMap(({ errors }) => errors);
  if (problem !== undefined) {
    const [at] = problem.pos;
    const stray = strayIn(text.slice(text.lastIndexOf('\n', at) + 1, text.indexOf('\n', at) + 1 || undefined));
    throw refusal(at, stray?.problem ?? syntaxProblems[problem.code] ?? 'it is not valid YAML');
  }
  // Templates leave empty documents around their `---`.
  const [first, second] = documents.filter(({ contents }) => !yaml.isScalar(contents) || contents.value !== null);
  if (second !== undefined) throw refusal(second.range[0], 'a second document begins here, and only one is read');
  return first ?? documents[0]!;
}

/** Without quotes, YAML takes these for a part of a key or a value, although the writer meant them as syntax. */
const strayAsSyntax =
  /(?:^|[:\n-] *)[\u00a0\u2007\u202f\u200b\u2060\ufeff]|[\u00a0\u2007\u202f\u200b\u2060\ufeff]$|^[\u2018-\u201f]|^[\u2013\u2014\u2022] |(?:^|\n)```/;

/** Whether a string must be written in quotes, so that `readYaml` accepts it. */
export const needsQuotes = (text: string): boolean => strayAsSyntax.test(text);

/** Parses token by token, and stops at the first that exceeds a limit. */
function* tokensOf(yaml: Yaml, text: string, refusal: Refusal): Generator<CST.Token> {
  const parser = new yaml.Parser();
  let count = 0;
  let previous = '';
  for (const token of new yaml.Lexer().lex(text)) {
    // Each escape may become an error of its own, so it counts too.
    count += token.startsWith('"') ? token.split('\\').length : 1;
    if (count > tokensMax) throw refusal(parser.offset, `the file is too long: it has over ${tokensMax} YAML tokens`);
    if (parser.stack.length > levelsMax) throw refusal(parser.offset, 'it is nested too deep');
    const stray = previous === yaml.CST.SCALAR && needsQuotes(token) ? strayIn(token) : undefined;
    if (stray !== undefined) throw refusal(parser.offset + stray.offset, stray.problem);
    previous = token;
    yield* parser.next(token);
  }
  yield* parser.end();
}

function refuseRepeats(yaml: Yaml, document: Document, refusal: Refusal, isForeign: boolean): void {
  yaml.visit(document, {
    Alias(_, alias) {
      const at = alias.range?.[0] ?? 0;
      if (!isForeign) throw refusal(at, 'aliases are not read; write the value itself');
      if (alias.resolve(document) === undefined) throw refusal(at, 'an alias has no anchor');
    },
    Map(_, { items }) {
      const seen = new Set<unknown>();
      for (const key of items.map((pair) => pair.key).filter(yaml.isScalar)) {
        const name = isForeign ? 'this one' : `"${key.value}"`;
        if (seen.has(key.value)) throw refusal(key.range?.[0] ?? 0, `keys must be unique: ${name} is repeated`);
        seen.add(key.value);
      }
    },
  });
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
  return typeof value === 'string' ? value : refuse(place, `${place.at(-1)} must be a string, not a list or a mapping`);
}

/** Undefined unless the value is `true` or `false`, in any case. */
export function booleanOf(value: unknown): boolean | undefined {
  return typeof value === 'string' && /^(?:true|false)$/i.test(value) ? value.toLowerCase() === 'true' : undefined;
}

/** Requires a valid endpoint, and normalizes it. */
export function endpointAt(endpoint: string, place: Place, refuse: Refuse): string {
  try {
    return normalizeEndpoint(endpoint);
  } catch (thrown) {
    return refuse(place, messageOf(thrown));
  }
}
