import { expect, test } from 'vitest';
import { type RecoveredData, recoveredText } from '../../src/cli/recovery/recover.js';

const data: RecoveredData = {
  ...{ id: 2, role: 'voter', isBase: false, already: false, incarnation: 40213, index: 8, term: 7 },
  ...{ backup: '/data/2.backup', snapshot: '/data/1.snap', lifted: [], others: [] },
};

test('recover apply lists the settings that it lifted, if any', () => {
  expect(recoveredText(data, 'rec.json')).not.toContain('lifted');
  const text = recoveredText({ ...data, lifted: ['drained', 'electionsPaused'] }, 'rec.json');
  expect(text).toMatchSnapshot();
});
