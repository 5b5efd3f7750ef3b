/** A node that the command line can refer to. A node with an empty name is called `n3`, after its id. */
export interface NamedNode {
  readonly id: number;
  readonly name: string;
}

/** Whether a word is a name. A number in any notation is an id, or a mistyped one. */
export function isNodeName(word: string): boolean {
  return /\p{L}/u.test(word) && Number.isNaN(Number(word));
}
