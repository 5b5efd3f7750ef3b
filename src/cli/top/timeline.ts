/** The samples and incidents of `top`. Times are Unix milliseconds, so a suspended machine leaves a gap. */
import { RaftctlError } from '../../base/errors.js';
import { isoTime } from '../../base/units.js';
import type { Assessment } from '../../diagnosis/assess.js';
import { membersOf } from '../../diagnosis/members.js';
import type { Latency } from '../../model/figures.js';
import type { MemberId, Observation } from '../../model/observation.js';
import { type Incidents, noteIncidents } from './incidents.js';

/** Looks that follow each other faster are merged into one sample. */
export const sampleMs = 1000;
/** The number of samples that are kept: an hour or more. */
export const samplesMax = 3600;
/** A longer time without a look is a gap. */
export const gapMs = 10_000;

/** The figures of the time from `fromMs` to `toMs`. A figure that is not known is absent. */
export interface Sample {
  readonly fromMs: number;
  readonly toMs: number;
  readonly hasQuorum: boolean;
  /** Committed entries per second. */
  readonly rate?: number | undefined;
  readonly latencyMs?: number | undefined;
  /** Of the followers that are not down. */
  readonly lags: ReadonlyMap<MemberId, number>;
}

/** A commit index. Two of them make a rate only if they have the same `source`. */
interface Reading {
  readonly source: string;
  readonly commit: number;
  readonly toldMs: number;
  readonly seenMs: number;
}

export interface Timeline {
  readonly startMs?: number | undefined;
  readonly lastLookMs?: number | undefined;
  /** Oldest first. They do not overlap. */
  readonly samples: readonly Sample[];
  readonly incidents: Incidents;
  readonly latencyOf?: Latency['of'] | undefined;
  /** The start of the next rate. */
  readonly reading?: Reading | undefined;
  /** The highest figures since the last sample. */
  readonly peaks?: Pick<Sample, 'latencyMs' | 'lags'> | undefined;
}

export const emptyTimeline: Timeline = { samples: [], incidents: { list: [] } };

/** Adds a look at the cluster, or the error that prevented it. */
export function record(before: Timeline, sight: Assessment | RaftctlError, nowMs: number): Timeline {
  const seen = sight instanceof RaftctlError ? undefined : sight.seen;
  // The clock may have been set back.
  const samples =
    nowMs < (before.lastLookMs ?? 0) ? before.samples.filter(({ toMs }) => toMs <= nowMs) : before.samples;
  const reading = seen && readingOf(seen, nowMs);
  const start = before.reading?.source === reading?.source ? before.reading : undefined;
  const peaks = peaksOf(seen, before.peaks);
  const timeline = {
    startMs: before.startMs ?? nowMs,
    lastLookMs: nowMs,
    incidents: noteIncidents(before.incidents, sight, nowMs),
    latencyOf: seen?.latency?.of ?? before.latencyOf,
  };
  const sinceMs = nowMs - (samples.at(-1)?.toMs ?? Number.NEGATIVE_INFINITY);
  if (sinceMs < sampleMs) return { ...timeline, samples, reading: start, peaks };
  const sample = {
    fromMs: nowMs - (sinceMs > gapMs ? sampleMs : sinceMs),
    toMs: nowMs,
    hasQuorum: seen?.quorum === 'proven',
    rate: start && reading && rateOf(start, reading),
    ...peaks,
  };
  return { ...timeline, samples: [...samples.slice(1 - samplesMax), sample], reading };
}

/** The leader's index, or else a follower's. One that catches up would show its own speed, and not the cluster's. */
function readingOf({ cluster, leader, members, quorum }: Observation, seenMs: number): Reading | undefined {
  const telling = members.filter(({ commit, commitMark }) => commit !== undefined && commitMark);
  const { id, commit, commitMark } =
    telling.find(({ id }) => id === leader?.id) ??
    telling.find(({ replicates, isStalled }) => replicates && !isStalled) ??
    {};
  if (quorum !== 'proven' || commit === undefined || commitMark === undefined) return undefined;
  const source = JSON.stringify([cluster.id, cluster.incarnation, leader?.id, leader?.term, id, commitMark.epoch]);
  return { source, commit, toldMs: commitMark.atMs, seenMs };
}

function rateOf(start: Reading, end: Reading): number | undefined {
  const [entries, elapsedMs] = [end.commit - start.commit, end.toldMs - start.toldMs];
  // A monotonic clock stands still while its machine is suspended.
  const hasClockStopped = end.seenMs - start.seenMs - elapsedMs > gapMs;
  return entries < 0 || elapsedMs <= 0 || hasClockStopped ? undefined : (entries * 1000) / elapsedMs;
}

function peaksOf(seen: Observation | undefined, before: Timeline['peaks']): NonNullable<Timeline['peaks']> {
  const lags = new Map(before?.lags);
  for (const { id, lag, liveness } of seen ? membersOf(seen) : []) {
    if (lag === undefined || liveness === 'down' || id === seen?.leader?.id) continue;
    lags.set(id, Math.max(lag, lags.get(id) ?? 0));
  }
  return { lags, latencyMs: highest([before?.latencyMs, seen?.latency?.ms]) };
}

/** The highest of the values that are known. */
export function highest(values: Iterable<number | undefined>): number | undefined {
  const known = [...values].filter((value) => value !== undefined);
  return known.length === 0 ? undefined : Math.max(...known);
}

/** The newest sample, unless it is outdated. */
export function presentSample({ samples }: Timeline, nowMs: number): Sample | undefined {
  const last = samples.at(-1);
  return last && Math.abs(nowMs - last.toMs) <= gapMs ? last : undefined;
}

/** The field `watched` of `top --json`. Figures that are not known are null. */
export function toWatchedData({ startMs, samples, latencyOf, incidents }: Timeline) {
  const { rate, latencyMs, lags } = samples.at(-1) ?? {};
  const rounded = (value: number | undefined) => (value === undefined ? null : Math.round(value * 100) / 100);
  return {
    since: isoTime(startMs),
    entriesPerSecond: rounded(rate),
    latency: { of: latencyOf ?? null, ms: rounded(latencyMs) },
    lag: highest(lags?.values() ?? []) ?? null,
    incidents: incidents.list.map(({ type, member, text, fromMs, toMs }) => {
      return { type, node: member ?? null, text, from: isoTime(fromMs), to: isoTime(toMs) };
    }),
  };
}
