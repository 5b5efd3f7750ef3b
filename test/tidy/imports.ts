import { posix } from 'node:path';
import ts from 'typescript';
import { areaOf, type ImportForm } from './import-table.js';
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
export type Target =
  | { readonly kind: 'file'; readonly path: string }
  | { readonly kind: 'package'; readonly name: string }
  | { readonly kind: 'nowhere' };

/** Resolves an import to its source. `./x.js`, `dist/x.js` and `dist/bundle/x.cjs` all stand for `x.ts`. */
export function resolveImport(tree: SourceTree, from: string, specifier: string): Target {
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
    const isOpen = ['src/daemon', 'bin'].includes(area.path) || area.packages.includes('*');
    if (found.specifier === '' && isOpen) return undefined;
    return `import of '${found.specifier}' leads nowhere`;
  }
  if (target.kind === 'package') {
    if (area.packages.some((allowed) => allowsPackage(allowed, target.name))) return undefined;
    return `${area.path} must not import the package ${target.name}`;
  }
  const other = areaOf(target.path);
  if (other === undefined) return `imports ${target.path}, which is in no area of the import table`;
  if (other.path === area.path || area.path.startsWith(`${other.path}/`)) return undefined;
  const form = area.areas === 'all' ? 'any' : area.areas[other.path];
  if (form !== undefined && allowsForm(form, found.kind)) return undefined;
  return `${area.path} must not import ${other.path}${form === undefined ? '' : ` otherwise than by ${spelling[form]}`}`;
}

const spelling: Record<ImportForm, string> = { any: 'import', types: '`import type`', dynamic: '`await import()`' };

function allowsForm(form: ImportForm, kind: ImportKind): boolean {
  if (form === 'any') return true;
  return form === 'types' ? kind === 'type-only' : kind !== 'static';
}

function allowsPackage(allowed: string, name: string): boolean {
  return allowed === '*' || allowed === name || (allowed === 'node:*' && name.startsWith('node:'));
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
export function importedFiles(tree: SourceTree, file: string): string[] {
  const targets = findImports(parse(tree, file)).map(({ specifier }) => resolveImport(tree, file, specifier));
  return [...new Set(targets.flatMap((target) => (target.kind === 'file' ? [target.path] : [])))];
}
