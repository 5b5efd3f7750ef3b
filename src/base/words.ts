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

/** `41ms`, `12.3s`, `12m04s`, `3h05m`, `3d4h`. */
export function formatDuration(ms: number): string {
  if (ms < 1) return `${ms.toFixed(1)}ms`;
  if (ms < 1000) return `${Math.round(ms)}ms`;
  const seconds = ms / 1000;
  if (seconds < 59.95) return `${seconds.toFixed(1)}s`;
  const whole = Math.round(seconds);
  const minutes = Math.floor(whole / 60);
  if (minutes < 60) return `${minutes}m${pad(whole % 60)}s`;
  const hours = Math.floor(minutes / 60);
  if (hours < 24) return `${hours}h${pad(minutes % 60)}m`;
  return `${Math.floor(hours / 24)}d${hours % 24}h`;
}

function pad(value: number): string {
  return String(value).padStart(2, '0');
}

/** `1 voter`, `2 voters`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** `node 2`, `nodes 2, 3`. */
export function nodeList(ids: readonly (number | string)[]): string {
  return `${ids.length === 1 ? 'node' : 'nodes'} ${ids.join(', ')}`;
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

/** `a, b and c`. */
export function listed(words: readonly string[]): string {
  return words.length < 2 ? words.join() : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;
}

/** Joins clauses to the beginning of a sentence: `Remove n2, and add the voter n4`. */
export function sentenceOf(clauses: readonly string[]): string {
  const text = clauses.length < 2 ? clauses.join() : `${clauses.slice(0, -1).join(', ')}, and ${clauses.at(-1)}`;
  return text.charAt(0).toUpperCase() + text.slice(1);
}
