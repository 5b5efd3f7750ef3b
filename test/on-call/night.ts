/** The script of a night with known times, and the check of a timeline against it. */
import { expect } from 'vitest';
import type { toLogHistoryData } from '../../src/cli/status/log-history.js';

export type LogHistory = ReturnType<typeof toLogHistoryData>;

export interface Script {
  /** What was done, in order. The member is left out if the logs cannot name it. */
  readonly events: { type: string; node?: string; atMs: number }[];
  /** From each fault until the test has seen a leader again. */
  readonly outages: { fromMs: number; toMs: number }[];
  /** How long the members take to log a loss, by their timeouts. */
  readonly noticeMs: number;
}

export function expectNight({ events, summary }: LogHistory, script: Script): void {
  const shown = JSON.stringify(
    { script, events: events.map(({ ts, type, detail }) => `${ts} ${type} ${detail}`) },
    null,
    1,
  );
  const isNear = (time: string | null, atMs: number) =>
    Date.parse(time!) >= atMs - 2000 && Date.parse(time!) <= atMs + script.noticeMs;
  let at = -1;
  for (const { type, node, atMs } of script.events) {
    at = events.findIndex(
      (row, place) => place > at && row.type === type && (node ?? row.node) === row.node && isNear(row.ts, atMs),
    );
    expect(at, `${type} of ${node} at ${new Date(atMs).toISOString()} in ${shown}`).toBeGreaterThanOrEqual(0);
  }
  expect(summary.crashes, shown).toBe(script.events.filter(({ type }) => type === 'crash').length);
  const gaps = summary.withoutLeader.map(({ from, ms }) => ({ from, toMs: Date.parse(from!) + ms }));
  const fits = (gap: (typeof gaps)[number], { fromMs, toMs }: Script['outages'][number]) =>
    isNear(gap.from, fromMs) && Math.abs(gap.toMs - toMs) <= 2000;
  // etcd 3.4 has no pre-vote, so the high term of the last survivor forces one more election after the script.
  const [firstMs, lastMs] = [script.events[0]!.atMs - 2000, script.outages.at(-1)!.toMs - 1000];
  expect(
    gaps.filter(
      (gap) =>
        gap.toMs > firstMs && Date.parse(gap.from!) < lastMs && !script.outages.some((outage) => fits(gap, outage)),
    ),
    shown,
  ).toEqual([]);
  // If the members notice a loss and elect at once, their logs show no time without a leader.
  const long = script.outages.filter(({ fromMs, toMs }) => toMs - fromMs > script.noticeMs);
  expect(
    long.filter((outage) => !gaps.some((gap) => fits(gap, outage))),
    shown,
  ).toEqual([]);
}
