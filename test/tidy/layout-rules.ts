import { posix } from 'node:path';
import { importedFiles } from './imports.js';
import { isHandWritten, type SourceTree } from './source-tree.js';

export const fileLinesMin = 40;
export const folderFilesMax = 14;

/** Folders that are laid out by topic. The limits above apply to them. */
const topicFolders = /^src\/(cli|storage|node|control|daemon|client|membership)\//;

/** Files that may be shorter than the limit, each with its reason. An `index.ts` needs no reason. */
const shortFiles: Readonly<Record<string, string>> = {
  'src/cli/node/leading.ts': 'four commands share it, and must not load the other files of its folder',
  'src/cli/terminal/units.ts': 'most topics of the command line share it',
  'src/client/routing/moved-nodes.ts': 'the command line imports it, and must not load gRPC for that',
};

/** The parts of a folder, lowest layer first. A part imports only from itself and from lower layers. */
const layers: Readonly<Record<string, string>> = {
  'src/cli':
    'terminal load < files < command < kv node access help index < program < status < health member recovery measure < top snapshot',

  'src/storage':
    'limits damage < directory < database < journal log state page-check < snapshots < lmdb-store < open-store < offline index',

  'src/node':
    'ports < options api < state health < loop < context < short-disks < calls history leadership snapshots < members report < changes < node-parts < raft-node < index',
};

function productFiles(tree: SourceTree): string[] {
  return [...tree.keys()].filter((file) => /^(src|commands)\//.test(file) && isHandWritten(file));
}

/** Files that are too short and have no reason, and reasons that no file needs. */
export function tooShortFiles(tree: SourceTree, allowed = shortFiles): string[] {
  const short = [...tree]
    .filter(([file]) => topicFolders.test(file) && !file.endsWith('/index.ts'))
    .filter(([, text]) => text.trimEnd().split('\n').length < fileLinesMin)
    .map(([file]) => file);
  return [
    ...short.filter((file) => !(file in allowed)).map((file) => `${file} is too short: merge it into its importer`),
    ...Object.keys(allowed)
      .filter((file) => !short.includes(file))
      .map((file) => `${file} needs no exception`),
  ];
}

/** Folders with too many files. */
export function crowdedFolders(tree: SourceTree): string[] {
  const folders = [...tree.keys()].filter((file) => topicFolders.test(file)).map((file) => posix.dirname(file));
  return [...new Set(folders)].filter((folder) => folders.filter((other) => other === folder).length > folderFilesMax);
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
  for (const file of productFiles(tree)) visit(file, []);
  return cycles;
}

/** Imports against the order of the layers, and parts that are in no layer. */
export function layerViolations(tree: SourceTree, orders = layers): string[] {
  return Object.entries(orders).flatMap(([folder, order]) => {
    const isInside = (file: string) => file.startsWith(`${folder}/`);
    const partOf = (file: string) => file.slice(folder.length + 1).replace(/(\/.*|\.ts)$/, '');
    const layerOf = (file: string) => order.split(' < ').findIndex((layer) => layer.split(' ').includes(partOf(file)));
    return [...tree.keys()].filter(isInside).flatMap((file) => {
      if (layerOf(file) < 0) return [`${file} is in no layer`];
      return importedFiles(tree, file)
        .filter((other) => isInside(other) && partOf(other) !== partOf(file) && layerOf(other) >= layerOf(file))
        .map((other) => `${file} must not import ${other}`);
    });
  });
}
