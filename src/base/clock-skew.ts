/** The one judgement of wall clocks, for findings, plans and the times in the log. */

import { formatDuration } from './words.js';

/** Raft does not depend on wall clocks, but history, certificates and custom state machines do. */
const CLOCK_SKEW_MS_MAX = 500;

/** A reading of a clock, relative to a zero that all readings share. */
export interface ClockReading {
  /** Negative if the clock is behind. */
  readonly aheadMs: number;
  /** The possible error from reading it over the network. */
  readonly uncertainMs: number;
  /** The longest delay of a reading that was sent one way. The clock can be ahead of the reading by this much. */
  readonly delayMsMax?: number;
}

/** The clock that defines the zero, usually the leader's. */
export const ZERO_CLOCK: ClockReading = { aheadMs: 0, uncertainMs: 0 };

/**
 * The clock to compare the others with: `ZERO_CLOCK`, unless more readings agree with another one. So a leader with a
 * wrong clock is blamed, and its followers are not.
 * @param readings of the members, including the one that defines the zero
 */
export function trustedClock(readings: readonly ClockReading[]): ClockReading {
  return likeliestClocks(readings)[0] ?? ZERO_CLOCK;
}

/** The clocks with which the most readings agree, `ZERO_CLOCK` first. Several mean a tie: they differ from each other. */
export function likeliestClocks(readings: readonly ClockReading[]): ClockReading[] {
  const agreeing = (clock: ClockReading, among: readonly ClockReading[]) =>
    among.filter((other) => describeSkew(other, clock) === undefined).length;
  const skewed = readings.filter((reading) => describeSkew(reading, ZERO_CLOCK) !== undefined);
  let best = { clocks: [ZERO_CLOCK], count: Math.max(1, readings.length - skewed.length) };
  for (const clock of skewed) {
    const count = agreeing(clock, skewed);
    if (count > best.count) best = { clocks: [clock], count };
    else if (count === best.count && agreeing(clock, best.clocks) === 0) best.clocks.push(clock);
  }
  return best.clocks;
}

/**
 * Decides a tie so that time does not jump: takes the earliest clock that is not behind a time that has passed already.
 * @param past that time, as a reading
 */
export function steadiestClock(tied: readonly ClockReading[], past: ClockReading): ClockReading {
  const ascending = tied.toSorted((a, b) => a.aheadMs - b.aheadMs);
  const isPossible = (clock: ClockReading) => clock.aheadMs >= past.aheadMs || describeSkew(clock, past) === undefined;
  return ascending.find(isPossible) ?? ascending[0] ?? ZERO_CLOCK;
}

/** For example `700ms behind`. Undefined if the two clocks may be close enough. */
export function describeSkew(clock: ClockReading, trusted: ClockReading): string | undefined {
  const aheadMs = clock.aheadMs - trusted.aheadMs;
  const { delayMsMax = 0 } = aheadMs > 0 ? trusted : clock;
  const provenMs = Math.abs(aheadMs) - clock.uncertainMs - trusted.uncertainMs - delayMsMax;
  if (provenMs <= CLOCK_SKEW_MS_MAX) return undefined;
  return `${formatDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
}
