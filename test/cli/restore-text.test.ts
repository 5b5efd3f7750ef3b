import { expect, test } from 'vitest';
import { type RestoredData, restoredText } from '../../src/cli/recovery/restore.js';

test('snapshot restore apply prints the command for each remaining node', () => {
  const data: RestoredData = {
    ...{ id: 1, role: 'voter', address: '10.0.0.1:7400', already: false, incarnation: 2, index: 8, term: 7 },
    ...{ backup: null, others: [2, 4] },
  };
  const text = restoredText(data, { plan: 'restore.json', snapshot: 'last night.snap' });
  const commands = [2, 4].map(
    (id) =>
      `next: on node ${id}:\n  raftctl snapshot restore apply restore.json --snapshot 'last night.snap' --id ${id} --data-dir DIR\n`,
  );
  expect(text).toContain(commands.join(''));
});
