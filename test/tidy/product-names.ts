import ts from 'typescript';
import { parse, type SourceTree } from './source-tree.js';

const products = 'etcd|vault|openbao|nomad|consul|hashicorp';
const inIdentifier = new RegExp(products, 'i');
/** The name of a kind, one of its variables, or a file of its folder. A sentence may name a product. */
const inText = new RegExp(`^(?:${products})(?:ctl)?(?:_\\w*)?$|/clusters/(?:${products})/`, 'i');

/** Files that may name a product in their code, each with its reason. */
const exceptions: Readonly<Record<string, string>> = {
  'src/cli/node/start-flags.ts': "raftctl's own nodes serve etcd's API",
  'commands/node/start.ts': "raftctl's own nodes serve etcd's API",
  'commands/snapshot/export.ts': "it writes etcd's format",
  'src/cli/help/unknown-command.ts': 'help for a command of etcdctl',
  'src/cli/command/errors.ts': 'help for a flag of etcdctl',
};

/** Code for every kind of cluster that names a product, and exceptions that no file needs. */
export function productNames(tree: SourceTree, allowed = exceptions): string[] {
  const files = [...tree.keys()].filter((file) => /^(src\/(cli|diagnosis|operations|planning)|commands)\//.test(file));
  return [...new Set([...files, ...Object.keys(allowed)])].flatMap((file) => {
    const names = tree.has(file) ? [...new Set(namesIn(parse(tree, file)))] : [];
    if (file in allowed) return names.length > 0 ? [] : [`${file} needs no exception`];
    return names.map((name) => `${file} names a product: ${name}`);
  });
}

function namesIn(node: ts.Node): string[] {
  if (ts.isMemberName(node)) return inIdentifier.test(node.text) ? [node.text] : [];
  if (ts.isStringLiteralLike(node)) return inText.test(node.text) ? [node.text] : [];
  const names: string[] = [];
  ts.forEachChild(node, (child) => void names.push(...namesIn(child)));
  return names;
}
