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

/** Limits the effect of `busyRttMs`. Within a data centre, a large window would only delay heartbeats. */
const busyFactorMax = 2.5;
/** Round trips that differ by more than this factor belong to different routes, or one includes a queue. */
const routeChangeFactor = 1.5;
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
const drainMs = 6000;

type State =
  /** No probe starts before `pausedUntilMs`. */
  | { readonly kind: 'direct'; readonly pausedUntilMs: number }
  /** `baseline` is the round before the probe. */
  | { readonly kind: 'probing'; readonly baseline: Round }
  /** The old values are restored after the detour. */
  | { readonly kind: 'detour'; readonly rttMs: number; readonly oldBaseRttMs: number; readonly oldWindowBytes: number }
  /** A queue has ended a detour. The detour resumes without a probe if its round trip returns in time. */
  | { readonly kind: 'draining'; readonly rttMs: number; readonly untilMs: number };

/**
 * The route of one connection: its shortest round trip, which rises during a detour.
 *
 * If all pings have become slow, a probe widens the window for one round. On a longer route, that raises the rate. If
 * this cluster fills the line, it raises the round trip instead. A steady queue of other traffic can look like a detour.
 */
export class Route {
  /** The shortest round trip of the current route, raised towards `busyRttMs`. */
  baseRttMs = Number.POSITIVE_INFINITY;
  private state: State = { kind: 'direct', pausedUntilMs: Number.NEGATIVE_INFINITY };

  /** @param busyRttMs see `WindowLimits` */
  constructor(private readonly busyRttMs = 0) {}

  /** The factor by which the caller must widen its window. */
  get gain(): number {
    return this.state.kind === 'probing' ? probeGain : 1;
  }

  recordRoundTrip(rttMs: number): void {
    const raisedMs = Math.min(rttMs * busyFactorMax, this.busyRttMs);
    this.baseRttMs = Math.min(this.baseRttMs, Math.max(rttMs, raisedMs));
  }

  /** Starts or ends a probe or a detour. Returns the window to use, without the gain. Rounds may overlap. */
  recordRound(round: Round, windowBytes: number): number {
    const { state } = this;
    const { startMs, endMs, rttMinMs } = round;
    switch (state.kind) {
      case 'direct':
        if (startMs > state.pausedUntilMs && suggestsLongerRoute(round, this.baseRttMs, windowBytes)) {
          this.state = { kind: 'probing', baseline: round };
        }
        return windowBytes;
      case 'probing':
        if (startMs > state.baseline.endMs) this.endProbe(state.baseline, round, windowBytes);
        return windowBytes;
      case 'draining':
        if (endMs > state.untilMs) this.state = { kind: 'direct', pausedUntilMs: state.untilMs };
        else if (hasRtt(round, state.rttMs)) this.startDetour(rttMinMs, windowBytes);
        return windowBytes;
      case 'detour':
        if (Math.max(rttMinMs / state.rttMs, state.rttMs / rttMinMs) <= routeChangeFactor) return windowBytes;
        // A queue could hide a return to the short route. The old window drains it.
        if (rttMinMs > state.rttMs) this.state = { kind: 'draining', rttMs: state.rttMs, untilMs: endMs + drainMs };
        else this.state = { kind: 'direct', pausedUntilMs: Number.NEGATIVE_INFINITY };
        this.baseRttMs = Math.min(this.baseRttMs, state.oldBaseRttMs);
        return state.oldWindowBytes;
    }
  }

  private endProbe(baseline: Round, round: Round, windowBytes: number): void {
    const isFaster = round.bytesPerMs >= rateGainMin * baseline.bytesPerMs;
    const isQueue = !hasRtt(round, baseline.rttMinMs) || !isSteady(round);
    if (isFaster && !isQueue) this.startDetour(round.rttMinMs, windowBytes);
    // TCP may need some seconds to adapt to the route, so a probe without any effect is repeated at once.
    else this.state = { kind: 'direct', pausedUntilMs: round.endMs + (isQueue ? pauseMs : 0) };
  }

  private startDetour(rttMs: number, oldWindowBytes: number): void {
    this.state = { kind: 'detour', rttMs, oldBaseRttMs: this.baseRttMs, oldWindowBytes };
    this.baseRttMs = rttMs;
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
