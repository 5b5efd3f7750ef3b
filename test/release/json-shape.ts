/** Lists the fields that a type has as JSON. */
import ts from 'typescript';

/** The types and the fixed words of the values at one path. */
interface Field {
  readonly types: Set<string>;
  readonly words: Set<string>;
}

/**
 * A line for each field, such as `.nodes[].term: null|number`, where `absent` is a type too. Each word of an enumeration
 * has its own line, `.health = "degraded"`, so that a new word loses no line.
 */
export function jsonShape(checker: ts.TypeChecker, type: ts.Type): string[] {
  const fields = new Map<string, Field>();

  /** Several types mean that the value is one of them. */
  function visit(path: string, types: readonly ts.Type[], parents: readonly ts.Type[]): void {
    const field = fields.getOrInsert(path, { types: new Set(), words: new Set() });
    const [objects, items]: [ts.Type[], ts.Type[]] = [[], []];
    for (const one of types.flatMap((either) => (either.isUnion() ? either.types : either))) {
      if (one.flags & ts.TypeFlags.Never) continue;
      const name = nameOf(checker, one);
      field.types.add(name);
      if (one.isStringLiteral()) field.words.add(one.value);
      // A type that contains itself is listed once.
      if (parents.includes(one)) continue;
      if (name === 'array') items.push(checker.getIndexTypeOfType(one, ts.IndexKind.Number)!);
      if (name === 'object') objects.push(one);
    }
    if (items.length > 0) visit(`${path}[]`, items, parents);
    const inner = [...parents, ...objects];
    for (const name of new Set(objects.flatMap((one) => one.getProperties().map(({ name }) => name)))) {
      const properties = objects.map((one) => one.getProperty(name));
      const values = properties.map((one) => (one ? checker.getTypeOfSymbol(one) : checker.getUndefinedType()));
      visit(`${path}.${name}`, values, inner);
    }
    const values = objects.flatMap((one) => checker.getIndexInfosOfType(one).map((index) => index.type));
    if (values.length > 0) visit(`${path}.*`, values, inner);
  }

  visit('', [type], []);
  return [...fields].flatMap(([path, { types, words }]) => [
    ...(types.size === 0 || [...types].join() === 'absent' ? [] : [`${path || '.'}: ${[...types].sort().join('|')}`]),
    ...[...words].map((word) => `${path} = ${JSON.stringify(word)}`),
  ]);
}

/** `unknown` for a type that says nothing about its JSON, or that has no JSON. */
function nameOf(checker: ts.TypeChecker, type: ts.Type): string {
  if (type.flags & ts.TypeFlags.VoidLike) return 'absent';
  if (type.flags & ts.TypeFlags.Null) return 'null';
  if (type.flags & ts.TypeFlags.BooleanLike) return 'boolean';
  if (type.flags & ts.TypeFlags.NumberLike) return 'number';
  if (type.flags & ts.TypeFlags.StringLike || type.symbol?.name === 'Date') return 'string';
  if (type.symbol?.name === 'RawJson') return 'json';
  if (checker.isArrayLikeType(type) && !(type.flags & ts.TypeFlags.Any)) return 'array';
  const isObject = type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection);
  const hasMethods = type.getProperties().some(({ flags }) => flags & ts.SymbolFlags.Method);
  return isObject && !hasMethods && type.getCallSignatures().length === 0 ? 'object' : 'unknown';
}
