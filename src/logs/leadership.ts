/** The elections, and the times in which each member knew no leader. */
import { joined, lastBegun, type Moment, type Span } from './evidence.js';
import type { IsRemoved } from './membership.js';
import { type Mark, type Recording, type Run, subjectOf, writerOf } from './recording.js';

/** The members log one election within this time of each other. */
const sameMs = 2000;
/** A follower that has never found a leader times out within this time. Vault's timeouts are the longest. */
const timeoutMsMax = 20_000;
/** A candidate repeats its line within this time. */
const repeatMsMax = 60_000;

export interface Election extends Moment {
  readonly member: string;
  readonly term: number | undefined;
  /** The leader before it, if the logs show that no other came between. */
  readonly previous: string | undefined;
  readonly run: Run;
  /** The line is the winner's, so its time is exact. Other members may learn of a leader much later. */
  readonly isOwn: boolean;
}

/** For each member, the times that its own log covers without a missing line. */
export function coverageOf({ runs, nameOf }: Recording): Map<string, Span[]> {
  const own = Map.groupBy(
    runs.filter(({ isWitness }) => !isWitness),
    ({ word }) => nameOf(word),
  );
  const spanOf = ({ first, last }: Run) => ({ from: first, to: last, hasEnd: false });
  return new Map(own.entries().map(([member, its]) => [member, joined(its.map(spanOf))]));
}

export const covers = (spans: readonly Span[] | undefined, fromMs: number, toMs = fromMs) =>
  (lastBegun(spans ?? [], fromMs)?.to.atMs ?? -1) >= toMs;

/** @returns the elections, and all lines that show a leader: those too that only confirm the last one */
export function electionsIn(logs: Recording) {
  const coverage = coverageOf(logs);
  const wins = new Set(
    logs.marks.flatMap((mark) => (mark.type === 'leader' && !mark.peer ? `${writerOf(logs, mark)} ${mark.term}` : [])),
  );
  const elections: Election[] = [];
  const signs: Moment[] = [];
  let followed: { readonly member: string; readonly atMs: number } | undefined;
  let hasOutage = false;
  for (const mark of logs.marks) {
    if (mark.type === 'followed') followed = { member: subjectOf(logs, mark), atMs: mark.atMs };
    hasOutage ||= mark.type === 'outage';
    if (mark.type !== 'leader') continue;
    const { atMs, source, term, run } = mark;
    const [member, isOwn, last] = [subjectOf(logs, mark), mark.peer === undefined, elections.at(-1)];
    const isRecent = last !== undefined && atMs - last.atMs < sameMs;
    // The winner is the best witness.
    if (!isOwn && (term === undefined ? covers(coverage.get(member), atMs) : wins.has(`${member} ${term}`))) continue;
    const isSameTerm = term !== undefined && term === last?.term;
    let isNew: boolean;
    if (last === undefined) isNew = true;
    else if (isOwn) isNew = !(member === last.member && (isSameTerm || atMs === last.atMs));
    else if (term === undefined || last.term === undefined)
      isNew = hasOutage || (member !== last.member && (!isRecent || logs.areDistinct(member, last.member)));
    // After a restore the terms begin anew.
    else isNew = term > last.term || (term < last.term && (hasOutage || (run.hasStart && run.first.atMs > last.atMs)));
    hasOutage = false;
    if (isNew || !mark.isHearsay || !isRecent) signs.push(mark);
    if (!isNew) continue;
    const isNext = term !== undefined && term - 1 === last?.term;
    const seen = followed !== undefined && followed.atMs > (last?.atMs ?? 0) + sameMs && !isNext ? followed : last;
    // The winner would have logged a leader in between, unless its own lines are missing.
    const isDirect = isNext || ((isOwn || run.isWitness) && seen !== undefined && run.first.atMs <= seen.atMs);
    const isTold = seen !== undefined && isDirect && (seen.member === member || logs.areDistinct(member, seen.member));
    elections.push({ atMs, source, member, term, run, isOwn, previous: isTold ? seen.member : undefined });
  }
  return { elections, signs };
}

/** A time in which one member knew no leader. */
export interface Lack extends Span {
  readonly member: string;
  /** The member had only started, and had not yet looked for a leader. */
  readonly isStart: boolean;
}

export function lacksIn(logs: Recording, isRemoved: IsRemoved): Lack[] {
  const lacks: Lack[] = [];
  for (const [run, marks] of Map.groupBy(logs.marks, (mark) => mark.run)) {
    const member = logs.nameOf(run.word);
    let open: { readonly from: Mark; last: Mark } | undefined;
    let steppedDown: Mark | undefined;
    const close = (end?: Mark) => {
      if (open !== undefined && !isRemoved(member, open.from.atMs)) {
        const { from, last } = open;
        lacks.push({ member, from, to: end ?? last, hasEnd: end !== undefined, isStart: from.type === 'start' });
      }
      [open, steppedDown] = [undefined, undefined];
    };
    for (const mark of marks) {
      if (mark.type === 'start') open = { from: mark, last: mark };
      else if (mark.type === 'followed' || mark.type === 'stop' || mark.type === 'crash') close();
      else if (mark.type === 'leader' || mark.type === 'steps-down') close(mark);
      if (mark.type === 'steps-down') steppedDown = mark;
      if (mark.type !== 'no-leader') continue;
      if (open?.from.type === 'start') close(mark);
      if (open !== undefined && mark.atMs - open.last.atMs > repeatMsMax) close();
      const isStill = mark.isStill && mark.atMs - (steppedDown?.atMs ?? 0) <= timeoutMsMax;
      open = { from: open?.from ?? (isStill ? steppedDown! : mark), last: mark };
    }
    close();
  }
  return lacks;
}
