import { expect, test } from 'vitest';
import { compareRevisions, dataProblemsIn } from '../../../src/clusters/etcd/divergence.js';
import type { SurveyedMember } from '../../../src/clusters/etcd/survey.js';

/** A member's status at its nth request: the applied index, the revision, and the commit index if it is higher. */
type History = (request: number) => readonly [applied: number, revision: number, commit?: number];

/** Names that begin with `l` are learners. */
async function compare(histories: Record<string, History>) {
  const requests = new Map<string, number>();
  const statusOf = (id: string) => {
    requests.set(id, (requests.get(id) ?? 0) + 1);
    const [applied, revision, commit = applied] = histories[id]!(requests.get(id)! - 1);
    return { applied, commit, revision: 2n ** 60n + BigInt(revision), alarms: [] };
  };
  const members = Object.keys(histories).map(
    (id) => ({ id, name: id, isLearner: id.startsWith('l'), status: statusOf(id) }) as unknown as SurveyedMember,
  );
  const divergence = await compareRevisions(members, async ({ id }) => statusOf(id));
  return {
    odd: divergence.odd.map(({ id }) => id),
    distrusted: [...dataProblemsIn(members, divergence).keys()].sort(),
    undecided: divergence.undecided,
    requests: Math.max(...requests.values()),
  };
}

const idle =
  (revision: number): History =>
  () => [100, revision];
/** Ten puts between two requests. No two members are seen at the same index. */
const busy =
  (start: number, lacking = 0): History =>
  (n) => [start + 10 * n, start + 10 * n - 50 - lacking];

test('equal revisions cost no further request', async () => {
  expect(await compare({ a: idle(9), b: idle(9) })).toEqual({ odd: [], distrusted: [], undecided: [], requests: 1 });
});

test.each<[string, Record<string, History>, string[], string[]]>([
  ['a voter that lacks one write', { a: idle(9), b: idle(9), c: idle(8) }, ['c'], ['c']],
  ['the lower of two voters', { a: idle(8), b: idle(9) }, ['a'], ['a']],
  ['a learner that lacks writes', { a: idle(9), l: idle(5) }, ['l'], ['l']],
  ['a learner with too many', { a: idle(9), l: idle(12) }, ['l'], ['l']],
  ['a voter with more than the majority', { a: idle(9), b: idle(9), c: idle(12) }, ['c'], ['a', 'b', 'c']],
  ['one lost write among many new ones', { a: busy(100), b: busy(103), c: busy(107, 1) }, ['c'], ['c']],
])('finds %s', async (_, histories, odd, distrusted) => {
  expect(await compare(histories)).toMatchObject({ odd, distrusted });
});

test.each<[string, History]>([
  ['is seen at other indexes', busy(104)],
  ['has read its revision before a batch of writes', (n) => (n < 2 ? [100 + 10 * n, 45] : busy(100)(n))],
  ['installs a snapshot', () => [20, 50, 100]],
  ['lags', () => [60, 10]],
])('does not blame a member that %s', async (_, history) => {
  expect(await compare({ a: busy(100), b: busy(102), c: history })).toMatchObject({ odd: [], distrusted: [] });
});

test('says so if a member could not be compared', async () => {
  expect((await compare({ a: idle(9), b: idle(9), c: () => [20, 5, 100] })).undecided).toEqual(['c']);
});
