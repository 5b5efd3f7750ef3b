import { expect, test } from 'vitest';
import type { Cluster } from '../../src/clusters/model.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import { parseCondition } from '../../src/operations/waiting/conditions.js';
import { steady } from './views.js';

/** A cluster whose leader has committed up to 2000, and whose node 2 has applied up to `applied`. */
function clusterAt({ term, last, applied }: { term: number; last: number; applied: number }) {
  const view = steady();
  const [leader, follower] = view.nodes.map(({ status }) => status!);
  leader!.log = { ...leader!.log!, last };
  leader!.hardState = { ...leader!.hardState!, term };
  follower!.log = { ...follower!.log!, applied };
  return assessNodes({ ...view, ledBy: { id: 1, term } });
}

function caughtUp() {
  const { check } = parseCondition('node=2:caught-up');
  return async (state: Parameters<typeof clusterAt>[0]) => (await check(clusterAt(state), {} as Cluster)).met;
}

test('a node has caught up when it has applied the log of the start of the wait, although the log grows', async () => {
  const isMet = caughtUp();
  // A new leader does not know yet that its last entries are committed.
  expect(await isMet({ term: 7, last: 2500, applied: 2000 })).toBe(false);
  expect(await isMet({ term: 7, last: 3000, applied: 2500 })).toBe(true);
});

test('a new leader that drops entries lowers the target', async () => {
  const isMet = caughtUp();
  expect(await isMet({ term: 7, last: 2500, applied: 2000 })).toBe(false);
  expect(await isMet({ term: 8, last: 2001, applied: 2001 })).toBe(true);
});

test('a node that trails steady writes by seconds has not caught up, although it has passed the target', async () => {
  const view = steady();
  view.leader!.progress.find(({ id }) => id === 2)!.farBehind = true;
  expect(await parseCondition('node=2:caught-up').check(assessNodes(view), {} as Cluster)).toMatchSnapshot();
});

test.each([
  { applied: 1999, detail: 'applied 1999 of 2000' },
  { applied: 2001, detail: 'applied 2001' },
])('the target is shown only until it is reached: $detail', async ({ applied, detail }) => {
  const cluster = clusterAt({ term: 7, last: 2000, applied });
  expect(await parseCondition('node=2:caught-up').check(cluster, {} as Cluster)).toMatchObject({ detail });
});
