/** Makes the recent figures of each member from two readings of its counters, and from timed requests. */
import type { MemberId } from '../model/observation.js';
import type { Counters, Timing, Vitals } from '../model/vitals.js';

const methodsMax = 3;

/** The durations of the requests that this client has sent to one member during a window. */
export interface Probes {
  /** Pings at arbitrary moments. */
  readonly pingsMs: readonly number[];
  /** The fastest ping, which is the time of the network alone. */
  readonly fastestMs: number;
  readonly quorumReadsMs: readonly number[];
}

/** The figures between two readings. Without a first one, or after a restart, only those that need no window. */
export function vitalsBetween(first: Counters | undefined, last: Counters): Vitals {
  const { uptimeMs, cores, pendingProposals, rttMs, usualRttMs, elections, leadsForMs } = last;
  const present = { uptimeMs, cores, pendingProposals, rttMs, usualRttMs, elections, leadsForMs };
  const start: Counters | undefined = last.spanMs === undefined ? first : { atMs: last.atMs - last.spanMs };
  if (start === undefined || start.atMs >= last.atMs || hasRestarted(start, last)) return { ...present, spanMs: 0 };
  const spanMs = last.atMs - start.atMs;
  const growth = (name: 'cpuMs' | 'sentBytes' | 'failedProposals') => {
    const value = last[name];
    return value === undefined ? undefined : value - (start[name] ?? 0);
  };
  const perSecond = (count: number | undefined) => (count === undefined ? undefined : (count * 1000) / spanMs);
  const calls = Object.entries(last.calls ?? {})
    .map(([name, count]) => ({ name, perSecond: perSecond(count - (start.calls?.[name] ?? 0))! }))
    .filter((method) => method.perSecond > 0)
    .sort((a, b) => b.perSecond - a.perSecond);
  const cpuMs = growth('cpuMs');
  return {
    ...present,
    spanMs,
    flushMs: meanBetween(start.flush, last.flush),
    flushes: last.flush && last.flush.count - (start.flush?.count ?? 0),
    commitMs: meanBetween(start.commit, last.commit),
    applyMs: meanBetween(start.apply, last.apply),
    cpuShare: cpuMs === undefined ? undefined : cpuMs / spanMs,
    callsPerSecond: last.calls && sum(calls.map((method) => method.perSecond)),
    methods: last.calls && calls.slice(0, methodsMax),
    sentBytesPerSecond: perSecond(growth('sentBytes')),
    failedProposals: growth('failedProposals'),
  };
}

/** A counter falls only if its process has started again. */
function hasRestarted(first: Counters, last: Counters): boolean {
  const countsOf = ({ flush, commit, apply, cpuMs, sentBytes, failedProposals, calls }: Counters) => [
    ...[flush, commit, apply].flatMap((timing) => [timing?.count, timing?.ms]),
    ...[cpuMs, sentBytes, failedProposals],
    ...Object.keys(first.calls ?? {}).map((name) => calls?.[name]),
  ];
  const later = countsOf(last);
  const isYounger = (last.uptimeMs ?? Infinity) < (first.uptimeMs ?? 0);
  return isYounger || countsOf(first).some((count = 0, at) => (later[at] ?? 0) < count);
}

function meanBetween(first: Timing = { count: 0, ms: 0 }, last: Timing | undefined): number | undefined {
  return last && last.count > first.count ? (last.ms - first.ms) / (last.count - first.count) : undefined;
}

const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);

/**
 * What the probes show of each member: how long requests wait for its process, and its round trip to the leader.
 * A wait that all members share is left out, because it may be that of this client or its network.
 */
export function probedVitals(probes: ReadonlyMap<MemberId, Probes>, leader: MemberId | undefined) {
  const waits = new Map(probes.entries().map(([id, own]) => [id, waitOf(own)]));
  const known = [...waits.values()].filter((ms) => ms !== undefined);
  const sharedMs = known.length > 1 ? Math.min(...known) : 0;
  const ofLeader = leader === undefined ? undefined : quorumMsOf(probes.get(leader));
  return (id: MemberId): Pick<Vitals, 'stallMs' | 'rttMs'> => {
    const [waitMs, quorumMs] = [waits.get(id), quorumMsOf(probes.get(id))];
    // A follower asks the leader, which then asks the quorum.
    const hasRtt = id !== leader && quorumMs !== undefined && ofLeader !== undefined;
    return {
      ...(waitMs !== undefined && { stallMs: waitMs - sharedMs }),
      ...(hasRtt && { rttMs: Math.max(0, quorumMs - ofLeader) }),
    };
  };
}

/** The slowest ping does not count, so that one pause of the garbage collector raises no alarm. */
function waitOf({ pingsMs, fastestMs }: Probes): number | undefined {
  const counted = pingsMs.toSorted((a, b) => b - a).slice(1);
  return counted.length === 0 ? undefined : Math.max(0, sum(counted) / counted.length - fastestMs);
}

function quorumMsOf(probes: Probes | undefined): number | undefined {
  return probes?.quorumReadsMs.length ? Math.min(...probes.quorumReadsMs) - probes.fastestMs : undefined;
}
