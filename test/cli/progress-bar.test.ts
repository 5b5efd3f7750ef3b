import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { progressBar } from '../../src/output/progress-bar.js';

const ERASE = '\r\u001b[K';
const MIB = 2 ** 20;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function screenOf(isTTY: boolean, columns = 80) {
  const written: string[] = [];
  return { isTTY, columns, written, write: (text: string) => written.push(text) };
}

test('long work draws a bar, at most ten times a second, and erases it at the end', () => {
  const screen = screenOf(true);
  {
    using bar = progressBar('saving', 'bytes', screen, { LANG: 'C' });
    bar.update(MIB, 40 * MIB);
    vi.advanceTimersByTime(500);
    bar.update(10 * MIB, 40 * MIB);
    bar.update(11 * MIB, 40 * MIB);
    vi.advanceTimersByTime(100);
    bar.update(41 * MIB, 40 * MIB);
  }
  expect(screen.written).toEqual([
    `${ERASE}saving  ######.................. 25%  10 MiB of 40 MiB`,
    `${ERASE}saving  ######################## 100%  41 MiB of 40 MiB`,
    ERASE,
  ]);
});

test('without a total it counts, and it never wraps', () => {
  const screen = screenOf(true, 20);
  using bar = progressBar('reading', 'keys', screen, {});
  vi.advanceTimersByTime(500);
  bar.update(1_200_000);
  expect(screen.written).toEqual([`${ERASE}reading  1,200,000 `]);
});

test.each([
  ['short work', true, {}, 499],
  ['a pipe', false, {}, 5000],
  ['a dumb terminal', true, { TERM: 'dumb' }, 5000],
])('%s gets nothing', (_name, isTTY, env, elapsedMs) => {
  const screen = screenOf(isTTY);
  {
    using bar = progressBar('saving', 'bytes', screen, env);
    vi.advanceTimersByTime(elapsedMs);
    bar.update(1, 2);
  }
  expect(screen.written).toEqual([]);
});
