import type { Advice, Finding, Member, Observation } from '../model/observation.js';
import type { StatusData } from './status-data.js';

/** The input of the general rules. */
export interface Facts {
  readonly seen: Observation;
  readonly advice: Advice;
  readonly data: StatusData;
  /** The members of the configuration. */
  readonly members: readonly Member[];
  /** By the clocks of the cluster. */
  readonly now: Date;
  /** By the clock of this machine. */
  readonly localNow: Date;
  /** The number of entries that a member may lag. */
  readonly maxLag: number;
  /** The number of voter failures that the cluster must tolerate. */
  readonly requireTolerance?: number | undefined;
}

/** Rules by name, in the order in which they run. Each rule yields any number of findings. */
export type Rules<Input = Facts> = Readonly<Record<string, (facts: Input) => Iterable<Finding>>>;

/** Runs sets of rules. */
export function runRules<Input>(sets: readonly Rules<Input>[], facts: Input): Finding[] {
  return sets.flatMap((rules) => Object.values(rules)).flatMap((rule) => [...rule(facts)]);
}
