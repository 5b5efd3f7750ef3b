import { RaftctlError, usageError } from '../base/errors.js';
import { findMember, type MemberId } from '../base/member-id.js';
import { isNodeName, type NamedNode } from '../base/node-names.js';
import { nameOrDefault } from '../base/words.js';
import { findDuplicate, parseId, type ZonedAddress } from './values.js';

/** The nodes that a command knows. `others` have left, or are about to join. */
export interface KnownNodes {
  readonly members: readonly NamedNode[];
  readonly others?: readonly NamedNode[];
}

const nameOf = ({ id, name }: NamedNode) => nameOrDefault(id, name);

/**
 * The id for an id or a name. A member takes precedence over another node with the same name.
 * @throws RaftctlError E_NOT_FOUND for an unknown name, E_USAGE for an ambiguous name or an invalid id
 */
export function resolveNode(word: string, { members, others = [] }: KnownNodes): number {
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

/** Like `resolveNode`, for nodes at addresses. */
export function resolvePlaces(places: readonly ZonedAddress[], known: KnownNodes) {
  return places.map(({ node, ...place }) => ({ id: resolveNode(node, known), ...place }));
}

/** A member of any kind of cluster, as a command line can refer to it. */
interface Named {
  readonly id: MemberId;
  readonly name: string;
}

/**
 * The id that a word means, for any kind of cluster. The number of one of raftctl's own nodes need not be a member.
 * @throws RaftctlError E_NOT_FOUND for an unknown member; E_USAGE for an ambiguous word or an invalid id
 */
export function resolveMember(word: string, members: readonly Named[]): MemberId {
  if (members.every((member): member is NamedNode => typeof member.id === 'number'))
    return resolveNode(word, { members });
  const found = findMember(word, members);
  if (found !== undefined) return found.id;
  throw new RaftctlError('E_NOT_FOUND', `there is no node named "${word}"`, {
    facts: members.map(({ id, name }) => `${id}  ${name}`),
    hint: 'give one of these ids or names',
  });
}

/** Like `resolveMember`, for a set. @throws RaftctlError E_USAGE also if two words mean the same member */
export function resolveMembers(words: readonly string[], members: readonly Named[]): MemberId[] {
  return eachOnce(words, (word) => resolveMember(word, members));
}

/** Resolves a set of words. @throws RaftctlError E_USAGE if two of them mean the same member */
export function eachOnce<Id>(words: readonly string[], resolve: (word: string) => Id): Id[] {
  const ids = words.map(resolve);
  const twice = findDuplicate(ids);
  if (twice !== undefined) throw usageError(`"${words.join(',')}" names ${twice} twice`, 'give each node once');
  return ids;
}
