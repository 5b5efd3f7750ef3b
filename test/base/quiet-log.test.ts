import { expect, test } from 'vitest';
import { QuietLog } from '../../src/base/quiet-log.js';

/** A log with a manual clock, and the fields of its lines. */
function start() {
  const lines: object[] = [];
  const clock = { ms: 0 };
  const nothing = () => {};
  const logger = {
    debug: nothing,
    info: nothing,
    error: nothing,
    warn: (_: string, fields = {}) => lines.push(fields),
  };
  return { lines, clock, log: new QuietLog(logger, () => clock.ms) };
}

test('each kind of warning is logged once per interval, with a count', () => {
  const { lines, clock, log } = start();
  for (let times = 0; times < 5; times++) log.warn('refused', 'peer refused', { times });
  log.warn('other', 'peer refused', {});
  clock.ms += 10_000;
  log.warn('refused', 'peer refused', {});
  expect(lines).toEqual([{ times: 0 }, {}, { suppressed: 4 }]);
});

test('many kinds of one warning neither flood the log nor suppress other warnings', () => {
  const { lines, clock, log } = start();
  for (let kind = 0; kind < 10_000; kind++) log.warn(`refused ${kind}`, 'peer refused', {});
  expect(lines).toHaveLength(16);
  log.warn('denied', 'call denied', {});
  expect(lines).toHaveLength(17);
  clock.ms += 10_000;
  log.warn('refused again', 'peer refused', {});
  expect(lines.at(-1)).toEqual({ suppressed: 10_000 - 16 });
});
