/**
 * Who led, and when there was no leader. One member without a leader may only be cut off. So the cluster counts as
 * leaderless once a majority has no leader or is away, and that time begins with the first line that shows the loss.
 */
import { majority } from '../base/majority.js';
import type { Absence } from './presence.js';
import type { Mark, Recording } from './recorder.js';

/** The members notice the loss of a leader within this time of each other. Vault's timeouts are the longest. */
const noticeMs = 15_000;
/** A member that is back needs at most this long to find the leader. */
const returnMs = 3000;
/** The first leader of a new cluster has at most this term. */
const firstTermMax = 3;

export interface Election {
  readonly atMs: number;
  readonly member: string;
  readonly term: number | undefined;
  readonly previous: string | undefined;
}

/** `toMs` is infinite if the logs end first. */
export interface Gap {
  readonly fromMs: number;
  readonly toMs: number;
}

type Step = Mark | { readonly type: 'away' | 'back'; readonly atMs: number; readonly absence: Absence };

export function leadershipIn({ marks, runs, nameOf }: Recording, absences: readonly Absence[]) {
  const elections: Election[] = [];
  const gaps: Gap[] = [];
  const logged = new Set(runs.flatMap(({ word, isWitness }) => (isWitness ? [] : nameOf(word))));
  const voters = firstVoters(marks, logged, nameOf);
  const [lacking, away] = [new Set<string>(), new Set<Absence>()];
  /** The lines that show a loss, since the last election. */
  let losses: { readonly atMs: number; readonly of: string }[] = [];
  let sinceMs: number | undefined;
  /** Since when no leader can be left, because it or a majority has ended. */
  let certainMs: number | undefined;
  let hasLeaderEnded = false;
  let term = 0;
  const returnedMs = new Map<string, number>();
  const isAway = (name: string | undefined) => [...away].some(({ member }) => member === name);

  const isLeaderless = () => {
    const out = lacking.union(new Set([...away].map(({ member }) => member)));
    return out.intersection(voters).size >= majority(voters.size || 1) || (lacking.size > 0 && logged.isSubsetOf(out));
  };
  const firstLossMs = () => losses.find(({ atMs }) => atMs >= (sinceMs ?? Infinity) - noticeMs)?.atMs;
  // If all members were down, the first line that shows the loss comes only after their start.
  const startOfGap = (majorityMs: number) => {
    const lossMs = firstLossMs() ?? Infinity;
    return lossMs <= (certainMs ?? Infinity) + noticeMs && lossMs < Infinity ? lossMs : (certainMs ?? majorityMs);
  };
  const steps: Step[] = [
    ...absences.flatMap((absence) => [
      { type: 'away' as const, atMs: absence.fromMs, absence },
      ...(absence.toMs === Infinity ? [] : [{ type: 'back' as const, atMs: absence.toMs, absence }]),
    ]),
    ...marks,
  ].sort((a, b) => a.atMs - b.atMs);

  for (const step of steps) {
    const { atMs } = step;
    const leader = elections.at(-1)?.member;
    const writer = 'run' in step ? nameOf(step.run.word) : step.absence.member;
    switch (step.type) {
      case 'away':
        away.add(step.absence);
        hasLeaderEnded ||= writer === leader && step.absence.cause !== 'unreachable';
        // A leader that is told to stop still leads while it hands over.
        if (writer === leader && step.absence.cause !== 'stop') losses.push({ atMs, of: writer });
        break;
      case 'back':
        away.delete(step.absence);
        if (step.absence.cause === 'unreachable') returnedMs.set(writer, atMs);
        break;
      case 'start':
        lacking.delete(writer);
        break;
      case 'member':
        voters[step.change === 'added' || step.change === 'promoted' ? 'add' : 'delete'](nameOf(step.peer));
        break;
      case 'steps-down':
      case 'no-leader':
        if (step.type === 'steps-down' && writer !== leader) break;
        // A member that was paused or cut off misses a leader that the others still have.
        if (writer !== leader && (isAway(writer) || atMs - (returnedMs.get(writer) ?? 0) < returnMs)) break;
        lacking.add(writer);
        losses.push({ atMs, of: writer });
        break;
      case 'outage':
        losses.push({ atMs, of: writer });
        sinceMs ??= atMs;
        continue;
      case 'leader': {
        const member = step.peer === undefined ? writer : nameOf(step.peer);
        // After a restore the terms begin anew. `watch` also tells when the same leader has its quorum back.
        const isNew =
          step.term === undefined || term === 0
            ? member !== leader || sinceMs !== undefined
            : step.term > term || (step.term < term && sinceMs !== undefined && atMs - sinceMs > noticeMs);
        lacking.delete(writer);
        if (!isNew) {
          losses = losses.filter(({ of }) => of !== writer);
          if (!isLeaderless()) [sinceMs, certainMs] = [undefined, undefined];
          continue;
        }
        const isFirstEver =
          leader === undefined && (step.term ?? 0) <= firstTermMax && runs.every(({ hasStart }) => hasStart);
        if (sinceMs !== undefined && !isFirstEver) gaps.push({ fromMs: startOfGap(sinceMs), toMs: atMs });
        elections.push({ atMs, member, term: step.term, previous: leader });
        [sinceMs, losses, term] = [undefined, [], step.term ?? term];
        [certainMs, hasLeaderEnded] = [undefined, false];
        lacking.clear();
        continue;
      }
      default:
        continue;
    }
    if (sinceMs === undefined) losses = losses.filter((loss) => loss.atMs >= atMs - noticeMs);
    if (isLeaderless()) sinceMs ??= atMs;
    else if (certainMs === undefined && firstLossMs() === undefined && !isAway(leader)) sinceMs = undefined;
    const ended = [...away].filter(({ member, cause }) => cause !== 'unreachable' && voters.has(member));
    if (sinceMs !== undefined && (hasLeaderEnded || ended.length >= majority(voters.size))) certainMs ??= atMs;
  }
  // Without a line that shows a loss, the members may only have been stopped after the logs were taken.
  if (sinceMs !== undefined && firstLossMs() !== undefined) gaps.push({ fromMs: startOfGap(sinceMs), toMs: Infinity });
  return { elections, gaps };
}

/** The members that the logs mention, except those that are added later. */
function firstVoters(marks: readonly Mark[], logged: ReadonlySet<string>, nameOf: Recording['nameOf']): Set<string> {
  const voters = new Set(logged);
  const firstChanges = new Map<string, string>();
  for (const mark of marks) {
    if (!('peer' in mark) || mark.peer === undefined) continue;
    voters.add(nameOf(mark.peer));
    if (mark.type === 'member') firstChanges.getOrInsert(nameOf(mark.peer), mark.change);
  }
  for (const [member, change] of firstChanges) if (change !== 'removed' && change !== 'demoted') voters.delete(member);
  return voters;
}
