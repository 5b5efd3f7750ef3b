import { shownId } from './wide-ids.js';

/** A node that the command line can refer to. A node with an empty name is called `n3`, after its id. */
export interface NamedNode {
  readonly id: number;
  readonly name: string;
}

/** Whether a word is a name. A number in any notation is an id, or a mistyped one. */
export function isNodeName(word: string): boolean {
  return /\p{L}/u.test(word) && Number.isNaN(Number(word));
}

/** Replaces wide ids, which are hard to read and to type, with names that a command line would accept for them. */
export function withNames(text: string, nodes: readonly NamedNode[]): string {
  return nodes
    .filter(({ id, name }) => shownId(id) !== id && isNodeName(name) && /^\w[\w.-]*$/.test(name))
    .filter(({ id, name }) => nodes.every((other) => other.id === id || other.name !== name))
    .reduce((named, { id, name }) => named.replaceAll(String(id), name), text);
}
