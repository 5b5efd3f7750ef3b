import type { RaftctlError } from '../../base/errors.js';
import type { ClusterView, NodeView } from '../../client/index.js';
import { clockSpreadMsMax } from '../findings/warnings.js';
import { renderTable, type TableOptions } from '../terminal/table.js';
import { formatLatency, orUnknown } from '../terminal/units.js';
import { type CheckResult, checkError, judge, medianOf, membersIn, toThousandths } from './checks.js';

/** `data` of `check clock`. */
export interface CheckClockData {
  /** The node whose clock the others are held against: the leader, or the one in the middle. */
  readonly reference: number | null;
  readonly clocks: readonly ClockData[];
  readonly results: readonly CheckResult[];
}

/** One clock. */
export interface ClockData {
  /** Null: the machine that the command runs on. */
  readonly node: number | null;
  readonly name: string;
  /** How far it is ahead of the reference; below 0 it is behind. Null where nobody knows. */
  readonly aheadMs: number | null;
  /** By how much that may be wrong, since clocks are read over the network. Null where the leader says it, as of when they connected. */
  readonly uncertainMs: number | null;
}

/** A clock against the one of this machine, give or take half of the round trip in which it was read. */
interface Reading {
  readonly id: number;
  readonly aheadMs: number;
  readonly uncertainMs: number;
}

/** Judges the clocks by several looks at them: the quickest answer of each node says it best. */
export function toCheckClockData(views: readonly ClusterView[]): CheckClockData {
  const last = views.at(-1);
  const members = last === undefined ? [] : membersIn(last);
  const readings = members.flatMap(({ id }) => quickestReading(id, views) ?? []);
  const middleMs = medianOf(readings.map(({ aheadMs }) => aheadMs));
  const reference =
    readings.find(({ id }) => id === last?.ledBy?.id) ?? readings.find(({ aheadMs }) => aheadMs === middleMs);
  const here = { id: null, aheadMs: 0, uncertainMs: 0 };
  const clocks = [
    ...members.map((member) => {
      const reading = readings.find(({ id }) => id === member.id);
      return reading === undefined ? saidByLeader(member, last) : against(reference, { ...reading, name: member.name });
    }),
    against(reference, { ...here, name: 'here' }),
  ];
  return { reference: reference?.id ?? null, clocks, results: clocks.map(judgeClock) };
}

function quickestReading(id: number, views: readonly ClusterView[]): Reading | undefined {
  return views
    .flatMap(({ nodes }) => nodes.filter((node) => node.id === id))
    .flatMap(({ rttMs, clockAheadMs: aheadMs }) =>
      rttMs === undefined || aheadMs === undefined ? [] : { id, aheadMs, uncertainMs: rttMs / 2 },
    )
    .sort((a, b) => a.uncertainMs - b.uncertainMs)[0];
}

function against(
  reference: Reading | undefined,
  { id, name, aheadMs, uncertainMs }: Omit<Reading, 'id'> & { readonly id: number | null; readonly name: string },
): ClockData {
  if (reference === undefined) return { node: id, name, aheadMs: null, uncertainMs: null };
  if (reference.id === id) return { node: id, name, aheadMs: 0, uncertainMs: 0 };
  return {
    ...{ node: id, name, aheadMs: aheadMs - reference.aheadMs },
    uncertainMs: toThousandths(uncertainMs + reference.uncertainMs),
  };
}

/** The clock of a node that does not answer here. */
function saidByLeader({ id, name }: NodeView, view: ClusterView | undefined): ClockData {
  const link = view?.leader?.links.find((other) => other.id === id);
  return { node: id, name, aheadMs: link?.clockOffsetMs ?? null, uncertainMs: null };
}

function judgeClock({ node, name, aheadMs, uncertainMs }: ClockData): CheckResult {
  const offMs = aheadMs === null ? undefined : Math.max(0, Math.abs(aheadMs) - (uncertainMs ?? 0));
  const whose = node === null ? 'this machine' : name;
  const advice =
    aheadMs === null ? `find out why ${name} does not answer: raftctl doctor` : `let NTP set the clock of ${whose}`;
  return judge({ name: `clock-${name}`, value: offMs, unit: 'ms', most: clockSpreadMsMax, advice });
}

/** What the command ends with; undefined where the clocks agree. */
export function checkClockError({ results }: CheckClockData): RaftctlError | undefined {
  const unread = results.some(({ value }) => value === null);
  return checkError(unread ? 'not every clock could be read' : 'the clocks do not agree', results);
}

/** All clocks as a table. */
export function clocksText({ clocks, reference, results }: CheckClockData, options: TableOptions): Promise<string> {
  const heads = ['CLOCK', 'AHEAD', 'GIVE-OR-TAKE', 'RESULT'].map((head) => ({ head }));
  const ahead = (ms: number) => `${ms < 0 ? '-' : '+'}${formatLatency(Math.abs(ms))}`;
  const rows = clocks.map(({ node, name, aheadMs, uncertainMs }, at) => {
    const result = results[at]?.pass ? 'ok' : 'FAIL';
    if (node !== null && node === reference) return [name, 'reference', '-', result];
    return [name, orUnknown(aheadMs, ahead), orUnknown(uncertainMs, formatLatency), result];
  });
  return renderTable(heads, rows, options);
}
