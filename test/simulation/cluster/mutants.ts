import { coreMutants } from './mutants-of-core.js';
import { nodeMutants } from './mutants-of-node.js';
import { storageMutants } from './mutants-of-storage.js';

/** A patch to one compiled module. */
export interface Change {
  /** The path below `dist/src`, without the extension. */
  readonly file: string;
  /** Must occur exactly once in the module. */
  readonly from: string;
  readonly to: string;
}

/** A known bug that can be planted. */
export interface Mutant {
  readonly name: string;
  readonly what: string;
  /** The profile that finds the bug. By default, the mixture of profiles. */
  readonly profile?: string;
  readonly changes: readonly Change[];
}

/** Well-known bugs of Raft systems. The simulator must find them all. */
export const MUTANTS: readonly Mutant[] = [...coreMutants, ...nodeMutants, ...storageMutants].sort(
  (left, right) => numberOf(left) - numberOf(right) || left.name.localeCompare(right.name),
);

function numberOf({ name }: Mutant): number {
  return Number.parseInt(name.slice(1), 10);
}

/** Patches a module. @throws Error unless each text occurs exactly once. In that case, update the mutant. */
export function mutate(source: string, changes: readonly Change[]): string {
  return changes.reduce((text, { file, from, to }) => {
    const parts = text.split(from);
    if (parts.length !== 2) throw new Error(`${file} has ${parts.length - 1} times: ${from}`);
    return parts.join(to);
  }, source);
}
