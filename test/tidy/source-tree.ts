import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import ts from 'typescript';
import { checkout } from '../harness/environment.js';

/** Text of every file that a rule looks at, by its path from the root of the checkout. */
export type SourceTree = ReadonlyMap<string, string>;

const codeFolders = ['src', 'commands', 'bin', 'bench', 'test', 'docs'];

/** Every source file of the checkout, the generated ones too: they can be imported. */
export function readSourceTree(root: string = checkout): SourceTree {
  const files = codeFolders.flatMap((folder) => filesBelow(join(root, folder)));
  const sources = files.filter((file) => /\.(ts|js)$/.test(file));
  return new Map(sources.map((file) => [relative(root, file).replaceAll('\\', '/'), readFileSync(file, 'utf8')]));
}

/** All files below a folder, sorted. */
export function filesBelow(folder: string): string[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}

/** Whether people wrote the file. */
export function isHandWritten(file: string): boolean {
  return !file.startsWith('src/gen/');
}

const parsed = new WeakMap<SourceTree, Map<string, ts.SourceFile>>();

/** Parses a file. The result is cached, because parsing takes longer than the rules. */
export function parse(tree: SourceTree, file: string): ts.SourceFile {
  const sources = parsed.get(tree) ?? new Map<string, ts.SourceFile>();
  parsed.set(tree, sources);
  const source = sources.get(file) ?? ts.createSourceFile(file, tree.get(file) ?? '', ts.ScriptTarget.Latest, true);
  sources.set(file, source);
  return source;
}
