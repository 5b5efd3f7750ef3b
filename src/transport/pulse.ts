import { CONGESTED_SILENCE_MS_MAX, MISSED_PING_MS, PING_INTERVAL_MS, STEADY_LINK_MS } from '../base/limits.js';

/** Weight of the newest measurement in the smoothed round trip, as in TCP (RFC 6298). */
const newestWeight = 1 / 8;
/** A slower round trip, as after a process pause, is too imprecise to measure the clock offset. */
const clockSampleRttMaxMs = 500;
/** Whole intervals without a frame after which a stream is silent. */
const silentIntervalsMax = 2;
/** The limit while entries are on the line. The frames are then probably late, not lost. */
const queuedIntervalsMax = CONGESTED_SILENCE_MS_MAX / PING_INTERVAL_MS;
/** A round trip can be longer than the interval between pings, so this many are remembered. */
const unansweredMax = 16;
/** The base round trip is the shortest of this many. Fewer could all be slowed by the start of a process. */
const baseSamples = { min: 4, max: 10 };
/** A link keeps breaking from this many silences in a row. */
const flapsMin = 3;

/**
 * Tracks the liveness and round-trip time of one stream. Silence is counted in intervals, not in milliseconds: after a
 * pause of this process, the overdue timer fires before the waiting frames are read.
 */
export class Pulse {
  private nonce = 0;
  /** When the unanswered pings were sent, by nonce. */
  private readonly pingedAt = new Map<number, number>();
  /** The intervals that have ended since the last frame, and since the last entries. */
  private intervalsSinceFrame = 0;
  private intervalsSinceEntries = Number.POSITIVE_INFINITY;
  private recentMs: number[] = [];
  /** The peer's wall clock minus this node's monotonic clock. A jump of this node's wall clock does not affect it. */
  private wallClockLeadMs: number | undefined;
  /** The smoothed round-trip time; undefined before the first echo. */
  rttMs: number | undefined;
  /** The shortest recent round trip, in whole milliseconds: the distance without the load. */
  baseRttMs: number | undefined;

  /** The shortest of the last three round trips. It follows a change sooner than `baseRttMs`. */
  get recentRttMs(): number | undefined {
    return this.recentMs.length === 0 ? undefined : Math.min(...this.recentMs.slice(-3));
  }

  /** The peer's wall clock at a monotonic time, ± half a round trip; undefined before the first fast echo. */
  wallClockAt(nowMs: number): number | undefined {
    return this.wallClockLeadMs === undefined ? undefined : nowMs + this.wallClockLeadMs;
  }

  /** Starts with the clock reading of an earlier stream, so that a reconnect leaves no gap. */
  keepClockOf(earlier: Pulse): void {
    this.wallClockLeadMs ??= earlier.wallClockLeadMs;
  }

  /** Records that a frame has arrived. */
  heard(): void {
    this.intervalsSinceFrame = 0;
  }

  /** Records that entries of the same peer have arrived on the bulk stream. */
  heardEntries(): void {
    this.intervalsSinceEntries = 0;
  }

  /** Ends an interval. Returns true if the peer has gone silent. @param isDelayed see `PeerIdentity.isDelayed` */
  beat(isDelayed = false): boolean {
    this.intervalsSinceFrame++;
    this.intervalsSinceEntries++;
    // The counts include the interval in which the data arrived, so they must exceed the limits.
    const mayBeQueued = isDelayed || this.intervalsSinceEntries <= silentIntervalsMax;
    return this.intervalsSinceFrame > (mayBeQueued ? queuedIntervalsMax : silentIntervalsMax);
  }

  /** Starts a ping and returns its nonce. */
  ping(nowMs: number): number {
    this.nonce += 1;
    this.pingedAt.set(this.nonce, nowMs);
    this.pingedAt.delete(this.nonce - unansweredMax);
    return this.nonce;
  }

  /**
   * Records the echo of a recent ping, and returns its round trip. Ignores other echoes.
   * @param wallClockMs the peer's Unix time
   */
  echoed(nonce: number, nowMs: number, wallClockMs?: number): number | undefined {
    const sentMs = this.pingedAt.get(nonce);
    if (sentMs === undefined) return undefined;
    this.pingedAt.delete(nonce);
    const measured = nowMs - sentMs;
    if (wallClockMs !== undefined && measured <= clockSampleRttMaxMs) {
      this.wallClockLeadMs = wallClockMs - (sentMs + measured / 2);
    }
    this.recentMs = [...this.recentMs, measured].slice(-baseSamples.max);
    if (this.recentMs.length >= baseSamples.min) this.baseRttMs = Math.round(Math.min(...this.recentMs));
    const before = this.rttMs ?? measured;
    this.rttMs = before + (measured - before) * newestWeight;
    return measured;
  }
}

/** Counts how often in a row a peer has missed a ping and returned, across all its streams. Times are monotonic. */
export class Silences {
  private count = 0;
  private heardAtMs: number | undefined;
  private returnedAtMs = 0;
  private runId: number | undefined;
  /** The shortest round trip that the peer has ever had. */
  leastRttMs: number | undefined;

  /** @param electionTimeoutMs a shorter silence does no harm, and does not count */
  constructor(private readonly electionTimeoutMs: number) {}

  /** Records that a frame has arrived. One more round trip is allowed, so that a single lost packet does not count. */
  heard(nowMs: number, baseRttMs?: number): void {
    if (baseRttMs !== undefined) this.leastRttMs = Math.min(baseRttMs, this.leastRttMs ?? baseRttMs);
    const { heardAtMs = nowMs } = this;
    this.heardAtMs = nowMs;
    if (nowMs - heardAtMs < Math.max(MISSED_PING_MS + (baseRttMs ?? 0), this.electionTimeoutMs)) return;
    this.count = this.countAt(heardAtMs) + 1;
    this.returnedAtMs = nowMs;
  }

  /** Does not count the present silence, because the peer has refused this node as a non-member. */
  excuse(): void {
    this.heardAtMs = undefined;
  }

  /** Starts the count again if the peer may have restarted. @returns whether it certainly has */
  onRun(runId: number | undefined): boolean {
    const before = this.runId;
    if (runId === undefined || runId !== before) this.count = 0;
    this.runId = runId;
    return before !== undefined && runId !== before;
  }

  /** The count if the link keeps breaking; otherwise undefined. */
  flapsAt(nowMs: number): number | undefined {
    const count = this.countAt(nowMs);
    return count < flapsMin ? undefined : count;
  }

  private countAt(nowMs: number): number {
    return nowMs - this.returnedAtMs < STEADY_LINK_MS ? this.count : 0;
  }
}
