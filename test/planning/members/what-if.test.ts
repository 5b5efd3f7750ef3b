import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { EntryId } from '../../../src/gen/raftctl/v1/transport.js';
import { except } from '../../../src/planning/members/target.js';
import { combinations, STOPPED } from '../../../src/planning/members/tolerance.js';
import { judgeSituation, type Situation, smallLosses, without } from '../../../src/planning/members/what-if.js';

const end = { term: 7, index: 100 };

function situation(sets: number[][], live: number[], more: Partial<Situation> = {}): Situation {
  const logs = new Map(sets.flat().map((id): [number, EntryId] => [id, end]));
  return { sets, live: new Set(live), leader: 0, logs, declining: new Set(), ...more };
}

describe('the outcome of a situation', () => {
  test('three voters lose one, and then have no margin', () => {
    const now = situation([[1, 2, 3]], [1, 2, 3], { leader: 1 });
    expect(judgeSituation(now)).toMatchObject({ writes: true, keepsLeader: true, tolerates: 1 });
    expect(judgeSituation(without(now, [3]))).toMatchObject({ writes: true, tolerates: 0, minimalCuts: [[1], [2]] });
    expect(judgeSituation(without(now, [2, 3]))).toMatchObject({ writes: false, tolerates: STOPPED, winners: [] });
  });

  test('a voter that lags the majority cannot win', () => {
    const logs = new Map([
      [1, { term: 7, index: 100 }],
      [2, { term: 7, index: 100 }],
      [3, { term: 7, index: 90 }],
    ]);
    const now = situation([[1, 2, 3]], [1, 2, 3], { leader: 1, logs });
    expect(judgeSituation(without(now, [1]))).toMatchObject({ writes: true, keepsLeader: false, winners: [2] });
    expect(judgeSituation(now).winners).toEqual([1, 2]);
  });

  test('the only voter that reaches a majority cannot be relied on, because it may lag', () => {
    const now = situation([[1, 2, 3, 4, 5]], [1, 2, 3, 4, 5], { leader: 1, brokenLinks: [[4, 5]] });
    expect(judgeSituation(now).tolerates).toBe(1);
    expect(judgeSituation(without(now, [1, 2]))).toMatchObject({ writes: false, winners: [3] });
    expect(judgeSituation(without({ ...now, leader: 3 }, [1, 2])).writes).toBe(true);
  });

  test('a broken link can make a single voter a cut of a joint configuration', () => {
    const halves = [
      [1, 2, 3],
      [3, 4, 5],
    ];
    const now = situation(halves, [1, 2, 3, 4], { leader: 1, brokenLinks: [[2, 3]] });
    expect(judgeSituation(now).minimalCuts).toContainEqual([1]);
  });

  test('writes continue exactly if every order of the logs has a winner, for all broken links of four voters', () => {
    const live = [2, 3, 4, 5];
    const links = [...combinations(live, 2)] as [number, number][];
    const orders = (ids: number[]): number[][] =>
      ids.length === 0 ? [[]] : ids.flatMap((id) => orders(except(ids, [id])).map((rest) => [id, ...rest]));
    for (let mask = 0; mask < 2 ** links.length; mask++) {
      const now = situation([[1, ...live]], live, { brokenLinks: links.filter((_, at) => mask & (1 << at)) });
      const hasWinner = (order: number[]) => {
        const logs = new Map(order.map((id, index) => [id, { term: 1, index }]));
        return judgeSituation({ ...now, logs }).winners.length > 0;
      };
      expect(judgeSituation(now).writes, `${now.brokenLinks}`).toBe(orders(live).every(hasWinner));
    }
  });

  test('a longer log of an older term does not win over a newer term', () => {
    const logs = new Map([
      [1, { term: 3, index: 500 }],
      [2, { term: 4, index: 10 }],
    ]);
    expect(judgeSituation(situation([[1, 2]], [1, 2], { logs })).winners).toEqual([2]);
  });

  test('there is no leader if all live voters decline', () => {
    const now = situation([[1, 2, 3]], [1, 2, 3], { leader: 1, declining: new Set([2, 3]) });
    expect(judgeSituation(without(now, [1]))).toMatchObject({ writes: false, winners: [], tolerates: 0 });
  });

  test('the only voter that may campaign is a single point of failure', () => {
    const now = situation([[1, 2, 3]], [1, 2, 3], { leader: 1, declining: new Set([2, 3]) });
    expect(judgeSituation(now)).toMatchObject({ writes: true, tolerates: 0, minimalCuts: [[1], [2, 3]] });
    const five = situation([[1, 2, 3, 4, 5]], [2, 3, 4, 5], { declining: new Set([2, 3, 4, 5]) });
    expect(judgeSituation(five)).toMatchObject({ writes: false, tolerates: 0 });
  });

  test('a joint configuration needs both halves, and may be led by a voter of either', () => {
    const now = situation(
      [
        [1, 2, 3],
        [3, 4, 5],
      ],
      [1, 2, 3, 4, 5],
      { leader: 1 },
    );
    expect(judgeSituation(now).tolerates).toBe(1);
    expect(judgeSituation(without(now, [4, 5])).writes).toBe(false);
    expect(judgeSituation(without(now, [1])).winners).toEqual([2, 3, 4, 5]);
  });

  test('small losses are all sets of one or two live voters', () => {
    expect(smallLosses(situation([[1, 2, 3]], [1, 3]))).toEqual([[1], [3], [1, 3]]);
  });
});

/** The states of a node: in neither half, in one, or in both; down or live. */
const places = ['in', 'out', 'both'].flatMap((half) => [true, false].map((alive) => ({ half, alive })));

/** All configurations of up to `count` nodes, ignoring ids. */
function* configurations(count: number, from = 0): Iterable<{ half: string; alive: boolean }[]> {
  yield [];
  if (count === 0) return;
  for (let kind = from; kind < places.length; kind++) {
    const place = places[kind];
    if (place === undefined) continue;
    for (const rest of configurations(count - 1, kind)) yield [place, ...rest];
  }
}

describe('compared with brute force, for every configuration of up to seven nodes', () => {
  const majority = (voters: readonly number[], alive: (id: number) => boolean) =>
    voters.filter(alive).length * 2 > voters.length;

  test('writes, tolerance and smallest losses are those of majorities', () => {
    let looked = 0;
    for (const nodes of configurations(7)) {
      const ids = (halves: string[]) => nodes.flatMap(({ half }, at) => (halves.includes(half) ? [at + 1] : []));
      const sets = [ids(['in', 'both']), ids(['out', 'both'])].filter(({ length }) => length > 0);
      if (sets.length === 0) continue;
      const living = nodes.flatMap(({ alive }, at) => (alive ? [at + 1] : []));
      const goesOn = (left: (id: number) => boolean) => sets.every((voters) => majority(voters, left));
      const outcome = judgeSituation(situation(sets, living));
      expect(outcome.writes).toBe(goesOn((id) => living.includes(id)));
      const fatal: number[][] = [];
      for (let bits = 0; bits < 2 ** living.length; bits++) {
        const lost = living.filter((_, at) => (bits >> at) & 1);
        if (!goesOn((id) => living.includes(id) && !lost.includes(id))) fatal.push(lost);
      }
      const smallest = Math.min(Number.POSITIVE_INFINITY, ...fatal.map(({ length }) => length));
      expect(outcome.tolerates).toBe(outcome.writes ? smallest - 1 : STOPPED);
      if (outcome.writes) expect(new Set(outcome.minimalCuts.map(String))).toEqual(new Set(leastOf(fatal).map(String)));
      looked += 1;
    }
    expect(looked).toBe(1715);
  });

  /** Only the minimal ones. */
  function leastOf(fatal: readonly number[][]): number[][] {
    return fatal.filter(
      (lost) => !fatal.some((other) => other.length < lost.length && other.every((id) => lost.includes(id))),
    );
  }
});

test('with many voters and broken links, no loss within the tolerance stops writes', async () => {
  const voters = Array.from({ length: 11 }, (_, at) => at + 1);
  const links = fc.subarray([...combinations(voters, 2)] as [number, number][], { minLength: 1, maxLength: 14 });
  const check = fc.asyncProperty(links, async (brokenLinks) => {
    const now = situation([voters], voters, { leader: 1, brokenLinks });
    const losses = [...combinations(voters, judgeSituation(now).tolerates)];
    expect(losses.filter((lost) => isLeaderless(without(now, lost)))).toEqual([]);
  });
  await fc.assert(check, { numRuns: 25 });
  expect(judgeSituation(situation([voters], voters, { leader: 1, brokenLinks: [[4, 5]] })).tolerates).toBe(4);
});

/** Whether no leader is left, or the old one has no majority and no other can be elected. */
function isLeaderless(left: Situation): boolean {
  const isCut = (id: number) => left.brokenLinks?.some((link) => link.includes(id) && link.includes(left.leader));
  const followers = [...left.live].filter((id) => id !== left.leader && !isCut(id));
  const keepsLeader = left.live.has(left.leader) && 2 * (followers.length + 1) > left.sets.flat().length;
  return !keepsLeader && !judgeSituation({ ...left, leader: 0 }).writes;
}
