/** One ping of a busy connection. */
export interface PingSample {
  readonly sentAtMs: number;
  readonly rttMs: number;
  /** The bytes that arrived between the ping and its answer. */
  readonly bytes: number;
}

/** A summary of consecutive pings. */
interface Round {
  /** The third shortest round trip. TCP's pacing can delay half of the pings, and one or two are often early. */
  readonly rttMs: number;
  /** Whether the shortest round trip is close to `rttMs`. */
  readonly isSteady: boolean;
  readonly bytesPerMs: number;
}

/** Round trips that differ by more than this factor belong to different routes, or one includes a queue. */
export const routeChangeFactor = 1.5;
const pingsPerRound = 9;
const steadyFactorMax = 1.1;
/** Busy event loops explain a shorter round trip. A longer one is a queue, which a probe must not add to. */
const routeRttMs = { min: 20, max: 500 };
const probeGain = 1.5;
/** A probe succeeds if the rate grows by this factor, and the round trip changes by at most `rttChangeShareMax`. */
const rateGainMin = 1.2;
const rttChangeShareMax = 0.05;
const pauseAfterFailureMs = 10_000;

/**
 * Tells a longer route from a queue, if all pings of a connection have become slow. A probe widens the window for one
 * round of pings. On a longer route, that raises the rate. On a full line, it only raises the round trip.
 */
export class RouteProbe {
  private pings: PingSample[] = [];
  /** The round before the running probe. */
  private baseline: Round | undefined;
  private notBeforeMs = Number.NEGATIVE_INFINITY;

  /** The factor by which the caller must widen its window. */
  get gain(): number {
    return this.baseline === undefined ? 1 : probeGain;
  }

  /** Returns the round trip of the longer route, in milliseconds, if this ping has confirmed one. */
  record(ping: PingSample, baseRttMs: number, windowBytes: number): number | undefined {
    this.pings.push(ping);
    if (this.pings.length < pingsPerRound) return undefined;
    // The first ping may still show the window of the previous round.
    const round = summarise(this.pings.slice(1));
    this.pings = [];
    const { baseline } = this;
    if (baseline === undefined) {
      if (ping.sentAtMs >= this.notBeforeMs && suggestsLongerRoute(round, baseRttMs, windowBytes))
        this.baseline = round;
      return undefined;
    }
    this.baseline = undefined;
    const isFaster = round.bytesPerMs >= rateGainMin * baseline.bytesPerMs;
    const hasSameRtt = Math.abs(round.rttMs - baseline.rttMs) <= rttChangeShareMax * baseline.rttMs;
    if (isFaster && hasSameRtt && round.isSteady) return round.rttMs;
    this.notBeforeMs = ping.sentAtMs + pauseAfterFailureMs;
    return undefined;
  }
}

function summarise(pings: readonly PingSample[]): Round {
  const [shortestMs = 0, , rttMs = 0] = pings.map((ping) => ping.rttMs).sort((one, other) => one - other);
  const bytes = pings.reduce((sum, ping) => sum + ping.bytes, 0);
  const durationMs = pings.reduce((sum, ping) => sum + ping.rttMs, 0);
  return { rttMs, isSteady: rttMs <= steadyFactorMax * shortestMs, bytesPerMs: bytes / durationMs };
}

function suggestsLongerRoute({ rttMs, isSteady, bytesPerMs }: Round, baseRttMs: number, windowBytes: number): boolean {
  const isLonger = rttMs > routeChangeFactor * baseRttMs && rttMs >= routeRttMs.min && rttMs <= routeRttMs.max;
  // A sender that waits for the window sends about half of it in each round trip.
  const isWindowInUse = bytesPerMs * rttMs >= windowBytes / 4;
  return isLonger && isSteady && isWindowInUse;
}
