import type { Http2Session } from 'node:http2';
import { type Round, Route } from './route.js';

/** The range of a receive window. */
export interface WindowLimits {
  readonly bytesMin: number;
  readonly bytesMax: number;
  /**
   * A shorter round trip is raised towards this value. Busy event loops delay pings and window updates by more than the
   * round trip to a near region, so that window would otherwise stay too small.
   */
  readonly busyRttMs?: number;
}

/** How often `FlowWindow.adjust` should be called. */
export const windowSampleMs = 100;
/** HTTP/2 returns a window in halves, so a steady rate needs two round trips of data. Four let the rate double. */
const roundTrips = 4;
/** A lost packet holds back all later data for several round trips, so a lossy line needs a larger window. */
const lossyRoundTrips = 16;
/** A longer round trip shows a long queue in a router. A distant sender's limit is `roundTrips` base round trips. */
const congestedRttMs = 1000;
/** Control pings that are judged together. Lost packets rarely delay them all. */
const lineSampleCount = 3;
/** The minimum time between those pings, so that one lost packet does not delay them all. */
const lineSampleGapMs = 500;

/** A round trip of the control connection, and the bytes that the measured connection had read by then. */
interface LineSample {
  readonly atMs: number;
  readonly rttMs: number;
  readonly bytesRead: number;
}

/**
 * The HTTP/2 receive window of one connection. It grows with the product of the measured rate and the shortest round
 * trip. So a distant sender can fill its line, but a near or slow one cannot queue much data ahead of its pings.
 */
export class FlowWindow {
  /** The size without the gain of a probe. */
  private bytes = 0;
  private announcedBytes = 0;
  private readonly route: Route;
  private isPinging = false;
  private wasPingLate = false;
  /** If other traffic causes the queue, a narrower window only lowers the rate. So it narrows once for each queue. */
  private hasNarrowed = false;
  private checkedAtMs = Number.NEGATIVE_INFINITY;
  private bytesReadAtPing = 0;
  /** The largest size so far. Only the window of a stream shrinks, not that of the connection. */
  private connectionBytes = 0;
  private samples: LineSample[] = [];

  /** @param session must be connected */
  constructor(
    private readonly session: Http2Session,
    private readonly limits: WindowLimits,
  ) {
    this.route = new Route(limits.busyRttMs);
    // The ping goes first, so that its answer does not wait for a window of data.
    this.measure();
    this.bytes = limits.bytesMin;
    this.announce(limits.bytesMin);
  }

  /** Starts a measurement if the connection is busy. */
  adjust(nowMs: number): void {
    const { session, bytes, announcedBytes, limits } = this;
    if (this.isPinging || nowMs - this.checkedAtMs < windowSampleMs / 2) return;
    this.checkedAtMs = nowMs;
    if (Math.min(bytes, announcedBytes) === limits.bytesMax || session.closed || session.destroyed) return;
    if (session.socket.bytesRead - this.bytesReadAtPing > bytes / 8) this.measure();
  }

  /**
   * Widens the window on a lossy line, and narrows it if a router's queue is long. Both faults delay this connection's
   * pings. The control connection carries little data, so only a queue delays most of its pings.
   * @param rttMs the newest round trip of the control connection
   */
  fitToLine(rttMs: number, nowMs: number): void {
    const { session } = this;
    const last = this.samples.at(-1);
    if (session.closed || session.destroyed || (last !== undefined && nowMs - last.atMs < lineSampleGapMs)) return;
    const { bytesRead } = session.socket;
    this.route.recordRoundTrip(rttMs);
    this.samples = [...this.samples, { atMs: nowMs, rttMs, bytesRead }].slice(-lineSampleCount);
    const round = roundOf(this.samples);
    if (round === undefined) return;
    // This connection's own pings cannot show a detour: they wait in the sender's TCP buffer.
    this.resize(this.route.recordRound(round, this.bytes));
    const { bytesPerMs, rttMinMs, rttMaxMs } = round;
    const { bytes } = this;
    const { baseRttMs } = this.route;
    const limitMs = Math.max(congestedRttMs, roundTrips * baseRttMs);
    if (rttMs <= 1.5 * baseRttMs && rttMaxMs <= 2 * baseRttMs) {
      this.hasNarrowed = false;
      const lossyBytes = bytesPerMs * baseRttMs * lossyRoundTrips;
      if (this.wasPingLate && lossyBytes > bytes) this.resize(Math.min(lossyBytes, 2 * bytes));
    } else if (rttMinMs > limitMs && !this.hasNarrowed) {
      this.resize(Math.min(bytes, bytesPerMs * limitMs));
      this.hasNarrowed = this.bytes < bytes;
    }
  }

  /** Counts the bytes that arrive between a ping and its answer. */
  private measure(): void {
    const { session } = this;
    this.isPinging = true;
    this.bytesReadAtPing = session.socket.bytesRead;
    session.ping((error, durationMs) => {
      this.isPinging = false;
      if (error !== null || session.closed || session.destroyed) return;
      const bytes = session.socket.bytesRead - this.bytesReadAtPing;
      this.route.recordRoundTrip(durationMs);
      const { baseRttMs } = this.route;
      // A late answer has waited in a queue or for a lost packet. Only `fitToLine` can tell which.
      this.wasPingLate = durationMs > 2 * baseRttMs;
      const bytesPerMs = bytes / Math.max(durationMs, baseRttMs);
      const neededBytes = this.wasPingLate ? 0 : bytesPerMs * baseRttMs * roundTrips;
      this.resize(Math.max(this.bytes, neededBytes));
    });
  }

  private resize(wantedBytes: number): void {
    const { bytesMin, bytesMax } = this.limits;
    this.bytes = Math.min(Math.max(wantedBytes, bytesMin), bytesMax);
    const bytes = Math.min(Math.ceil(this.bytes * this.route.gain), bytesMax);
    // Node closes a session that has too many unacknowledged settings. The next measurement tries again.
    if (bytes !== this.announcedBytes && !this.session.pendingSettingsAck) this.announce(bytes);
  }

  private announce(bytes: number): void {
    this.announcedBytes = bytes;
    this.session.settings({ initialWindowSize: bytes });
    this.connectionBytes = Math.max(this.connectionBytes, bytes);
    this.session.setLocalWindowSize(this.connectionBytes);
  }
}

/** Returns undefined if there are too few samples. */
function roundOf(samples: readonly LineSample[]): Round | undefined {
  const first = samples[0];
  const last = samples[lineSampleCount - 1];
  if (first === undefined || last === undefined) return undefined;
  const rttsMs = samples.map((sample) => sample.rttMs);
  return {
    startMs: first.atMs,
    endMs: last.atMs,
    rttMinMs: Math.min(...rttsMs),
    rttMaxMs: Math.max(...rttsMs),
    bytesPerMs: (last.bytesRead - first.bytesRead) / (last.atMs - first.atMs),
  };
}
