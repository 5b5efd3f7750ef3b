import { isHandWritten, type SourceTree } from './source-tree.js';

export const fileLinesMax = 400;

const kebabCase = /^[a-z0-9]+(-[a-z0-9]+)*(\.[a-z0-9]+)*$/;
const vagueWords = new Set(['util', 'utils', 'helper', 'helpers', 'common', 'manager', 'managers', 'misc']);

/** Names that are vague or not in kebab-case. */
export function badNames(tree: SourceTree): string[] {
  const parts = [...tree.keys()]
    .filter(isHandWritten)
    .flatMap((file) => file.split('/').map((part) => ({ file, part })));
  return parts.flatMap(({ file, part }) => {
    if (!kebabCase.test(part)) return [`${file}: ${part} is not kebab-case`];
    const vague = part.split(/[-.]/).find((word) => vagueWords.has(word));
    return vague === undefined ? [] : [`${file}: a name with "${vague}" says nothing of what is inside`];
  });
}

/** Hand-written files with more than `limit` lines, the longest first. */
export function filesOver(tree: SourceTree, limit: number): string[] {
  return [...tree]
    .filter(([file]) => isHandWritten(file))
    .map(([file, text]) => ({ file, lines: text.trimEnd().split('\n').length }))
    .filter(({ lines }) => lines > limit)
    .sort((a, b) => b.lines - a.lines)
    .map(({ file, lines }) => `${file} (${lines} lines)`);
}
