/**
 * Replaces the values that differ between runs by a name in angle brackets. Words, fields and types stay, so a number
 * that becomes a string or null still shows.
 */

const widthMax = 120;

/** Applied in this order to text, and to the strings of a document. */
const patterns: readonly (readonly [RegExp, string])[] = [
  // A node that stops may have entries in flight. The expected text of a constructed plan has this line.
  [/^ +\d+ entr.* never proven committed.*\n/gm, ''],
  // On a busy machine, the nodes of a cluster without zones look distant.
  [/^ +WRITE LATENCY .*\n +leader .*\n +beside the leader .*\n\n/gm, ''],
  [/\b\d{4}-\d\d-\d\dT[\d:]{8}(\.\d{3})?Z|\b\d{8}T\d{6}Z/g, '<iso-time>'],
  [/\b\d{4}-\d\d-\d\d \d\d:\d\d(:\d\dZ)?|\b\d\d:\d\d:\d\d\b/g, '<time>'],
  [/\b\d{4}-\d\d-\d\d\b/g, '<date>'],
  [/\b[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}\b/g, '<uuid>'],
  [/(?<=raftctl-)[\da-f]{16}-\d{8}T[\d.]{10}Z/g, '<id>-<iso-time>'],
  [/(?<=<iso-time>-n\d+)-s[\w.-]+?(?=\.snap)/g, '-<series>'],
  [/~[\w-]{22}/g, '~<digest>'],
  [/\b[\da-f]{64}\b/g, '<sha256>'],
  [/\b[\da-f]{32}\b/g, '<id>'],
  [/(?<=certs-|recovery-)[\da-f]{8,12}\b/g, '<id>'],
  [/(?<=incarnation |incarnation 1 -> |nodes have )\d{8,}/g, '<n>'],
  [/(?<=jumps to )\d+/g, '<n>'],
  [/(?<=^|PLAN +|change |revert )[\dA-HJKMNP-TV-Z]{12}\b/gm, '<change>'],
  [/[^\s(]+@\S+(?= \(not verified\))/g, '<user>'],
  [/127\.0\.0\.1:\d+/g, '127.0.0.1:<port>'],
  [/(?<=\b(?:term|[iI]ndex:?|last|commit|applied|process|transaction) )[1-9]\d*(\.\.\d+)?/g, '<n>'],
  [/(?<=^(?:TERM|INDEX|RECORDS|LOG) +)\d+(\.\.\d+)?/gm, '<n>'],
  [/(?<=index <n> -> )\d+/g, '<n>'],
  [/(?<=^TERMS +)\d+: \d+\.\.\d+( +\d+: \d+\.\.\d+)*/gm, '<n>: <n>'],
  [/(?<=^ID +)\d+-\d+$/gm, '<n>-<n>'],
  [/(?<=--if-config-index )(?!1\b)\d+/g, '<n>'],
  [/\b\d+(?= (?:entries|keys|records of the state|pages in use|records$|records, the hash)\b)(?<!1000)/gm, '<n>'],
  [/(?<!values of )\b\d+(\.\d)? (B|[KMGT]iB)\b/g, '<size>'],
  [/(?<![\w.])[+-]?(\d+(\.\d)? ?ms|\d+\.\ds|\d+m\d\ds)\b/g, '<duration>'],
  [/(?<![\w.])\d+(\.\d+)?\/s\b/g, '<rate>'],
  [/(?<=cpu |GENERATOR +)\d+%/g, '<share>'],
];

/** Columns of tables whose numbers vary. */
const varyingColumns =
  /^(INDEX|TERM|COMMIT|APPLIED|MATCH|NEXT|LOG-FIRST|LOG-LAST|RECORDS|DB|IN-USE|CPU|HASH|SHA256|KEYS)$/;
/** Fields with a position in the log. 0 means none, and stays. */
const positionFields = /^(seq|index|term|commit|applied|first|last|match|next|oldest|lastTransaction)$|Index(Before)?$/;
const measuredFields = /^(ms|bytes|rate|looks|records|readers|throughput|late)$|(Ms|Bytes|Share)$/;

/** Normalises the output of a command. @param isFixed the sentences have no measured values, as in a usage error */
export function normalise(output: string, placeholders: ReadonlyMap<string, string>, isFixed: boolean): string {
  let text = output;
  for (const [name, value] of placeholders) text = text.replaceAll(value, name);
  // An id of etcd has no leading zeros, so its padding varies.
  text = text.replace(/(?<=<id\d>) {3,}/g, '  ');
  const mask = (words: string) => (isFixed ? words : masked(words));
  if (text.startsWith('{\n')) return `${layOut(maskedJson(text, mask), '')}\n`;
  if (text.startsWith('{"')) {
    return text.replace(/^.+$/gm, (line) => oneLine(maskedJson(line, mask)));
  }
  const whole = text === '' || text.endsWith('\n') ? text : `${text}\n(no final newline)\n`;
  return isFixed
    ? whole
    : mask(whole).replace(/^ *[A-Z][A-Z\d/-]*(?: {2,}[A-Z][A-Z\d -]*)+\n(?:.*\S {2,}\S.*\n)+/gm, table);
}

function masked(text: string): string {
  // etcd's members are in the order of their ids, which depend on the ports.
  const ordered = text.replace(/infra\d( or infra\d)+/g, (names) => names.split(' or ').sort().join(' or '));
  return patterns.reduce((result, [pattern, name]) => result.replace(pattern, name), ordered);
}

/** Masks the varying columns of a table. Their widths vary too, so the table is aligned again. */
function table(text: string): string {
  const indent = /^ */.exec(text)?.[0];
  const [header = [], ...rows] = text
    .trim()
    .split('\n')
    .map((line) => line.trim().split(/ {2,}/));
  const varies = (at: number) => varyingColumns.test(header[at] ?? '');
  if (!text.includes('<') && !header.some((_, at) => varies(at))) return text;
  const all = [
    header,
    ...rows.map((row) => row.map((cell, at) => (varies(at) ? cell.replace(/^[\da-f.]+[KM]?/, '<n>') : cell))),
  ];
  const width = (at: number) => Math.max(...all.map((row) => row[at]?.length ?? 0));
  return all
    .map((row) => `${(indent + row.map((cell, at) => cell.padEnd(width(at))).join('  ')).trimEnd()}\n`)
    .join('');
}

/** A document whose leaves are already text. */
type Tree = string | { readonly brackets: '[]' | '{}'; readonly items: readonly (readonly [string, Tree])[] };

function maskedJson(json: string, mask: (text: string) => string): Tree {
  const treeOf = (value: unknown, field: string, parent: Readonly<Record<string, unknown>>): Tree => {
    if (Array.isArray(value)) {
      // The number of terms in a log depends on the elections.
      const items = (field === 'terms' ? value.slice(0, 1) : value).map((item) => ['', treeOf(item, '', {})] as const);
      const isIdList = items.every(([, item]) => /^\[?"<id\d>"/.test(oneLine(item)));
      if (isIdList) items.sort(([, a], [, b]) => oneLine(a).localeCompare(oneLine(b)));
      return { brackets: '[]', items };
    }
    if (typeof value === 'object' && value !== null) {
      const fields = Object.entries(value);
      const items = fields.map(
        ([name, item]) => [`"${name}": `, treeOf(item, name, Object.fromEntries(fields))] as const,
      );
      return { brackets: '{}', items };
    }
    if (typeof value === 'number' && isVarying(value, field, parent)) return '<n>';
    if (typeof value !== 'string') return JSON.stringify(value);
    if (field === 'clusterVersion') return JSON.stringify(value.replace(/^\d+\.\d+\.0$/, '<version>'));
    if (field === 'checksum') return JSON.stringify(value.replace(/^[\da-f]{8}$/, '<checksum>'));
    return JSON.stringify(field === 'observedAt' ? masked(value) : mask(value));
  };
  return treeOf(JSON.parse(json), '', {});
}

function isVarying(value: number, field: string, parent: Readonly<Record<string, unknown>>): boolean {
  if (field === 'value') return parent['unit'] === 'ms' || parent['id'] === 'storage';
  return measuredFields.test(field) || (value > 0 && positionFields.test(field));
}

function oneLine(tree: Tree): string {
  if (typeof tree === 'string') return tree;
  return tree.brackets[0] + tree.items.map(([label, item]) => label + oneLine(item)).join(', ') + tree.brackets[1];
}

/** Fills the lines, because a document with one field on each line is too long to read. */
function layOut(tree: Tree, indent: string, label = ''): string {
  const short = indent + label + oneLine(tree);
  if (typeof tree === 'string' || short.length < widthMax) return short;
  const lines: string[] = [];
  for (const [name, item] of tree.items) {
    const text = layOut(item, `${indent}  `, name);
    const joined = `${lines.at(-1)}, ${text.trimStart()}`;
    if (lines.length > 0 && !joined.includes('\n') && joined.length < widthMax) lines[lines.length - 1] = joined;
    else lines.push(text);
  }
  return `${indent}${label}${tree.brackets[0]}\n${lines.join(',\n')}\n${indent}${tree.brackets[1]}`;
}

/** The paths of the fields in a document's `data`, for results whose values and verdict depend on the machine. */
export function fieldsOf(json: string): string {
  const pathsOf = (value: unknown, path: string): string[] => {
    if (typeof value !== 'object' || value === null) return [path];
    return Object.entries(value).flatMap(([name, item]) => {
      const step = /^\d+$/.test(name) ? '[]' : `.${name}`;
      return pathsOf(item, path + step);
    });
  };
  const { kind, data } = JSON.parse(json) as { kind: string; data: unknown };
  return `${kind}: ${[...new Set(pathsOf(data, ''))].join(' ')}\n`;
}
