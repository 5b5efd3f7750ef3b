/**
 * When the cluster had no leader. One member without a leader may only be cut off, so a gap needs one of these proofs:
 *
 * - A majority of the voters knew no leader, or was down.
 * - The leader had ended, and no election can be missing before the next one.
 * - The winner of the next election knew no leader. It could not have won if the others had committed without it.
 *   The same holds for a few seconds before the election, for a member that has voted in it, if the old leader is away.
 * - `watch` has seen no quorum.
 */
import { majority } from '../base/majority.js';
import {
  byTime,
  firstWithin,
  joined,
  lastBegun,
  later,
  lengthMs,
  type Moment,
  placeOf,
  type Span,
} from './evidence.js';
import { coverageOf, covers, type Election, type Lack } from './leadership.js';
import { firstVoters, type IsRemoved } from './membership.js';
import type { Absence } from './presence.js';
import { type Mark, type Recording, subjectOf, writerOf } from './recording.js';

/** The members notice the loss of a leader within this time. Vault's timeouts are the longest. */
const noticeMs = 15_000;
/** Two proofs are one gap if at most this lies between them: after a line that has ended the first, and without one. */
const bridgeMs = { afterEnd: 1000, afterSilence: 4000 };
/** A member logs its vote within this time of the winner's line. */
const voteMs = 500;
/** The first leader of a new cluster has at most this term. */
const firstTermMax = 3;
/** A few logs do not show all voters. The other proofs serve a cluster of one. */
const votersMin = 3;

export interface Gap extends Span {
  /** A line shows its start. Otherwise it may have begun earlier. */
  readonly hasStart: boolean;
}

/** `end` is the first line that shows that the leader no longer led. */
export type Reign = Election & { readonly end: Moment | undefined; readonly hasSteppedDown: boolean };

/** A proven time between two lines that show a leader. `sinceMs` is the time of the first. */
type Piece = Span & { readonly sinceMs: number };

interface Witnesses {
  readonly elections: readonly Election[];
  /** The lines that show a leader. */
  readonly signs: readonly Moment[];
  readonly lacks: readonly Lack[];
  readonly absences: readonly Absence[];
  readonly isRemoved: IsRemoved;
}

/** @returns with `alone`, the times in which a member knew no leader outside a gap */
export function gapsIn(logs: Recording, witnesses: Witnesses) {
  const reigns = reignsOf(logs, witnesses);
  const proofs = joined([
    ...withoutMajority(logs, witnesses),
    ...betweenLeaders(logs, reigns, witnesses.absences),
    ...beforeWins(witnesses),
    ...outagesIn(logs),
  ]);
  const foundedMs = foundedMsOf(logs, reigns[0]);
  const toGap = gapMaker(logs, reigns, witnesses);
  const gaps = cutAt(witnesses.signs, proofs)
    .flatMap((piece) => (piece.to.atMs > foundedMs ? (toGap(piece) ?? []) : []))
    // Two pieces may both reach back to the end of one leader.
    .filter((gap, at, all) => gap.from !== all[at + 1]?.from);
  const isAlone = (lack: Span) => {
    const [fromMs, toMs] = [lack.from.atMs, lack.to.atMs];
    const during = gaps.slice(
      placeOf(gaps, fromMs, ({ to }) => to.atMs),
      placeOf(gaps, toMs, ({ from }) => from.atMs),
    );
    const sharedMs = during.reduce((ms, { from, to }) => ms + Math.min(to.atMs, toMs) - Math.max(from.atMs, fromMs), 0);
    return toMs > foundedMs + bridgeMs.afterEnd && lengthMs(lack) - sharedMs >= bridgeMs.afterEnd;
  };
  const alone = [...lacksByMember(witnesses.lacks)].flatMap(([member, spans]) =>
    spans.filter(isAlone).map((span) => ({ ...span, member })),
  );
  return { reigns, gaps, alone };
}

/** Until its first election, a new cluster has had no leader to lose. 0 if the logs begin later. */
function foundedMsOf({ marks }: Recording, first: Election | undefined): number {
  if (first === undefined || (first.term ?? 0) > firstTermMax) return 0;
  const before = marks.filter((mark) => mark.atMs <= first.atMs && !mark.run.isWitness && !('isRoutine' in mark));
  return before.length > 0 && before.every(({ run }) => run.hasStart) ? first.atMs : 0;
}

/** A gap begins with the first line that shows the loss of the leader. A piece without such a line is not a gap. */
function gapMaker(logs: Recording, reigns: readonly Reign[], { absences, isRemoved }: Witnesses) {
  const losses = logs.marks.filter(
    (mark) => mark.type === 'outage' || (mark.type === 'no-leader' && !isRemoved(writerOf(logs, mark), mark.atMs)),
  );
  const followed = logs.marks.filter(({ type }) => type === 'followed');
  const vague = Map.groupBy(
    absences.filter(({ isVague }) => isVague),
    ({ member }): string | undefined => member,
  );
  const coverage = coverageOf(logs);
  /** Whether the member that has logged a loss has lost this leader, and not a later one whose log is missing. */
  const hasLost = (loss: Mark | undefined, reign: Reign, end: Moment) => {
    if (loss === undefined || writerOf(logs, loss) === reign.member) return false;
    // A leader that has only stepped down may have won again.
    if (reign.hasSteppedDown && !covers(coverage.get(reign.member), end.atMs, loss.atMs)) return false;
    const after = ({ atMs }: Moment) => placeOf(followed, atMs + 0.001, (mark) => mark.atMs);
    const since = followed.slice(after(end), after(loss));
    const knewIt = loss.run.first.atMs <= reign.atMs || since.some(({ run }) => run === loss.run);
    return knewIt && since.every((mark) => subjectOf(logs, mark) === reign.member);
  };
  return (piece: Piece): Gap | undefined => {
    const { from, to } = piece;
    const reign = reigns[placeOf(reigns, from.atMs + 0.001, ({ atMs }) => atMs) - 1];
    const sinceMs = Math.max(piece.sinceMs + 0.001, from.atMs - noticeMs);
    const end = reign?.end !== undefined && reign.end.atMs <= to.atMs ? reign.end : undefined;
    const loss = firstWithin(losses, sinceMs, to.atMs);
    const [shown] = [end, loss].filter((line) => line !== undefined).sort(byTime);
    if (shown === undefined) return undefined;
    // A leader without a majority steps down. If its log goes on without that line, the count of voters is wrong.
    if (reign?.isOwn && reign.end === undefined && !piece.hasEnd && reign.run.last.atMs > to.atMs + noticeMs)
      return undefined;
    const isJustAfter = reign && end && end.atMs >= sinceMs && end.atMs <= from.atMs;
    if (isJustAfter && hasLost(firstWithin(losses, from.atMs, to.atMs), reign, end))
      return { ...piece, from: end, hasStart: true };
    // If all members were down, that line comes only when they are back.
    const isSoon = shown.atMs <= from.atMs + noticeMs;
    const hadLeader =
      reign !== undefined || loss?.type === 'outage' || firstWithin(followed, sinceMs, shown.atMs) !== undefined;
    const isAfterCrash = covers(vague.get(reign?.member), from.atMs - 1, from.atMs - noticeMs);
    const isLongAfter = end !== undefined && end.atMs < from.atMs - bridgeMs.afterEnd;
    const hasStart = isSoon && hadLeader && !isAfterCrash && !isLongAfter;
    return { ...piece, from: reign !== undefined && isSoon ? later(from, shown) : from, hasStart };
  };
}

function lacksByMember(lacks: readonly Lack[]): Map<string, Span[]> {
  const byMember = Map.groupBy(
    lacks.filter(({ isStart }) => !isStart),
    ({ member }) => member,
  );
  return new Map(byMember.entries().map(([member, spans]) => [member, joined(spans)]));
}

/** A leader is the best witness of its own end. If it was killed, its peers are. */
function reignsOf(logs: Recording, { elections, absences }: Witnesses): Reign[] {
  const ends = Map.groupBy(
    [
      ...logs.marks.flatMap((mark) =>
        mark.type === 'no-leader' || mark.type === 'steps-down'
          ? { ...mark, member: writerOf(logs, mark), isOwn: true }
          : [],
      ),
      ...absences.flatMap(({ member, gone }) => (gone ? { ...gone.from, member, isOwn: false } : [])),
    ].sort(byTime),
    ({ member }) => member,
  );
  return elections.map((election, at) => {
    const { member, atMs, run } = election;
    // The first lines of a file may have whole seconds, and so seem older than the last lines of the file before it.
    const sinceMs = Math.max(atMs + 0.001, run.hasStart || run.first.atMs % 1000 > 0 ? 0 : run.first.atMs + 1000);
    const end = firstWithin(ends.get(member) ?? [], sinceMs, elections[at + 1]?.atMs ?? Infinity);
    return { ...election, end, hasSteppedDown: end?.isOwn === true };
  });
}

function withoutMajority(logs: Recording, { lacks, absences }: Witnesses): Span[] {
  const outs = Map.groupBy(
    [...lacks, ...absences.flatMap(({ member, gone }) => (gone ? { ...gone, member } : []))],
    ({ member }) => member,
  );
  const [voters, out] = [firstVoters(logs), new Set<string>()];
  const steps = [
    ...outs.entries().flatMap(([member, spans]) =>
      joined(spans).flatMap(({ from, to, hasEnd }) => [
        { at: from, hasEnd, take: () => out.add(member) },
        { at: to, hasEnd, take: () => out.delete(member) },
      ]),
    ),
    ...logs.marks.flatMap((mark) => {
      if (mark.type !== 'member') return [];
      const change = mark.change === 'added' || mark.change === 'promoted' ? 'add' : 'delete';
      return { at: mark, hasEnd: true, take: () => voters[change](subjectOf(logs, mark)) };
    }),
  ].sort((a, b) => byTime(a.at, b.at));
  const spans: Span[] = [];
  let from: Moment | undefined;
  for (const { at, hasEnd, take } of steps) {
    take();
    const isLost = out.intersection(voters).size >= majority(Math.max(votersMin, voters.size));
    if (from !== undefined && !isLost) spans.push({ from, to: at, hasEnd });
    from = isLost ? (from ?? at) : undefined;
  }
  return spans;
}

function betweenLeaders(logs: Recording, reigns: readonly Reign[], absences: readonly Absence[]): Span[] {
  const known = coverageOf(logs);
  for (const [member, own] of Map.groupBy(absences, (absence) => absence.member))
    known.set(member, joined([...(known.get(member) ?? []), ...own.flatMap(({ gone }) => gone ?? [])]));
  const members = [...firstVoters(logs).union(new Set(reigns.map(({ member }) => member)))];
  return reigns.flatMap(({ atMs, end, term }, at) => {
    const next = reigns[at + 1];
    if (end === undefined || !next?.isOwn) return [];
    const isNext = term !== undefined && next.term === term + 1;
    // Each member would have logged its own victory. A paused leader logs its end long after such a victory.
    const isQuiet = (one: string) => covers(known.get(one), atMs, next.atMs);
    return isNext || (members.length >= votersMin && members.every(isQuiet))
      ? { from: end, to: next, hasEnd: true }
      : [];
  });
}

function beforeWins({ elections, lacks, absences }: Witnesses): Span[] {
  const wins = elections.filter(({ isOwn }) => isOwn);
  const missed = Map.groupBy(
    absences.filter(({ cause }) => cause === 'unreachable'),
    ({ member }) => member,
  );
  const departures = Map.groupBy(
    absences.map(({ member, from }) => ({ member, atMs: from.atMs, source: from.source })).sort(byTime),
    ({ member }): string | undefined => member,
  );
  return [...lacksByMember(lacks)].flatMap(([member, own]) =>
    own.flatMap(({ from, to, hasEnd }) => {
      // A member that was cut off can win if the others have written nothing meanwhile.
      const wasCutOff = (lastBegun(missed.get(member) ?? [], to.atMs)?.to.atMs ?? 0) > from.atMs + bridgeMs.afterEnd;
      const win = firstWithin(wins, Math.max(from.atMs, to.atMs - voteMs), to.atMs + voteMs);
      if (!hasEnd || wasCutOff || win === undefined) return [];
      // The member that has timed out first is often not the one that wins.
      const isOldAway = firstWithin(departures.get(win.previous) ?? [], from.atMs - noticeMs, win.atMs + noticeMs / 2);
      const isVoter = win.previous !== win.member && isOldAway !== undefined && win.atMs - from.atMs <= noticeMs / 2;
      return win.member === member || isVoter ? { from, to: win, hasEnd } : [];
    }),
  );
}

function outagesIn({ marks }: Recording): Span[] {
  const spans: Span[] = [];
  for (const [run, own] of Map.groupBy(marks, (mark) => mark.run)) {
    let from: Moment | undefined;
    for (const mark of own) {
      if (mark.type === 'outage') from ??= mark;
      if (mark.type !== 'leader' || from === undefined) continue;
      spans.push({ from, to: mark, hasEnd: true });
      from = undefined;
    }
    if (from !== undefined) spans.push({ from, to: run.last, hasEnd: false });
  }
  return spans;
}

/** Each line that shows a leader ends a gap, and nothing else does. */
function cutAt(signs: readonly Moment[], proofs: readonly Span[]): Piece[] {
  const isBridged = ({ to, hasEnd }: Span, next: Moment) =>
    next.atMs - to.atMs <= (hasEnd ? bridgeMs.afterEnd : bridgeMs.afterSilence);
  const byPlace = new Map<number, Span[]>();
  for (const proof of proofs) {
    let { from } = proof;
    for (let place = placeOf(signs, from.atMs + 0.001, ({ atMs }) => atMs); ; place++) {
      const [sign, pieces] = [signs[place], byPlace.getOrInsert(place, [])];
      const isCut = sign !== undefined && sign.atMs < proof.to.atMs;
      const last = pieces.at(-1);
      pieces.push({
        ...proof,
        from: last && isBridged(last, from) ? pieces.pop()!.from : from,
        to: isCut ? sign : proof.to,
      });
      if (!isCut) break;
      from = sign;
    }
  }
  return [...byPlace].flatMap(([place, pieces]) =>
    pieces.map((piece, at) => {
      const sign = signs[place];
      const hasEnd = sign !== undefined && at === pieces.length - 1 && isBridged(piece, sign);
      return { from: piece.from, to: hasEnd ? sign : piece.to, hasEnd, sinceMs: signs[place - 1]?.atMs ?? 0 };
    }),
  );
}
