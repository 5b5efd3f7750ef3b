import * as fc from 'fast-check';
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
      { tick: 15, id: 2, reachable: false, ticks: 10, hidden: 0 },
      { tick: 40, id: 2, reachable: true, ticks: 35, hidden: 0 },
    ]);
  });

  it('is not blamed for a link that broke before this node led', () => {
    const reach = new PeerReach(times, new Set());
    const broken = [{ id: 2, connected: false, silentTicks: 5000 }];
    reach.look(0, broken);
    expect(reach.look(10, broken)).toMatchObject([{ reachable: false, ticks: 10 }]);
  });

  it('causes no event for a shorter outage', () => {
    expect(watch((tick) => tick % 20 < 11, 1000)).toEqual([]);
  });

  it('causes only a return event if the history already has it as unreachable', () => {
    expect(watch((tick) => tick >= 50, 100, [2])).toEqual([
      { tick: 50, id: 2, reachable: true, ticks: undefined, hidden: 0 },
    ]);
    expect(watch(() => false, 100, [2])).toEqual([]);
  });

  it('has each reported outage ended at once, and the others counted after a quiet minute', () => {
    const fiveOutages = (tick: number) => tick >= 150 || tick % 30 < 15;
    expect(watch(fiveOutages, 2000)).toMatchObject([
      { tick: 25, reachable: false },
      { tick: 30, reachable: true, ticks: 15 },
      { tick: 55, reachable: false },
      { tick: 60, reachable: true, ticks: 15 },
      { tick: 750, reachable: true, ticks: undefined, hidden: 3 },
    ]);
  });

  it('has every outage reported or counted within the rate limit, whatever the link does', async () => {
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 1, max: 80 }), { minLength: 1, maxLength: 200 }), (spans) => {
        const links = spans.flatMap((span, i) => Array.from({ length: span }, () => i % 2 === 0));
        const told = watch((tick) => links[tick] ?? true, links.length + times.minute + 1);
        const reported = told.filter(({ reachable }) => !reachable).length;
        const hidden = told.reduce((sum, news) => sum + news.hidden, 0);
        expect(reported + hidden).toBe(spans.filter((span, i) => i % 2 === 1 && span > times.election).length);
        expect(reported).toBeLessThanOrEqual(2 + links.length / times.minute);
        expect(told.length).toBeLessThanOrEqual(2 * reported + 1);
        expect(told.at(-1)?.reachable ?? true).toBe(true);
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
