/** Thresholds that nodes, planners and commands must judge alike. */

/** By default, a member counts as caught up if it lags by at most this many entries. */
export const MAX_LAG_DEFAULT = 1000;

/** Raft does not depend on wall clocks, but history and certificates do. */
const CLOCK_SKEW_MS_MAX = 500;

/** Whether a clock is too far off, even if its reading has an error of `uncertainMs`. */
export function isSkewed(aheadMs: number, uncertainMs: number): boolean {
  return Math.abs(aheadMs) - uncertainMs > CLOCK_SKEW_MS_MAX;
}

/** From this round trip on, two nodes count as being in different regions. */
export const DISTANT_RTT_MS = 20;

/** 24 days. A longer timeout overflows Node's timers, and the 32 bits in which a grpc-js server holds it. */
export const TIMEOUT_MS_MAX = 24 * 86_400_000;
