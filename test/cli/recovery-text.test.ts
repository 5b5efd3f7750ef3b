import { expect, test } from 'vitest';
import { checkRecovery, recoveryPlanText } from '../../src/cli/recovery/recover.js';
import { loadStyle } from '../../src/output/style.js';
import { visibleLength } from '../../src/output/table.js';
import { planRecovery } from '../../src/planning/recovery/index.js';
import { collected, request } from '../planning/recovery/collected.js';
import { saying, steady } from './views.js';

test('a recovery plan is coloured, escaped and wrapped for the terminal', async () => {
  const survivors = [
    collected({ id: 1, terms: [1, 1, 2, 2, 2], commit: 4, term: 9 }),
    collected({ id: 2, terms: [1, 1, 2], commit: 3 }),
  ];
  const plan = { ...planRecovery(survivors, request([3, 4, 5])), clusterName: 'prod\u001b[2J' };
  const style = await loadStyle(true);
  const text = await recoveryPlanText(plan, 'rec.json', style, { headers: true, width: 80 });
  expect(text.startsWith(`${style.bold('RECOVERY PLAN')} rec.json  cluster prod\\u{1b}[2J `)).toBe(true);
  for (const line of text.split('\n')) expect(visibleLength(line)).toBeLessThanOrEqual(80);
  expect(text).toMatchSnapshot();
  expect(text).not.toMatch(/\bn\d\b/);
});

test.each([
  { voters: [1, 2], commit: 2, says: 'zone paris stays preferred' },
  { voters: [1], commit: 2, says: 'zone paris stays preferred, but has no voter' },
  { voters: [1, 2], commit: 1, says: 'zone paris stays preferred (as of index 1; later entries may change that)' },
])('a recovery plan with the voters $voters says: $says', async ({ voters, commit, says }) => {
  const survivors = [1, 2].map((id) => {
    const node = collected({ id, terms: [1], commit });
    const members = node.members.map((member) => ({ ...member, zone: member.id === 1 ? 'ohio' : 'paris' }));
    return { ...node, members, preferredZone: 'paris' };
  });
  const plan = planRecovery(survivors, request([3, 4, 5], { voters }));
  const text = recoveryPlanText(plan, null, await loadStyle(false), { headers: true, width: 120 });
  expect(text).toContain(`\n  leader            ${says}\n`);
});

test('a recovery is not verified while an old node dials a survivor, and hides its status', () => {
  const plan = planRecovery([collected({ id: 1, terms: [1] })], request([2, 3, 4, 5]));
  const address = '10.0.0.5:7400';
  const view = saying(steady(), 1, { earlierNodes: [{ id: 5, address, incarnation: 0 }] });
  const isAbsent = (probed: Parameters<typeof checkRecovery>[2]) =>
    checkRecovery({ ...plan, lost: plan.lost.slice(-1) }, view, probed).find(({ id }) => id === 'lost-absent')?.ok;
  const refusing = { address, node: null, clusterId: null, incarnation: 0, leader: null, reason: 'no credentials' };
  expect(isAbsent({ found: [refusing], silent: [] })).toBe(false);
  expect(isAbsent({ found: [], silent: [address] })).toBe(false);
  // The node has been stopped since: nothing listens there.
  expect(isAbsent({ found: [], silent: [] })).toBe(true);
});
