/** Tells the processes in a log apart, and finds the member of one that has not told its id. */
import type { Burst } from './bursts.js';
import { byTime, type Moment } from './evidence.js';
import type { Fact, Happening } from './facts.js';
import type { FailedStart } from './failed-starts.js';
import { type Names, ranks } from './names.js';
import type { Mark, Run } from './recording.js';
import type { Process } from './wrappers.js';

/** If the time goes back further, another log has been appended. */
export const JUMP_MS = 5000;
/** The lines of a process before that of its start take at most this long, and have no longer pause than the second. */
export const PREAMBLE = { ms: 5000, pauseMs: 1000 };
/** A start fails within this time. */
const startMs = 30_000;

/** A run, with what is needed to read its next line. */
export interface Writer {
  readonly run: Run;
  readonly previous: Writer | undefined;
  readonly process: Process;
  /** Its host, or else what the name of its file says. */
  readonly origin: { readonly name: string; readonly rank: number };
  /** The last line that is surely its own. The first lines of the next process come before the line of its start. */
  own?: Moment;
  /** Its start, if that is its last mark. */
  start?: Mark | undefined;
  /** The line that has told its end. */
  end?: Mark | undefined;
  /** Ends in no product's format. They count only if the process logs nothing later. */
  reportedEnds?: { readonly fact: Happening; readonly at: Moment }[] | undefined;
  product?: string | undefined;
  /** A rule knows one of its messages. */
  isKnown?: boolean;
  /** It has printed this before its log. */
  failure?: FailedStart | undefined;
  id?: string;
  isIdentified?: boolean;
  hasName?: boolean;
  isReplaying?: boolean;
  isReady?: boolean;
  /** It is only the first lines of the next run, or not a member. */
  isLeftOut?: boolean;
  isTemporary?: boolean;
  /** Until then it has logged old entries. */
  replayedUntil?: Moment;
  candidateTerm?: number | undefined;
  wonMs?: number;
  readonly bursts: Map<string, Burst>;
  /** For each repeated state: when it was last kept, and the mark of its last line since. */
  readonly repeats: Map<string, { readonly keptMs: number; last?: Mark }>;
}

/** Whether a fact is the first sign of a new process. */
export function isStart(fact: Fact | undefined, last: Writer | undefined, { atMs }: Moment): boolean {
  if (fact?.type === 'start') return !(fact.isLate && last?.start !== undefined);
  if (fact?.type !== 'crash' || !fact.isAtStart) return false;
  const isOver = last?.end !== undefined && atMs - last.end.atMs >= PREAMBLE.pauseMs;
  return !last?.run.hasStart || isOver || atMs - last.run.first.atMs > startMs;
}

/** Takes the first lines of the next process from a run. */
export function dropPreamble(writer: Writer, startMs: number): void {
  const { run, own } = writer;
  if (startMs < run.last.atMs - JUMP_MS || startMs - run.last.atMs >= PREAMBLE.pauseMs) return;
  if (own !== undefined) run.last = own;
  else writer.isLeftOut ||= startMs - run.first.atMs <= PREAMBLE.ms;
}

/** A process that has not told its id is the one next to it in its file, or the only one of its host or file name. */
export function nameUnidentified(names: Names, writers: readonly Writer[]): void {
  const known = new Set(writers.filter(({ isIdentified }) => isIdentified));
  for (const writer of writers) {
    const { previous } = writer;
    if (previous === undefined || (known.has(writer) && known.has(previous))) continue;
    names.link(previous.run.word, writer.run.word);
    if (known.has(previous)) known.add(writer);
  }
  const rootOf = ({ run }: Writer) => names.rootOf(run.word);
  const knownRoots = new Set(known.values().map(rootOf));
  for (const group of Map.groupBy(writers, ({ origin }) => origin.name).values()) {
    const roots = [...new Set(group.map(rootOf))].filter((root) => knownRoots.has(root));
    const overlaps = group.some(
      ({ run }, at) => run.first.atMs < (group[at - 1]?.run.last.atMs ?? 0) - PREAMBLE.pauseMs,
    );
    const isOne = roots.length <= 1 && !overlaps;
    for (const writer of group) {
      const { run, origin } = writer;
      if (isOne) names.link(roots[0] ?? group[0]!.run.word, run.word);
      const isOwnName = isOne || origin.rank === ranks.host;
      names.label(run.word, isOwnName ? origin.name : run.first.source.file, origin.rank);
    }
  }
}

/** A file of etcd may begin within a replay. Its first lines do not show whether a change of members is old or new. */
export function mayBeReplaying({ run, product, isReady }: Writer, { atMs }: Moment): boolean {
  return product === 'etcd' && !run.isWitness && !run.hasStart && !isReady && atMs - run.first.atMs < PREAMBLE.pauseMs;
}

/** A rotation may split the replay of old entries. */
export function continueReplays(writers: readonly Writer[]): void {
  const replaying = new Map<string, Run>();
  // The first line of a file may have whole seconds, so the last one tells the order.
  for (const writer of writers.toSorted((a, b) => byTime(a.run.last, b.run.last))) {
    const { run, origin } = writer;
    const goesOn = !run.hasStart && run.first.atMs - (replaying.get(origin.name)?.last.atMs ?? 0) < PREAMBLE.ms;
    if (goesOn && !writer.isReady) writer.replayedUntil = run.last;
    if (!writer.isReady && (goesOn || writer.isReplaying)) replaying.set(origin.name, run);
    else replaying.delete(origin.name);
  }
}
