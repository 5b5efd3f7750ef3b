import { expect, test } from 'vitest';
import { parseMoment, withinPeriod } from '../../src/cli/status/period.js';
import { toDate } from '../../src/client/library/records.js';

const nowMs = Date.parse('2026-03-01T00:30');
const moment = (text: string) => parseMoment(text, nowMs);

test.each([
  ['today', '2026-03-01T00:00', '2026-03-01T23:59:59.999'],
  ['Yesterday', '2026-02-28T00:00', '2026-02-28T23:59:59.999'],
  ['yesterday 3:40', '2026-02-28T03:40', '2026-02-28T03:40:59.999'],
  ['00:10', '2026-03-01T00:10', '2026-03-01T00:10:59.999'],
  ['2025-12-22', '2025-12-22T00:00', '2025-12-22T23:59:59.999'],
  ['2025-12-22 03:48:36Z', '2025-12-22T03:48:36Z', '2025-12-22T03:48:36.999Z'],
  ['2025-12-22T03:48:36.5+02:00', '2025-12-22T01:48:36.500Z', '2025-12-22T01:48:36.500Z'],
])('%s lasts from %s to %s', (text, first, last) => {
  expect(moment(text)).toEqual({ firstMs: Date.parse(first), lastMs: Date.parse(last) });
});

test('a time with a zone is on the current day of that zone', () => {
  const { firstMs } = parseMoment('01:00+09:00', Date.parse('2026-03-01T20:00Z'));
  expect(firstMs).toBe(Date.parse('2026-03-02T01:00+09:00'));
});

test('an age may be longer than any timeout', () => {
  expect(moment('90d').firstMs).toBe(nowMs - 90 * 86_400_000);
});

test.each(['', 'z', 'soon', '2026-02-30', '2026-13-01', '25:00', '12/22/2026', '-1d', '03:40+99:99'])(
  '%j is not a time',
  (text) => {
    expect(() => moment(text)).toThrow('is not a time');
  },
);

test('an event without a time stays with the event before it', () => {
  const events = [nowMs - 9000, 0, nowMs - 5000, 0, nowMs, 0].map((atMs, at) => ({ seq: at + 1, at: toDate(atMs) }));
  expect(events.filter(withinPeriod(moment('6s'), moment('1s'))).map(({ seq }) => seq)).toEqual([3, 4]);
});

test('a period cannot end before it starts', () => {
  expect(() => withinPeriod(moment('today'), moment('yesterday'))).toThrow('--until is before --since');
});
