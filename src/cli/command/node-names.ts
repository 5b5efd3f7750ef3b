import { RaftctlError, usageError } from '../../base/errors.js';
import { shownId } from '../../base/wide-ids.js';
import { nameOrDefault } from '../../base/words.js';
import { parseId } from './flag-values.js';

/** A node that the command line can refer to. A node with an empty name is called `n3`, after its id. */
export interface NamedNode {
  readonly id: number;
  readonly name: string;
}

/** The nodes that a command knows. `others` have left, or are about to join. */
export interface KnownNodes {
  readonly members: readonly NamedNode[];
  readonly others?: readonly NamedNode[];
}

/** Whether a word is a name. A number in any notation is an id, or a mistyped one. */
export function isNodeName(word: string): boolean {
  return /\p{L}/u.test(word) && Number.isNaN(Number(word));
}

const nameOf = ({ id, name }: NamedNode) => nameOrDefault(id, name);

/**
 * The id for an id or a name. A member takes precedence over another node with the same name.
 * @throws RaftctlError E_NOT_FOUND for an unknown name, E_USAGE for an ambiguous name or an invalid id
 */
export function resolveNode(word: string, { members, others = [] }: KnownNodes): number {
  const wide = members.find(({ id }) => shownId(id) === word.toLowerCase().replace(/^0+/, ''));
  if (wide !== undefined) return wide.id;
  if (!isNodeName(word)) return parseId(word);
  for (const nodes of [members, others]) {
    const ids = [...new Set(nodes.filter((node) => nameOf(node) === word).map(({ id }) => id))];
    if (ids.length > 1) throw usageError(`nodes ${ids.join(', ')} have the same name, "${word}"`, 'give the id');
    if (ids[0] !== undefined) return ids[0];
  }
  // A node that has not joined yet has its default name. A member with another name does not.
  const digits = /^n([1-9][0-9]*)$/.exec(word)?.[1];
  if (digits !== undefined && !members.some(({ id }) => id === Number(digits))) return parseId(digits);
  if (members.length === 0) throw usageError(`"${word}" is not a node id`, 'no names are known here: give a number');
  throw new RaftctlError('E_NOT_FOUND', `there is no node named "${word}"`, {
    facts: [...new Set(members.map((node) => `${node.id}  ${nameOf(node)}`))],
    hint: 'give one of these ids or names; a new node needs its id',
  });
}

/** Replaces wide ids, which are hard to read and to type, with names that a command line would accept for them. */
export function withNames(text: string, nodes: readonly NamedNode[]): string {
  return nodes
    .filter(({ id, name }) => shownId(id) !== id && isNodeName(name) && /^\w[\w.-]*$/.test(name))
    .filter(({ id, name }) => nodes.every((other) => other.id === id || other.name !== name))
    .reduce((named, { id, name }) => named.replaceAll(String(id), name), text);
}
