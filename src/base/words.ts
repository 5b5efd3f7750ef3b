/** Words that the messages of nodes, planners and commands share. */
import { majority } from './majority.js';

const byteUnits = ['B', 'KiB', 'MiB', 'GiB', 'TiB'] as const;

/** `812 MiB`, `1.2 GiB`. */
export function formatBytes(bytes: number): string {
  let amount = bytes;
  let unit = 0;
  while (amount >= 1024 && unit < byteUnits.length - 1) {
    amount /= 1024;
    unit += 1;
  }
  const digits = unit > 0 && amount < 10 ? amount.toFixed(1) : String(Math.round(amount));
  return `${digits} ${byteUnits[unit]}`;
}

/** `1 voter`, `2 voters`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** `1 of 3 voters is reachable, 2 are needed`. @param set follows "voters", to name one of two sets */
export function quorumShortage(live: number, size: number, set = ''): string {
  const verb = (count: number) => (count === 1 ? 'is' : 'are');
  const needed = majority(size);
  return `${live} of ${size} voters${set} ${verb(live)} reachable, ${needed} ${verb(needed)} needed`;
}

/** The name of a node. Without one, it is `n` and the id. */
export function nameOrDefault(id: number, name?: string): string {
  return name || `n${id}`;
}

/** The name of a node in a list, or else its default name. */
export function nameIn(nodes: readonly { readonly id: number; readonly name: string }[], id: number): string {
  return nameOrDefault(id, nodes.find((node) => node.id === id)?.name);
}
