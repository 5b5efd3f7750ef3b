import { describe, expect, test } from 'vitest';
import type { Answer, Call, HistoryStep } from './history.js';
import { lostWrites } from './lost-writes.js';

/** Builds a history of sequential calls on one key. An undefined result is an unknown outcome. */
function history(...calls: readonly (readonly [Call, Partial<Answer> | undefined])[]): HistoryStep[] {
  return calls.flatMap(([call, answer], process): HistoryStep[] => {
    const step = { process, key: 'a', time: process };
    const end: HistoryStep =
      answer === undefined
        ? { ...step, type: 'info', f: call.f }
        : { ...step, type: 'ok', f: call.f, version: 0, index: process + 1, ...answer };
    return [{ ...step, type: 'invoke', ...call }, end];
  });
}

const write = (value: string): Call => ({ f: 'write', value });
const cas = (from: string, to: string): Call => ({ f: 'cas', from, to });
const read: Call = { f: 'read' };

describe('nothing is lost', () => {
  test.each([
    ['if the last write is there', history([write('x'), { version: 1 }], [read, { value: 'x', version: 1 }])],
    [
      'if a write with an unknown outcome followed it',
      history([write('x'), { version: 1 }], [write('y'), undefined], [read, { value: 'y', version: 2 }]),
    ],
    [
      'if a write with an unknown outcome came first, or had no effect',
      history([write('y'), undefined], [write('x'), { version: 1 }], [read, { value: 'x', version: 1 }]),
    ],
    [
      'if a compare-and-set did not write',
      history(
        [write('x'), { version: 1 }],
        [cas('z', 'y'), { swapped: false, version: 1 }],
        [read, { value: 'x', version: 1 }],
      ),
    ],
    ['if nothing was written', history([cas('x', 'y'), { swapped: false }], [read, { value: null }])],
  ])('%s', (_, steps) => expect(lostWrites(steps)).toBeUndefined());
});

describe('a write is lost', () => {
  test.each([
    [
      'if the last read has an older version',
      history([write('x'), { version: 1 }], [write('y'), { version: 2 }], [read, { value: 'x', version: 1 }]),
      'y was acknowledged as version 2, and the last read has version 1',
    ],
    [
      'if another value has its version',
      history([write('x'), { version: 1 }], [write('y'), undefined], [read, { value: 'y', version: 1 }]),
      'the last read has y as version 1, which was acknowledged as x',
    ],
    [
      'if two were acknowledged with the same version',
      history([write('x'), { version: 1 }], [write('y'), { version: 1 }], [read, { value: 'y', version: 1 }]),
      'x and y were both acknowledged as version 1',
    ],
    [
      'or was applied twice',
      history([write('x'), { version: 1 }], [read, { value: 'x', version: 2 }]),
      'the last read has x as version 2, which was never acknowledged',
    ],
    ['or its key was never read', history([write('x'), { version: 1 }]), 'was never read'],
  ])('%s', (_, steps, what) => expect(lostWrites(steps)).toBe(`key a: ${what}`));
});
