import { posix } from 'node:path';
import ts from 'typescript';
import { areaOf, lists } from './import-table.js';
import { isHandWritten, parse, type SourceTree } from './source-tree.js';

/** When an import is loaded: with the file, never, or on demand. */
type ImportKind = 'static' | 'type-only' | 'dynamic';

interface FoundImport {
  readonly specifier: string;
  readonly kind: ImportKind;
  readonly line: number;
}

/** Imports, dynamic imports, exports from elsewhere, import types and `require`, in the order of the text. */
function findImports(source: ts.SourceFile): FoundImport[] {
  const found: FoundImport[] = [];
  const add = (node: ts.Node, specifier: string, kind: ImportKind) =>
    found.push({ specifier, kind, line: source.getLineAndCharacterOfPosition(node.getStart(source)).line + 1 });

  const visit = (node: ts.Node): void => {
    if (ts.isImportDeclaration(node) && ts.isStringLiteral(node.moduleSpecifier))
      add(node, node.moduleSpecifier.text, isTypeOnlyImport(node) ? 'type-only' : 'static');
    else if (ts.isExportDeclaration(node) && node.moduleSpecifier && ts.isStringLiteral(node.moduleSpecifier))
      add(node, node.moduleSpecifier.text, node.isTypeOnly ? 'type-only' : 'static');
    else if (
      ts.isImportTypeNode(node) &&
      ts.isLiteralTypeNode(node.argument) &&
      ts.isStringLiteral(node.argument.literal)
    )
      add(node, node.argument.literal.text, 'type-only');
    else if (ts.isCallExpression(node) && isLoader(node.expression)) {
      const [argument] = node.arguments;
      add(node, argument && ts.isStringLiteralLike(argument) ? argument.text : '', 'dynamic');
    }
    ts.forEachChild(node, visit);
  };
  visit(source);
  return found;
}

function isTypeOnlyImport(node: ts.ImportDeclaration): boolean {
  return node.importClause?.isTypeOnly === true;
}

function isLoader(callee: ts.Expression): boolean {
  return callee.kind === ts.SyntaxKind.ImportKeyword || (ts.isIdentifier(callee) && callee.text === 'require');
}

/** The target of an import. */
type Target =
  | { readonly kind: 'file'; readonly path: string }
  | { readonly kind: 'package'; readonly name: string }
  | { readonly kind: 'nowhere' };

/** Resolves an import to its source. `./x.js`, `dist/x.js` and `dist/bundle/x.cjs` all stand for `x.ts`. */
function resolveImport(tree: SourceTree, from: string, specifier: string): Target {
  if (specifier === '' || specifier.startsWith('/')) return { kind: 'nowhere' };
  if (!specifier.startsWith('.')) return { kind: 'package', name: packageName(specifier) };
  const written = posix.join(posix.dirname(from), specifier).replace(/^dist\/(bundle\/)?/, '');
  const path = [written.replace(/\.c?js$/, '.ts'), written].find((candidate) => tree.has(candidate));
  return path === undefined ? { kind: 'nowhere' } : { kind: 'file', path };
}

function packageName(specifier: string): string {
  if (specifier.startsWith('node:')) return specifier;
  return specifier
    .split('/')
    .slice(0, specifier.startsWith('@') ? 2 : 1)
    .join('/');
}

/** Imports of hand-written files that the table does not allow. */
export function importViolations(tree: SourceTree): string[] {
  const violations: string[] = [];
  for (const file of tree.keys()) {
    if (!isHandWritten(file)) continue;
    for (const found of findImports(parse(tree, file))) {
      const reason = whyForbidden(tree, file, found);
      if (reason !== undefined) violations.push(`${file}:${found.line} ${reason}`);
    }
  }
  return violations;
}

function whyForbidden(tree: SourceTree, file: string, found: FoundImport): string | undefined {
  const area = areaOf(file);
  if (area === undefined) return 'is in no area of the import table';
  const target = resolveImport(tree, file, found.specifier);
  if (target.kind === 'nowhere') {
    // The path of a user's state machine is known only at run time.
    const isOpen = ['src/machine-loader', 'bin'].includes(area.path) || area.packages === '*';
    if (found.specifier === '' && isOpen) return undefined;
    return `import of '${found.specifier}' leads nowhere`;
  }
  if (target.kind === 'package') {
    if ([target.name, target.name.replace(/^node:.*/, 'node:*')].some((name) => lists(area.packages, name)))
      return undefined;
    return `${area.path} must not import the package ${target.name}`;
  }
  const other = areaOf(target.path);
  if (other === undefined) return `imports ${target.path}, which is in no area of the import table`;
  const folder = other.path.replace(/^src\//, '');
  if (other === area || lists(area.imports, folder)) return undefined;
  if (lists(area.onDemand, folder)) return found.kind === 'static' ? `must load ${other.path} on demand` : undefined;
  if (lists(area.types, folder)) return found.kind === 'type-only' ? undefined : `may use only types of ${other.path}`;
  return `${area.path} must not import ${other.path}`;
}

/** Packages that a file loads, directly or indirectly. */
export function loadedPackages(tree: SourceTree, entry: string): Set<string> {
  const packages = new Set<string>();
  const seen = new Set<string>();
  const waiting = [entry];
  for (let file = waiting.pop(); file !== undefined; file = waiting.pop()) {
    if (seen.has(file)) continue;
    seen.add(file);
    for (const { specifier, kind } of findImports(parse(tree, file))) {
      if (kind !== 'static') continue;
      const target = resolveImport(tree, file, specifier);
      if (target.kind === 'file') waiting.push(target.path);
      else if (target.kind === 'package') packages.add(target.name);
    }
  }
  return packages;
}

/** The files of the tree that a file imports, in any form. */
function importedFiles(tree: SourceTree, file: string): string[] {
  const targets = findImports(parse(tree, file)).map(({ specifier }) => resolveImport(tree, file, specifier));
  return [...new Set(targets.flatMap((target) => (target.kind === 'file' ? [target.path] : [])))];
}

/** Import cycles, as `a -> b -> a`. Type imports and dynamic imports count. */
export function importCycles(tree: SourceTree): string[] {
  const cycles: string[] = [];
  const visited = new Set<string>();
  const visit = (file: string, path: readonly string[]): void => {
    if (path.includes(file)) cycles.push([...path.slice(path.indexOf(file)), file].join(' -> '));
    if (visited.has(file)) return;
    visited.add(file);
    for (const next of importedFiles(tree, file).filter(isHandWritten)) visit(next, [...path, file]);
  };
  for (const file of tree.keys()) if (/^(src|commands)\//.test(file) && isHandWritten(file)) visit(file, []);
  return cycles;
}
