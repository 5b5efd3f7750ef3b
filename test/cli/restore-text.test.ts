import { expect, test } from 'vitest';
import { keptZoneWarning, type RestoredData, restoredText } from '../../src/cli/recovery/restore.js';

test('snapshot restore apply prints the command for each remaining node', () => {
  const data: RestoredData = {
    ...{ id: 1, role: 'voter', address: '10.0.0.1:7400', already: false, incarnation: 2, index: 8, term: 7 },
    ...{ backup: null, others: [2, 4] },
  };
  const text = restoredText(data, { plan: 'restore.json', snapshot: 'last night.snap' });
  const commands = [2, 4].map(
    (id) =>
      `next: on node ${id}, unless it is done there:\n  raftctl snapshot restore apply restore.json --snapshot 'last night.snap' --id ${id} --data-dir DIR\n`,
  );
  expect(text).toContain(commands.join(''));
});

test('a restore warns only of members that change their host and get no new zone', () => {
  const before = [1, 2, 3].map((id) => ({ id, name: `n${id}`, address: `10.0.0.${id}:7400`, zone: 'paris' }));
  const named = [
    { id: 1, address: '10.0.9.1:7400' },
    { id: 2, address: '10.0.9.2:7400', zone: 'ohio' },
    { id: 3, address: '10.0.0.3:7500' },
  ];
  expect(keptZoneWarning(named, before)).toMatchObject({ nodes: [1], message: expect.stringContaining('1@paris') });
  expect(keptZoneWarning(named.slice(1), before)).toBeUndefined();
});
