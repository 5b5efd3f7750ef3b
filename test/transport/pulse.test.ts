import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/base/random.js';
import { Pulse, Silences } from '../../src/transport/pulse.js';
import { BackOff } from '../../src/transport/reconnect.js';

describe('the pulse of a stream', () => {
  it('is lost after two whole intervals in which nothing came', () => {
    const pulse = new Pulse();
    expect([pulse.beat(), pulse.beat(), pulse.beat()]).toEqual([false, false, true]);
  });

  it('is kept by one frame per interval', () => {
    const pulse = new Pulse();
    for (let interval = 0; interval < 10; interval++) {
      expect(pulse.beat()).toBe(false);
      pulse.heard();
    }
  });

  it.each([
    { entriesUntil: 5, lostAt: 7 },
    { entriesUntil: Infinity, lostAt: 11 },
  ])('is lost at beat $lostAt if entries arrive elsewhere until beat $entriesUntil', ({ entriesUntil, lostAt }) => {
    const pulse = new Pulse();
    const beats = Array.from({ length: 20 }, (_, at) => {
      if (at < entriesUntil) pulse.heardEntries();
      return pulse.beat();
    });
    expect(beats.indexOf(true) + 1).toBe(lostAt);
  });

  it('survives a pause of this process, which counts as one interval', () => {
    const pulse = new Pulse();
    pulse.beat();
    expect(pulse.beat()).toBe(false);
    pulse.heard();
    expect(pulse.beat()).toBe(false);
  });

  it('measures a round trip that is longer than the interval, but forgets old pings', () => {
    const pulse = new Pulse();
    const nonces = Array.from({ length: 17 }, (_, second) => pulse.ping(second * 1000));
    expect([0, 10].map((at) => pulse.echoed(nonces[at]!, 16_200))).toEqual([undefined, 6200]);
    expect(pulse.rttMs).toBe(6200);
  });

  it('smooths the round-trip time, and counts each echo once', () => {
    const pulse = new Pulse();
    const nonce = pulse.ping(100);
    pulse.echoed(nonce, 108);
    expect(pulse.rttMs).toBe(8);
    pulse.echoed(nonce, 500);
    expect(pulse.rttMs).toBe(8);
    pulse.echoed(pulse.ping(1000), 1016);
    expect(pulse.rttMs).toBe(9);
  });
});

describe('the silences of a peer', () => {
  /** Hears a ping after each of the gaps, and returns the flaps after each. */
  function flapsAfter(
    gapsMs: number[],
    { baseRttMs = 0, electionTimeoutMs = 1000, runId = (_at: number): number => 7 } = {},
  ) {
    const silences = new Silences(electionTimeoutMs);
    let nowMs = 0;
    silences.heard(nowMs);
    silences.onRun(7);
    return gapsMs.map((gapMs, at) => {
      nowMs += gapMs;
      silences.heard(nowMs, baseRttMs);
      silences.onRun(runId(at));
      return silences.flapsAt(nowMs) ?? 0;
    });
  }
  const steady = (seconds: number) => Array<number>(seconds).fill(1000);

  it('count as flaps from the third in a row', () => {
    expect(flapsAfter([1500, 1000, 60_000, 1000, 1500, 1500])).toEqual([0, 0, 0, 0, 3, 4]);
  });

  it('do not include the time in which this node was removed', () => {
    const silences = new Silences(1000);
    for (const nowMs of [0, 2000, 4000, 6000]) {
      silences.excuse();
      silences.heard(nowMs);
    }
    expect(silences.flapsAt(6000)).toBeUndefined();
  });

  it('are forgotten after 30 s without one', () => {
    expect(flapsAfter([2000, 2000, 2000, ...steady(30), 2000]).slice(-3)).toEqual([3, 0, 0]);
  });

  it('do not include single lost packets of a long link', () => {
    expect(flapsAfter([1700, 1700, 1700], { baseRttMs: 240 })).toEqual([0, 0, 0]);
  });

  it('do not include those that are shorter than a long election timeout', () => {
    expect(flapsAfter([9000, 9000, 9000], { electionTimeoutMs: 10_000 })).toEqual([0, 0, 0]);
  });

  it('do not include restarts', () => {
    expect(flapsAfter([3000, 3000, 3000, 3000], { runId: (at) => at })).toEqual([0, 0, 0, 0]);
  });
});

describe('the other wall clock', () => {
  it('is measured only with fast round trips', () => {
    const pulse = new Pulse();
    pulse.echoed(pulse.ping(0), 20, 1690);
    expect(pulse.wallClockAt(20)).toBe(1700);
    pulse.echoed(pulse.ping(100), 8100, 1790);
    expect(pulse.wallClockAt(8100)).toBe(9780);
  });
});

describe('redial delays', () => {
  it('stay within their bounds, and at most double', async () => {
    await fc.assert(
      fc.property(fc.integer(), (seed) => {
        const backOff = new BackOff(100, 500, seededRandom(seed));
        for (let failure = 1; failure <= 10; failure++) {
          const pauseMs = backOff.next();
          expect(pauseMs).toBeGreaterThanOrEqual(100);
          expect(pauseMs).toBeLessThanOrEqual(Math.min(500, 100 * 2 ** failure));
        }
        backOff.reset();
        expect(backOff.next()).toBeLessThanOrEqual(200);
      }),
    );
  });
});
