import { describe, expect, it } from 'vitest';
import { type StepFacts, safestOrder, weakestOf } from '../../../src/planning/members/single-steps/order.js';

/** Each member is `now`, `wanted` and health: `v-!` is a dead voter that leaves, and `-l` is a new learner. */
function factsOf(members: readonly string[], more: Partial<StepFacts> = {}): StepFacts {
  const ids = (pattern: RegExp) => members.flatMap((member, at) => (pattern.test(member) ? at + 1 : []));
  return {
    now: { voters: ids(/^v/), learners: ids(/^l/) },
    target: { voters: ids(/^.v/), learners: ids(/^.l/) },
    live: new Set(ids(/^[vl].$/)),
    leader: 1,
    reuses: [],
    additionNeeds: 'all',
    learnersMax: 1,
    ...more,
  };
}

const wordsOf = (facts: StepFacts) => safestOrder(facts)?.map(({ action, id }) => `${action} ${id}`);

function* permutations(items: readonly string[]): Iterable<string[]> {
  if (items.length === 0) yield [];
  for (const item of items) for (const rest of permutations(items.filter((it) => it !== item))) yield [item, ...rest];
}

function* choices(kinds: readonly string[], count: number): Iterable<string[]> {
  if (count === 0) yield [];
  else
    for (const [at, kind] of kinds.entries())
      for (const rest of choices(kinds.slice(at), count - 1)) yield [kind, ...rest];
}

/** Plays an order on a model of etcd. Returns its weakest tolerance, or -1 if it is refused or stops writes. */
function play(order: readonly string[], { now, live, reuses, additionNeeds }: StepFacts): number {
  const [voters, learners, up] = [new Set(now.voters), new Set(now.learners), new Set(live)];
  const running = () => [...voters].filter((id) => up.has(id)).length;
  let weakest = Number.POSITIVE_INFINITY;
  for (const step of order) {
    const id = Number(step.at(-1));
    if (step.startsWith('add')) {
      const isTaken = reuses.some((reuse) => reuse.id === id && (voters.has(reuse.old) || learners.has(reuse.old)));
      const isHealthy = running() === voters.size || (additionNeeds === 'majority' && 2 * running() > voters.size + 1);
      if (isTaken || !isHealthy || learners.size > 0) return -1;
      learners.add(id);
    } else if (step.startsWith('promote')) {
      if (!learners.delete(id)) return -1;
      voters.add(id);
      up.add(id);
    } else if (!voters.delete(id)) learners.delete(id);
    let failures = -1;
    while (2 * (running() - failures - 1) > voters.size) failures += 1;
    weakest = Math.min(weakest, failures);
  }
  return weakest;
}

describe('the order of single steps', () => {
  it.each([
    ['a dead member leaves first', 'vv vv v-! -v', 'remove 3, add 4, promote 4'],
    ['a live member leaves after its successor votes', 'vv vv v- -v', 'add 4, promote 4, remove 3'],
    ['the leader leaves last', 'v- v- vv vv vv', 'remove 2, remove 1'],
    ['one learner joins at a time', 'vv -l -v -v', 'add 3, promote 3, add 4, promote 4, add 2'],
    ['an old learner makes room for a new one', 'vv l- -l', 'remove 2, add 3'],
  ])('%s', (_, members, order) => {
    expect(wordsOf(factsOf(members.split(' ')))?.join(', ')).toBe(order);
  });

  it('cannot replace the only voter at its own address', () => {
    expect(wordsOf(factsOf(['v-', '-v'], { reuses: [{ id: 2, old: 1 }] }))).toBeUndefined();
  });

  it('replaces all of nine voters without losing tolerance', () => {
    expect(weakestOf(safestOrder(factsOf([...Array(9).fill('v-'), ...Array(9).fill('-v')]))!)).toBe(4);
  });

  it('is as safe as the best of all permutations, for up to seven members and five steps', () => {
    const actions: Record<string, string[]> = {
      'v-': ['remove'],
      'v-!': ['remove'],
      'l-': ['remove'],
      'lv!': ['promote'],
      '-l': ['add'],
      '-v': ['add', 'promote'],
    };
    const seen = { possible: 0, impossible: 0 };
    const kinds = ['vv', 'vv!', 'll', ...Object.keys(actions)];
    for (const members of [2, 3, 4, 5, 6, 7].flatMap((count) => [...choices(kinds, count)])) {
      const steps = members.flatMap((member, at) => (actions[member] ?? []).map((action) => `${action} ${at + 1}`));
      const { now, live } = factsOf(members);
      if (steps.length > 5 || 2 * now.voters.filter((id) => live.has(id)).length <= now.voters.length) continue;
      const orders = [...permutations(steps)];
      const reuses = [{ id: members.indexOf('-v') + 1, old: members.lastIndexOf('v-') + 1 }];
      for (const more of [{}, { reuses }, { additionNeeds: 'majority' as const }]) {
        const facts = factsOf(members, more);
        const best = Math.max(...orders.map((order) => play(order, facts)));
        const found = safestOrder(facts);
        const claimed = found?.every(({ breaks }) => breaks.length === 0) ? weakestOf(found) : -1;
        const words = wordsOf(facts) ?? steps;
        const got = `${claimed} ${play(words, facts)} ${words.toSorted()}`;
        expect(got, `${members} ${JSON.stringify(more)}`).toBe(`${best} ${best} ${steps.toSorted()}`);
        seen[best < 0 ? 'impossible' : 'possible'] += 1;
      }
    }
    expect(Math.min(seen.possible, seen.impossible)).toBeGreaterThan(1000);
  });
});
