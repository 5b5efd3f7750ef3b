import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { LatencyHistogram } from '../../../src/operations/load/index.js';

const histogramOf = (latenciesMs: readonly number[]) => {
  const histogram = new LatencyHistogram();
  for (const latencyMs of latenciesMs) histogram.record(latencyMs);
  return histogram;
};
const latencies = fc.array(fc.double({ min: 0.001, max: 1e6, noNaN: true }), { minLength: 1, maxLength: 200 });

test('every percentile is within 1 % of what sorting would give', async () => {
  await fc.assert(
    fc.property(latencies, fc.double({ min: 0, max: 1, noNaN: true }), (latenciesMs, share) => {
      const sorted = [...latenciesMs].sort((a, b) => a - b);
      const exact = sorted[Math.max(1, Math.ceil(share * sorted.length)) - 1] ?? 0;
      // The resolution is one microsecond.
      expect(Math.abs(histogramOf(latenciesMs).percentile(share) - exact)).toBeLessThanOrEqual(exact * 0.01 + 0.0005);
    }),
  );
});

test('the JSON counts every latency', async () => {
  await fc.assert(
    fc.property(latencies, (latenciesMs) => {
      const { micros, maxMs } = histogramOf(latenciesMs).toJSON();
      expect(micros.reduce((sum, [, count]) => sum + count, 0)).toBe(latenciesMs.length);
      expect(maxMs).toBe(Math.max(...latenciesMs));
    }),
  );
});

test('the JSON has the lower bound and the count of each bucket', () => {
  expect(histogramOf([0.005, 0.005, 0.255, 0.256, 0.257, 1.003, 123.456]).toJSON().micros).toEqual([
    [5, 2],
    [255, 1],
    [256, 2],
    [1000, 1],
    [123_392, 1],
  ]);
});

test('an empty histogram reports zeros', () => {
  expect(new LatencyHistogram().summary()).toEqual({ count: 0, mean: 0, p50: 0, p90: 0, p99: 0, p999: 0, max: 0 });
});
