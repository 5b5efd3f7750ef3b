/** When the other members missed a member. A loss lasts only as long as lines show it. */
import { later, type Moment, type Span } from './evidence.js';
import type { IsRemoved } from './membership.js';
import { isRefusal } from './problems.js';
import { type Mark, type Recording, type Run, subjectOf, writerOf } from './recording.js';

/** While a loss lasts, its line is repeated within this time. */
const repeatMsMax = 25_000;
/** A return counts as the end of a loss if a line has shown the loss this long before it. */
export const RETURN_MS = 12_000;
/** The lines of two files or processes tell of one loss if they are this close. Between them, lines may be missing. */
const handOverMs = 2000;
/** Shorter losses are new connections. */
export const LOSS_MS_MIN = 1000;
/** The clocks of two machines may differ by this, and peers need a moment to find a member that is back. */
export const SLACK_MS = 3000;

export interface Loss extends Span {
  readonly member: string;
  readonly reporters: Set<string>;
  /** The first reporter was connected to the member, so it has missed it at once. */
  readonly isPrompt: boolean;
  to: Moment;
  hasEnd: boolean;
  endedBy?: 'return' | 'start' | 'removal';
  /** The last one that a line names. */
  error?: string | undefined;
  /** The first and the last line that say that no process has listened. */
  refused?: { readonly from: Moment; readonly to: Moment };
}

interface OpenLoss {
  readonly loss: Loss;
  /** The runs that go on calling the member. */
  readonly callers: Set<Run>;
  /** The last line of the runs that log a loss only once, and would have logged the return. */
  watched?: Moment;
}

/** Whether the lines show that a loss has lasted until this one. */
function lastsUntil({ loss, callers, watched }: OpenLoss, mark: Mark): boolean {
  const { atMs, type, run } = mark;
  const pauseMs = atMs - loss.to.atMs;
  if (pauseMs <= handOverMs || atMs <= (watched?.atMs ?? 0)) return true;
  if (type === 'start') return pauseMs <= RETURN_MS && callers.values().some(({ last }) => last.atMs >= atMs);
  if (mark.type === 'lost' && callers.has(run)) return pauseMs <= repeatMsMax;
  // A process does not start and end again between two such refusals.
  if (mark.type === 'lost') return atMs - (loss.refused?.to.atMs ?? 0) <= 2 * handOverMs && isRefusal(mark.error);
  // After a refusal the caller waits, and the member may be back long before the next call.
  return pauseMs <= RETURN_MS && callers.has(run) && !(type === 'found' && loss.refused !== undefined);
}

/** @returns oldest first */
export function lossesIn(logs: Recording, isRemoved: IsRemoved): Loss[] {
  const losses: Loss[] = [];
  const open = new Map<string, OpenLoss>();
  const returnedMs = new Map<string, number>();
  const connected = new Map<Run, Set<string>>();
  const close = (member: string, end?: Mark, endedBy: Loss['endedBy'] = 'return') => {
    const state = open.get(member);
    if (state === undefined) return;
    open.delete(member);
    const { loss, watched = loss.to } = state;
    if (end !== undefined && lastsUntil(state, end)) Object.assign(loss, { to: end, hasEnd: true, endedBy });
    else loss.to = later(loss.to, watched);
  };
  for (const mark of logs.marks) {
    const { atMs, run } = mark;
    const [writer, member] = [writerOf(logs, mark), subjectOf(logs, mark)];
    if (mark.type === 'start') close(writer, mark, 'start');
    if (mark.type === 'member' && mark.change === 'removed') close(member, mark, 'removal');
    if (mark.type === 'leader' && !run.isWitness) {
      close(writer, mark);
      if (!mark.isHearsay) close(member, mark);
    }
    if (mark.type === 'followed') {
      // Each follower times out by itself, some seconds after the others.
      if (atMs - (open.get(member)?.loss.from.atMs ?? 0) > RETURN_MS / 2) close(member);
      // A follower calls no peer.
      for (const { callers } of open.values()) callers.delete(run);
    }
    if (mark.type === 'found') close(member, mark);
    if (mark.type === 'found' || mark.type === 'followed') connected.getOrInsert(run, new Set()).add(member);
    if (mark.type === 'member' && mark.change === 'removed') connected.get(run)?.delete(member);
    if (mark.type === 'steps-down') connected.delete(run);
    if (mark.type === 'found' || mark.type === 'start') returnedMs.set(member, atMs);
    if (mark.type !== 'lost' || isRemoved(member, atMs) || isRemoved(writer, atMs)) continue;
    const last = open.get(member);
    if (last === undefined && mark.isStale && atMs - (returnedMs.get(member) ?? 0) < RETURN_MS) continue;
    if (last !== undefined && !lastsUntil(last, mark)) close(member);
    const state = open.getOrInsertComputed(member, () => {
      const isPrompt = !mark.isRepeated || connected.get(run)?.has(member) === true;
      losses.push({ member, isPrompt, reporters: new Set(), from: mark, to: mark, hasEnd: false });
      return { loss: losses.at(-1)!, callers: new Set() };
    });
    const { loss } = state;
    Object.assign(loss, { to: mark, error: mark.error || loss.error });
    if (isRefusal(mark.error)) loss.refused = { from: loss.refused?.from ?? mark, to: mark };
    if (mark.isRepeated) state.callers.add(run);
    else state.watched = later(run.last, state.watched ?? run.last);
    if (!run.isWitness) loss.reporters.add(writer);
  }
  for (const member of [...open.keys()]) close(member);
  return credible(losses);
}

/** A member that is paused or cut off blames all others. Its word does not count if they had lost it first, or are more. */
function credible(losses: readonly Loss[]): Loss[] {
  const recent = new Map<string, Loss>();
  const slotOf = ({ from }: Loss) => Math.floor(from.atMs / SLACK_MS);
  const soon = Map.groupBy(losses, (loss) => `${loss.member} ${slotOf(loss)}`);
  return losses.filter((loss) => {
    recent.set(loss.member, loss);
    const isDoubtful = (reporter: string) =>
      [
        recent.get(reporter),
        ...(soon.get(`${reporter} ${slotOf(loss)}`) ?? []),
        ...(soon.get(`${reporter} ${slotOf(loss) + 1}`) ?? []),
      ].some(
        (own) =>
          own !== undefined &&
          own.to.atMs + LOSS_MS_MIN >= loss.from.atMs &&
          own.reporters.has(loss.member) &&
          (own.reporters.size > loss.reporters.size || own.from.atMs < loss.from.atMs - LOSS_MS_MIN),
      );
    return loss.reporters.size === 0 || loss.refused !== undefined || ![...loss.reporters].every(isDoubtful);
  });
}
