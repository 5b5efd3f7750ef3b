/**
 * How fast the members are now. A kind reads `Counters`, and two readings make `Vitals`. A figure that is not known is
 * absent, and never 0.
 */

/** Restarts and elections are recent for this long, as in etcd's own alert. */
export const RECENT_MS = 15 * 60_000;

/** A number of operations, and the sum of their durations. */
export interface Timing {
  readonly count: number;
  readonly ms: number;
}

/** One reading of a member's metrics. Counts and timings run from the start of its process, unless `spanMs` is set. */
export interface Counters {
  /** When it was read, on the monotonic clock of this client. */
  readonly atMs: number;
  /** Set if the product reports only its last finished interval, of this length. */
  readonly spanMs?: number | undefined;
  readonly uptimeMs?: number | undefined;
  /** Flushes of the log. */
  readonly flush?: Timing | undefined;
  /** Commits of the database. */
  readonly commit?: Timing | undefined;
  readonly apply?: Timing | undefined;
  readonly cpuMs?: number | undefined;
  /** The number of cores that the process can keep busy. */
  readonly cores?: number | undefined;
  /** The calls of clients, by method. */
  readonly calls?: Readonly<Record<string, number>> | undefined;
  /** The size of all responses to clients. */
  readonly sentBytes?: number | undefined;
  readonly failedProposals?: number | undefined;
  /** The proposals that wait at this moment. */
  readonly pendingProposals?: number | undefined;
  /** Its link to the leader: the round trip of the last seconds, and the one that it usually has. */
  readonly rttMs?: number | undefined;
  readonly usualRttMs?: number | undefined;
  /**
   * Changes of the leader that it has seen within the last `withinMs`. `changesMax` is set if the count also rises when
   * the member finds the same leader again. It is the number of changes that the term allows.
   */
  readonly elections?: { readonly count: number; readonly withinMs: number; readonly changesMax?: number } | undefined;
  /** How long it has been the leader. */
  readonly leadsForMs?: number | undefined;
  /** What this reading lacks, such as `restarts`, and why. */
  readonly gaps?: Readonly<Record<string, string>> | undefined;
}

/** The figures of one member in the last `spanMs`. Durations are means. */
export interface Vitals
  extends Pick<
    Counters,
    'uptimeMs' | 'cores' | 'pendingProposals' | 'rttMs' | 'usualRttMs' | 'elections' | 'leadsForMs'
  > {
  readonly spanMs: number;
  readonly flushMs?: number | undefined;
  readonly flushes?: number | undefined;
  readonly commitMs?: number | undefined;
  readonly applyMs?: number | undefined;
  /** 1 is one core. */
  readonly cpuShare?: number | undefined;
  /** How long a trivial request waits until the process gets to it. */
  readonly stallMs?: number | undefined;
  readonly callsPerSecond?: number | undefined;
  /** The most frequent methods first. */
  readonly methods?: readonly { readonly name: string; readonly perSecond: number }[] | undefined;
  readonly sentBytesPerSecond?: number | undefined;
  readonly failedProposals?: number | undefined;
}
