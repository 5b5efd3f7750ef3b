/** The part of the logs that is kept in memory. */
import type { Burst } from './bursts.js';
import type { Moment } from './evidence.js';
import type { Happening } from './facts.js';

/** The lines of one process that follow each other in one file. Within a run no line is missing. Between two, any may be. */
export interface Run {
  /** Stands for its member in `Names`. */
  readonly word: string;
  readonly first: Moment;
  last: Moment;
  /** It begins with the start of the process. */
  readonly hasStart: boolean;
  /** The run before it in the same file. */
  readonly previous: Run | undefined;
  /** It is a record of `watch`, and not the log of a member. */
  readonly isWitness: boolean;
}

export type Mark = Happening & Moment & { readonly run: Run };

export interface Recording {
  /** Oldest first. */
  readonly marks: readonly Mark[];
  /** Oldest first. */
  readonly runs: readonly Run[];
  readonly bursts: readonly { readonly run: Run; readonly burst: Burst }[];
  /** The members that a line lists as voters. */
  readonly listedVoters: ReadonlySet<string>;
  nameOf(word: string): string;
  /** False for a log that has not told whose it is. */
  isIdentified(name: string): boolean;
  /** Two names may be those of one member, unless the logs know both by id, both by address or both by name. */
  areDistinct(name: string, other: string): boolean;
}

export const writerOf = ({ nameOf }: Recording, { run }: Mark) => nameOf(run.word);

/** The member that a mark is about. */
export const subjectOf = ({ nameOf }: Recording, mark: Mark) => nameOf(('peer' in mark && mark.peer) || mark.run.word);
