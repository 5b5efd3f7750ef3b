import { isNodeName } from './node-names.js';
import { shellWord } from './shell-word.js';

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
