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
  private rttMs = Number.POSITIVE_INFINITY;
  private isPinging = false;
  private checkedAtMs = Number.NEGATIVE_INFINITY;
  private bytesReadAtPing = 0;

  /** @param session must be connected */
  constructor(
    private readonly session: Http2Session,
    private readonly limits: WindowLimits,
  ) {
    // The ping goes first, so that its answer does not wait for a window of data.
    this.measure();
    this.resize(limits.bytesMin);
  }

  /** Starts a measurement if the connection is busy. */
  adjust(nowMs: number): void {
    const { session, bytes } = this;
    if (this.isPinging || nowMs - this.checkedAtMs < windowSampleMs / 2) return;
    this.checkedAtMs = nowMs;
    if (bytes === this.limits.bytesMax || session.closed || session.destroyed) return;
    if (session.socket.bytesRead - this.bytesReadAtPing > bytes / 8) this.measure();
  }

  /** Counts the bytes that arrive between a ping and its answer. */
  private measure(): void {
    const { session } = this;
    this.isPinging = true;
    this.bytesReadAtPing = session.socket.bytesRead;
    session.ping((error, durationMs) => {
      this.isPinging = false;
      if (error !== null || session.closed || session.destroyed) return;
      this.rttMs = Math.min(this.rttMs, durationMs);
      // A late answer has waited in a queue or for a lost packet. Then the line is the limit, not the window.
      if (durationMs > 2 * this.rttMs) return;
      const bytesPerMs = (session.socket.bytesRead - this.bytesReadAtPing) / durationMs;
      const neededBytes = Math.min(Math.ceil(bytesPerMs * this.rttMs * roundTrips), this.limits.bytesMax);
      // Node closes a session that has too many unacknowledged settings.
      if (neededBytes > this.bytes && !session.pendingSettingsAck) this.resize(neededBytes);
    });
  }

  private resize(bytes: number): void {
    this.bytes = bytes;
    this.session.settings({ initialWindowSize: bytes });
    this.session.setLocalWindowSize(bytes);
  }
}
