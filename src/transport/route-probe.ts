/** The state of a line during a few consecutive pings of the control connection. */
export interface Round {
  /** When the first and the last of the pings were answered. */
  readonly startMs: number;
  readonly endMs: number;
  readonly rttMinMs: number;
  readonly rttMaxMs: number;
  /** The rate of the bulk connection. */
  readonly bytesPerMs: number;
}

/** Round trips that differ by more than this factor belong to different routes, or one includes a queue. */
export const routeChangeFactor = 1.5;
/** The round trips of one route differ by at most this factor. Those of a queue usually differ by more. */
const steadyFactorMax = 1.1;
/** Busy event loops explain a shorter round trip. A longer one is a queue, which a probe must not add to. */
const routeRttMs = { min: 20, max: 500 };
const probeGain = 1.5;
/** A probe succeeds if the rate grows by this factor, and the round trip changes by at most `rttChangeShareMax`. */
const rateGainMin = 1.2;
const rttChangeShareMax = 0.05;
/** The pause after a probe that has found a queue. */
const pauseMs = 10_000;
/** The time for a queue to drain, and for a ping to show it. */
const recheckMs = 6000;

/**
 * Tells a longer route from a queue, if all pings have become slow. A probe widens the window for one round. On a longer
 * route, that raises the rate. If this cluster fills the line, it raises the round trip instead. A steady queue of
 * other traffic can look like a longer route.
 */
export class RouteProbe {
  /** The round before the running probe. */
  private baseline: Round | undefined;
  private notBeforeMs = Number.NEGATIVE_INFINITY;
  private expected: { readonly rttMs: number; readonly untilMs: number } | undefined;

  /** The factor by which the caller must widen its window. */
  get gain(): number {
    return this.baseline === undefined ? 1 : probeGain;
  }

  /** Confirms a known route without a probe, if its round trip returns soon. */
  recheck(rttMs: number, nowMs: number): void {
    this.expected = { rttMs, untilMs: nowMs + recheckMs };
    this.notBeforeMs = this.expected.untilMs;
  }

  /** Returns true if this round confirms a longer route. Rounds may overlap. */
  record(round: Round, baseRttMs: number, windowBytes: number): boolean {
    const { baseline, expected } = this;
    if (expected !== undefined && round.endMs <= expected.untilMs) return hasRtt(round, expected.rttMs);
    if (baseline === undefined) {
      if (round.startMs > this.notBeforeMs && suggestsLongerRoute(round, baseRttMs, windowBytes)) this.baseline = round;
      return false;
    }
    if (round.startMs <= baseline.endMs) return false;
    this.baseline = undefined;
    const isFaster = round.bytesPerMs >= rateGainMin * baseline.bytesPerMs;
    const isQueue = !hasRtt(round, baseline.rttMinMs) || !isSteady(round);
    // TCP may need some seconds to adapt to the route, so a probe without any effect is repeated at once.
    this.notBeforeMs = round.endMs + (isQueue ? pauseMs : 0);
    return isFaster && !isQueue;
  }
}

function hasRtt(round: Round, rttMs: number): boolean {
  return Math.abs(round.rttMinMs - rttMs) <= rttChangeShareMax * rttMs;
}

function isSteady({ rttMinMs, rttMaxMs }: Round): boolean {
  return rttMaxMs <= steadyFactorMax * rttMinMs;
}

function suggestsLongerRoute(round: Round, baseRttMs: number, windowBytes: number): boolean {
  const { rttMinMs: rttMs, bytesPerMs } = round;
  const isLonger = rttMs > routeChangeFactor * baseRttMs && rttMs >= routeRttMs.min && rttMs <= routeRttMs.max;
  // A sender that waits for the window sends about half of it in each round trip.
  const isWindowInUse = bytesPerMs * rttMs >= windowBytes / 4;
  return isLonger && isSteady(round) && isWindowInUse;
}
