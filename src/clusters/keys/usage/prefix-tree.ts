/** Decides where keys are cut into prefixes, and which prefixes are worth a row. */
import { addFigures, type Figures, figuresOf, type Group, topBy, totalBytes } from './figures.js';

/** Keys are grouped by at most this many parts. */
export const USAGE_DEPTH_MAX = 8;

/** The rows below a prefix: if it holds nearly everything, if it holds less, and if the user has chosen the depth. */
const rowsMax = { main: 12, side: 4, chosen: 100 };
const mainShare = 0.8;
/** A prefix with this share of all bytes is divided further. */
const openedShare = 0.25;
/** A prefix with a smaller share gets a row only in a short list. */
const shownShare = 0.01;
const levelsMax = 4;

const firstWord = /[^/:_.|#=-]*[_.|#=-]/y;

/**
 * The prefixes of a key after its first `from` bytes, shortest first. A part ends with a slash or a colon. The first
 * part is also cut after one byte and after one word, which groups flat and binary keys.
 *
 * Each cut depends only on the bytes before it. So a prefix stands for all keys that begin with it.
 */
export function prefixesOf(name: string, from: number): string[] {
  const start = name[from] === '/' ? from + 1 : from;
  const ends = start > from ? [start] : [];
  const cut = (end: number) => end > (ends.at(-1) ?? from) && end <= name.length && ends.push(end);
  cut(start + 1);
  firstWord.lastIndex = start;
  if (firstWord.test(name)) cut(firstWord.lastIndex);
  for (let at = start, parts = 0; at < name.length && parts < USAGE_DEPTH_MAX; at++) {
    if (name[at] !== '/' && name[at] !== ':') continue;
    cut(at + 1);
    parts++;
  }
  return ends.map((end) => name.slice(0, end));
}

/** A line of the tree. The rows of the next level follow it, and add up to it. */
export interface PrefixRow extends Figures {
  readonly name: string;
  /** From 0. */
  readonly level: number;
  /** The keys of this prefix that are in none of the rows before this one. */
  readonly isRest: boolean;
}

interface Node extends Figures {
  readonly name: string;
  readonly common: string;
  readonly children: Node[];
}

/**
 * The rows of the tree, largest first.
 * @param root the prefix of all keys
 * @param depth how many parts to show. By default, large prefixes are divided and small ones are not.
 */
export function prefixRows(root: string, total: Figures, groups: [string, Group][], depth?: number): PrefixRow[] {
  const shareOf = (node: Figures) => totalBytes(node) / totalBytes(total);

  function shownBelow(node: Node, level: number): Node[] {
    if (depth !== undefined) return level < depth ? topBy(node.children, totalBytes, rowsMax.chosen) : [];
    if (level === levelsMax || (shareOf(node) < openedShare && !isDomain(node))) return [];
    const isMain = shareOf(node) >= mainShare;
    const count = isMain ? rowsMax.main : rowsMax.side;
    const isShort = isMain && node.children.length <= count;
    return topBy(node.children, totalBytes, count).filter((child) => isShort || shareOf(child) >= shownShare);
  }

  /** A prefix with one child is merged with it, if that leads to a fork or completes a domain. */
  function merged(node: Node, level: number): Node {
    const only = onlyChild(node);
    if (only === undefined || depth !== undefined) return node;
    const end = merged(only, level);
    return isDomain(node) || (!onlyChild(end) && shownBelow(end, level + 1).length > 1) ? end : node;
  }

  function rowsBelow(node: Node, level: number): PrefixRow[] {
    const shown = level > 0 && depth === undefined && onlyChild(node) ? [] : shownBelow(node, level);
    const rest = figuresOf(node);
    const rows = shown.flatMap((first) => {
      const child = merged(first, level);
      addFigures(rest, child, -1);
      return [{ name: child.name, level, isRest: false, ...figuresOf(child) }, ...rowsBelow(child, level + 1)];
    });
    const hasRest = totalBytes(rest) > 0 && (level === 0 || rows.length > 0);
    return hasRest ? [...rows, { name: node.name, level, isRest: true, ...rest }] : rows;
  }

  return rowsBelow(treeOf(root, total, groups), 0);
}

function treeOf(root: string, total: Figures, groups: [string, Group][]): Node {
  const top: Node = { ...total, name: root, common: root, children: [] };
  const nodes = new Map<string, Node>(
    groups.map(([name, group]) => [name, { ...group, name, common: group.common ?? name, children: [] }]),
  );
  for (const [name, node] of nodes) {
    const parent = prefixesOf(name, root.length).findLast((prefix) => prefix !== name && nodes.has(prefix));
    (parent === undefined ? top : nodes.get(parent)!).children.push(node);
  }

  /** A cut inside a part stays only if it gathers flat keys, or many parts. It is then named by what they share. */
  function tidied(node: Node): Node[] {
    const children = node.children.flatMap(tidied);
    const isSlash = node.name === `${root}/`;
    if (!isSlash && /[/:]$/.test(node.name)) return [{ ...node, children }];
    const inChildren = children.reduce((sum, child) => sum + totalBytes(child), 0);
    if (2 * inChildren > totalBytes(node) && (isSlash || children.length <= rowsMax.main)) return children;
    return [{ ...node, name: node.common, children }];
  }
  return { ...top, children: top.children.flatMap(tidied) };
}

function onlyChild({ children: [first], ...node }: Node): Node | undefined {
  return first && totalBytes(first) === totalBytes(node) ? first : undefined;
}

/** Kubernetes puts a group such as `apiextensions.k8s.io/` before the name of a resource. */
function isDomain({ name }: Node): boolean {
  return /\.[a-z]+\/$/.test(name);
}
