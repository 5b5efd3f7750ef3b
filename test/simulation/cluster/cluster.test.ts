import { describe, expect, test, vi } from 'vitest';
import { simulateCluster } from './cluster-simulation.js';
import { Counters } from './counters.js';
import { FAULTS } from './faults.js';
import { PROFILES, profileOf } from './profile.js';
import { missedSometimes } from './sometimes.js';
import { checkSuccession } from './succession.js';

vi.mock('lmdb', () => import('./substitutes/lmdb.js'));
vi.mock('node:fs', async (original) => ({
  ...(await original<typeof import('node:fs')>()),
  ...(await import('./substitutes/write.js')),
}));
vi.mock('node:fs/promises', async (original) => ({
  ...(await original<typeof import('node:fs/promises')>()),
  ...(await import('./substitutes/fs-promises.js')),
}));
vi.mock('node:timers/promises', () => import('./substitutes/timers-promises.js'));

const SEEDS = 10;
const CHAOS_MS = 5000;

describe('a simulated cluster under faults', () => {
  test(`keeps the invariants and converges for ${SEEDS} seeds`, async () => {
    const counters = new Counters();
    for (let seed = 1; seed <= SEEDS; seed++) {
      const profile = profileOf(seed);
      const outcome = await simulateCluster({ seed, profile, chaosMs: CHAOS_MS });
      const again = `npm run sim -- --seed ${seed} --profile ${profile} --seconds ${CHAOS_MS / 1000}`;
      expect(outcome.failure?.error.message, again).toBeUndefined();
      counters.addAll(outcome.counters);
    }
    // An empty run would prove nothing.
    for (const what of [
      'leader elected',
      'change acknowledged',
      'read answered',
      'converged after healing',
      'hello refused',
    ]) {
      expect(counters.of(what), what).toBeGreaterThan(0);
    }
  });

  test('is determined by its seed', async () => {
    const digests = async () => {
      const found: string[] = [];
      for (const seed of [3, 4]) {
        const { digest } = await simulateCluster({ seed, profile: 'swarm', chaosMs: 3000 });
        found.push(digest);
      }
      return found;
    };
    const first = await digests();
    expect(await digests()).toEqual(first);
    expect(new Set(first).size).toBe(2);
  });

  test('keeps the invariants for two virtual minutes of the long profile', async () => {
    const { failure, virtualMs, counters, history, faults } = await simulateCluster({
      seed: 2,
      profile: 'long',
      chaosMs: 120_000,
    });
    expect(failure?.error.message).toBeUndefined();
    expect(virtualMs).toBeGreaterThan(120_000);
    expect([counters.of('converged after healing'), history.length > 100, faults > 0]).toEqual([1, true, true]);
  });

  test('skips the faults that shrinking leaves out', async () => {
    const options = { seed: 5, profile: 'network', chaosMs: 3000 } as const;
    const whole = await simulateCluster(options);
    const withoutFaults = new Set(Array.from({ length: whole.faultNumbers }, (_, number) => number));
    const bare = await simulateCluster({ ...options, withoutFaults });
    expect(whole.faults).toBeGreaterThan(0);
    expect([bare.faults, bare.failure]).toEqual([0, undefined]);
  });
});

describe('the profiles', () => {
  test('exist for every seed', () => {
    expect(PROFILES.length).toBeGreaterThan(3);
    for (let seed = 0; seed < 20; seed++) expect(PROFILES).toContain(profileOf(seed));
    expect(Object.keys(FAULTS).length).toBeGreaterThan(15);
  });

  test('depend only on the seed, and are mostly long in the mixture "all"', () => {
    const names = Array.from({ length: 100 }, (_, seed) => profileOf(seed, 'all'));
    expect(names.filter((name) => name === 'long').length).toBe(80);
    expect(names).toEqual(Array.from({ length: 100 }, (_, seed) => profileOf(seed, 'all')));
    expect(profileOf(7, 'disk')).toBe('disk');
  });

  test('report the rare paths that were never reached', () => {
    const counters = new Counters();
    const countOf = (what: string) => counters.of(what);
    const all = missedSometimes(countOf).length;
    counters.add('election lost');
    expect(missedSometimes(countOf).length).toBe(all - 1);
  });
});

describe('two configurations', () => {
  const configuration = (voters: number[], votersOutgoing: number[] = [], learners: number[] = []) => ({
    ...{ voters, votersOutgoing, learners },
    learnersNext: [],
    autoLeave: false,
  });

  test.each([
    ['differ in one voter', configuration([1, 2]), configuration([1, 2, 3])],
    ['share a half', configuration([1, 2]), configuration([3, 4], [1, 2])],
    ['are a joint one and its incoming half', configuration([3, 4], [1, 2]), configuration([3, 4])],
    ['are a joint one and its outgoing half', configuration([3, 4], [1, 2]), configuration([1, 2])],
  ])('may follow each other if they %s', (_, before, after) => {
    expect(() => checkSuccession(before, after, 9)).not.toThrow();
  });

  test.each([
    ['differ in two voters', configuration([1, 2]), configuration([3, 4])],
    ['share no half', configuration([1, 2]), configuration([3, 4], [1, 3])],
    ['have a learner that votes', configuration([1, 2]), configuration([1, 2], [], [2])],
    ['are two different joint ones', configuration([3, 4], [1, 2]), configuration([3, 5], [1, 2])],
    ['leave no voter', configuration([1]), configuration([])],
  ])('may not follow each other if they %s', (_, before, after) => {
    expect(() => checkSuccession(before, after, 9)).toThrow('I8');
  });
});
