import { usageError } from './errors.js';
import { isNodeName } from './node-names.js';
import { shellWord } from './shell-word.js';
import { nameOrDefault } from './words.js';

/** An id as people type it and as `--json` prints it: a number for raftctl's own nodes, and text for all others. */
export type MemberId = number | string;

type Named = readonly { readonly id: MemberId; readonly name: string }[];

/** Orders ids. Shorter text comes first, so hexadecimal ids and names such as `v10` sort by their value. */
export function compareIds(left: MemberId, right: MemberId): number {
  const [a, b] = [String(left), String(right)];
  return a.length - b.length || Number(a > b) - Number(a < b);
}

/**
 * The word for a member in a command. A number stays. An id of text is often long, so the name takes its place if it
 * is unique and safe to type.
 */
export function memberWord(id: MemberId, members: Named): string {
  if (typeof id === 'number') return String(id);
  const name = members.find((member) => member.id === id)?.name ?? '';
  const isUnique = members.every((other) => other.id === id || (other.name !== name && other.id !== name));
  return isUnique && isNodeName(name) && /^\w[\w.-]*$/.test(name) ? name : shellWord(id);
}

/** The word for a member in a sentence. It is `memberWord`, but a member with a number has its name. */
export function memberName(id: MemberId, members: Named): string {
  if (typeof id === 'string') return memberWord(id, members);
  return members.find((member) => member.id === id)?.name || `n${id}`;
}

/** A shorter start of a UUID is too likely a typing error. */
const prefixCharsMin = 4;
const uuidPattern = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/**
 * Finds a member by its id, else by its name, else by the start of its UUID. Undefined if no member fits.
 * @throws RaftctlError E_USAGE if it means several
 */
export function findMember<One extends Named[number]>(word: string, members: readonly One[]): One | undefined {
  const lower = word.toLowerCase();
  const matchers: ((member: One) => boolean)[] = [
    ({ id }) => String(id) === word,
    ({ id, name }) => (typeof id === 'number' ? isNodeName(word) && nameOrDefault(id, name) === word : name === word),
    // Other tools print a hexadecimal id with leading zeros.
    ({ id }) => typeof id === 'string' && /^[0-9a-f]{10,16}$/.test(id) && id === lower.replace(/^0+/, ''),
    ({ id }) => word.length >= prefixCharsMin && uuidPattern.test(String(id)) && String(id).startsWith(lower),
  ];
  const found = matchers.map((matches) => members.filter(matches)).find(({ length }) => length > 0) ?? [];
  const ids = [...new Set(found.map(({ id }) => id))];
  if (ids.length <= 1) return found[0];
  const what = found.every(({ name }) => name === word) ? 'have the same name,' : 'all match';
  throw usageError(`nodes ${ids.join(', ')} ${what} "${word}"`, 'give the id');
}
