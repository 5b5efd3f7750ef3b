import { expect, test } from 'vitest';
import { recoveryPlanText } from '../../src/cli/recovery/recover.js';
import { loadStyle } from '../../src/cli/terminal/style.js';
import { visibleLength } from '../../src/cli/terminal/table.js';
import { planRecovery } from '../../src/recovery/index.js';
import { collected, request } from '../recovery/collected.js';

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
  expect(text).toMatch(/\n {2}fence {13}nodes of incarnation 1 are refused by every node of\n {20}incarnation \d+\n/);
  expect(text).toContain('node 2 from the snapshot of node 1');
  expect(text).toContain('! make sure that the lost nodes are stopped');
  expect(text).not.toMatch(/\bn\d\b/);
});
