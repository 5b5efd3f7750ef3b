import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { EventRate, PeerReach, type ReachNews } from '../../src/node/history/peer-reach.js';

const times = { election: 10, minute: 600 };

/** Looks at node 2 at each tick from 0 on; `up` says whether it is connected then. */
function watch(up: (tick: number) => boolean, ticks: number, lost: number[] = []): (ReachNews & { tick: number })[] {
  const reach = new PeerReach(times, new Set(lost));
  return Array.from({ length: ticks }, (_, tick) =>
    reach.look(tick, [{ id: 2, connected: up(tick) }]).map((news) => ({ ...news, tick })),
  ).flat();
}

describe('a peer of the leader', () => {
  it('is unreachable after an election timeout without a link, and reachable again at once', () => {
    const down = (tick: number) => tick < 5 || tick >= 40;
    expect(watch(down, 100)).toEqual([
      { tick: 15, id: 2, reachable: false, ticks: 10 },
      { tick: 40, id: 2, reachable: true, ticks: 35 },
    ]);
  });

  it('causes no event for a shorter outage', () => {
    expect(watch((tick) => tick % 20 < 11, 1000)).toEqual([]);
  });

  it('causes only a return event if the history already has it as unreachable', () => {
    expect(watch((tick) => tick >= 50, 100, [2])).toEqual([{ tick: 50, id: 2, reachable: true, ticks: undefined }]);
    expect(watch(() => false, 100, [2])).toEqual([]);
  });

  it('causes two events at once, then one a minute, and the last one is accurate', () => {
    const flapping = (tick: number) => tick >= 5000 || Math.floor(tick / 15) % 2 === 0;
    const told = watch(flapping, 8000);
    expect(told.slice(0, 3).map(({ tick }) => tick)).toEqual([25, 30, expect.any(Number)]);
    expect(told.length).toBeLessThanOrEqual(2 + Math.ceil(8000 / times.minute));
    expect(told.at(-1)?.reachable).toBe(true);
  });

  it('causes alternating events within the rate limit, whatever the link does', () => {
    fc.assert(
      fc.property(fc.array(fc.integer({ min: 1, max: 80 }), { minLength: 1, maxLength: 200 }), (spans) => {
        const links = spans.flatMap((span, i) => Array.from({ length: span }, () => i % 2 === 0));
        const told = watch((tick) => links[tick] ?? false, links.length);
        told.forEach((news, i) => {
          expect(news.reachable).toBe(i % 2 === 1);
          const third = told[i + 2];
          if (third !== undefined) expect(third.tick - news.tick).toBeGreaterThan(0);
        });
        expect(told.length).toBeLessThanOrEqual(2 + links.length / times.minute);
      }),
    );
  });

  it('is forgotten when it is removed', () => {
    const reach = new PeerReach(times, new Set());
    const down = [{ id: 2, connected: false }];
    for (let tick = 0; tick < 5; tick++) reach.look(tick, down);
    reach.look(5, []);
    for (let tick = 6; tick < 16; tick++) expect(reach.look(tick, down)).toEqual([]);
    expect(reach.look(16, down)).toHaveLength(1);
  });
});

describe('the event rate limit', () => {
  it('allows a burst of two, then one per interval', () => {
    const rate = new EventRate(600);
    const taken = (tick: number) => rate.take(tick);
    expect([taken(0), taken(1), taken(2), taken(599)]).toEqual([true, true, false, false]);
    expect([taken(600), taken(601), taken(1199), taken(1200)]).toEqual([true, false, false, true]);
    expect([taken(10_000), taken(10_000), taken(10_000)]).toEqual([true, true, false]);
  });
});
