import type { Http2Session } from 'node:http2';

/** The range of a receive window. */
export interface WindowLimits {
  readonly bytesMin: number;
  readonly bytesMax: number;
}

/** How often `FlowWindow.adjust` should be called. */
export const windowSampleMs = 100;
/** HTTP/2 returns a window in halves, so a steady rate needs two round trips of data. Four let the rate double. */
const roundTrips = 4;

/**
 * The HTTP/2 receive window of one connection. It grows with the product of the measured rate and the shortest round
 * trip. So a distant sender can fill its line, but a near or slow one cannot queue much data ahead of its pings.
 */
export class FlowWindow {
  private bytes = 0;
  private rttMs: number | undefined;
  private isPinging = false;
  private sample: { readonly atMs: number; readonly bytesRead: number } | undefined;

  /** @param session must be connected */
  constructor(
    private readonly session: Http2Session,
    private readonly limits: WindowLimits,
  ) {
    // The ping goes first, so that its answer does not wait for a window of data.
    this.measureRoundTrip();
    this.resize(limits.bytesMin);
  }

  /** Measures the rate, at most once per round trip, and widens the window if the rate needs it. */
  adjust(nowMs: number): void {
    const { session, sample, rttMs, limits } = this;
    if (rttMs === undefined || this.bytes === limits.bytesMax || session.closed || session.destroyed) return;
    if (sample !== undefined && nowMs - sample.atMs < Math.max(rttMs, windowSampleMs)) return;
    const { bytesRead } = session.socket;
    this.sample = { atMs: nowMs, bytesRead };
    if (sample === undefined) return;
    const bytesPerMs = (bytesRead - sample.bytesRead) / (nowMs - sample.atMs);
    const neededBytes = Math.ceil(bytesPerMs * rttMs * roundTrips);
    // Node closes a session that has too many unacknowledged settings.
    if (neededBytes <= this.bytes || session.pendingSettingsAck) return;
    // A busy process may have delayed the earlier pings.
    this.measureRoundTrip();
    this.resize(Math.min(neededBytes, this.bytes * roundTrips, limits.bytesMax));
  }

  private measureRoundTrip(): void {
    if (this.isPinging) return;
    this.isPinging = true;
    this.session.ping((error, durationMs) => {
      this.isPinging = false;
      if (error === null) this.rttMs = Math.min(this.rttMs ?? durationMs, durationMs);
    });
  }

  private resize(bytes: number): void {
    this.bytes = bytes;
    this.session.settings({ initialWindowSize: bytes });
    this.session.setLocalWindowSize(bytes);
  }
}
