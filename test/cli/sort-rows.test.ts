import { describe, expect, test } from 'vitest';
import { sortRows } from '../../src/cli/status/nodes.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import { oneDown } from './views.js';

describe('a list of nodes', () => {
  const rows = assessNodes(oneDown()).data.nodes;
  const order = (key?: string) => sortRows(rows, key, rows).map(({ id }) => id);

  test('keeps its order without a key', () => expect(order()).toEqual([1, 2, 3, 4]));

  test.each([
    ['leader-last', [2, 3, 4, 1]],
    ['lag', [1, 2, 4, 3]],
    ['zone', [1, 2, 4, 3]],
    ['role', [2, 1, 4, 3]],
    ['version', [1, 2, 4, 3]],
  ])('is sorted by %s, with unknown values last', (key, ids) => expect(order(key)).toEqual(ids));

  test('refuses an unknown key', () => {
    expect(() => order('roel')).toThrowErrorMatchingSnapshot();
  });
});
