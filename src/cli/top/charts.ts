/** The charts of `top`. They share one time axis, on which each column is a whole number of seconds. */
import { memberName } from '../../base/member-id.js';
import { formatLatency, orUnknown } from '../../base/units.js';
import type { Latency } from '../../model/figures.js';
import type { MemberId } from '../../model/observation.js';
import { chartRows } from '../../output/bars.js';
import { type Incident, isOutage } from './incidents.js';
import { clockText, type Line, line, type Span, type Terminal } from './line.js';
import type { TopState } from './state.js';
import { highest, presentSample, type Sample, type Timeline } from './timeline.js';

/** The rows below the charts: the quorum and the time axis. */
const axisRows = 2;
/** A smaller terminal gives each chart one row. */
const tallHeightMin = 28;
const chartRowsMax = 10;
/** The columns left of a tall chart, for its scale. */
const scaleWidth = 8;
/** The columns left and right of a chart of one row: name and value, and scale. */
const [nameWidth, valueWidth, rangeWidth] = [12, 8, 10];
const peakWidth = 15;
const stepSeconds = [1, 2, 3, 5, 6, 10, 15, 20, 30, 45, 60];
const tickGapMin = 14;
const tickSeconds = [15, 30, 60, 120, 300, 600, 900, 1800, 3600];
const roundScales = [1, 1.5, 2, 3, 4, 5, 6, 8, 10];

interface Chart {
  readonly name: string;
  /** The exact meaning of the figure. */
  readonly about: string;
  /** Follows the present value. */
  readonly unit: string;
  /** The smallest scale, so that noise does not fill the chart. */
  readonly topMin: number;
  readonly valueOf: (sample: Sample) => number | undefined;
  /** Without it, a column shows the highest value of its time. */
  readonly isAveraged?: boolean;
  readonly format: (value: number) => string;
}

const latencyWords: Readonly<Record<Latency['of'], Pick<Chart, 'name' | 'about'>>> = {
  'fsync-p99': { name: 'fsync p99', about: 'of the log on the slowest voter, over up to a minute' },
  'quorum-read': { name: 'quorum read', about: 'a read that a majority confirms, timed by this client' },
  'leader-read': { name: 'leader read', about: 'a read that the leader answers alone, timed by this client' },
};

/** The three charts, from the top. */
export function chartsOf({ latencyOf }: Timeline): Chart[] {
  const counts = { topMin: 10, format: countText };
  return [
    {
      ...{ name: 'writes', about: 'log entries committed per second', unit: '/s', ...counts },
      ...{ valueOf: ({ rate }) => rate, isAveraged: true },
    },
    {
      ...(latencyOf ? latencyWords[latencyOf] : { name: 'latency', about: 'the cluster has told none' }),
      ...{ unit: '', topMin: 1, valueOf: ({ latencyMs }) => latencyMs, format: formatLatency },
    },
    {
      ...{ name: 'lag', about: 'entries that the slowest running follower lacks', unit: '', ...counts },
      valueOf: ({ lags }) => highest(lags.values()),
    },
  ];
}

/** `0.4`, `412`, `12.3k`. */
export function countText(count: number): string {
  if (count < 9999.5) return String(Number(count.toFixed(count < 10 ? 1 : 0)));
  return count < 999_500 ? `${Number((count / 1e3).toPrecision(3))}k` : `${Number((count / 1e6).toPrecision(3))}M`;
}

interface Axis {
  readonly startMs: number;
  readonly stepMs: number;
  readonly columns: number;
}

/** Columns begin at multiples of the step, so a finished column keeps its height while it moves left. */
function axisOf(endMs: number, stepMs: number, columns: number): Axis {
  return { startMs: (Math.ceil(endMs / stepMs) - columns) * stepMs, stepMs, columns };
}

/** For each column, the items whose time overlaps it, with the length of the overlap. */
function byColumn<Item extends { fromMs: number; toMs: number }>(items: readonly Item[], axis: Axis) {
  const { startMs, stepMs, columns } = axis;
  const found = Array.from({ length: columns }, (): { item: Item; ms: number }[] => []);
  for (const item of items) {
    const [from, to] = [(item.fromMs - startMs) / stepMs, (item.toMs - startMs) / stepMs];
    for (let at = Math.max(0, Math.floor(from)); at < Math.min(to, columns); at++) {
      found[at]?.push({ item, ms: (Math.min(to, at + 1) - Math.max(from, at)) * stepMs });
    }
  }
  return found;
}

function valuesOf(chart: Pick<Chart, 'valueOf' | 'isAveraged'>, samples: readonly Sample[], axis: Axis) {
  return byColumn(samples, axis).map((overlaps) => {
    const known = overlaps.flatMap(({ item, ms }) => {
      const value = chart.valueOf(item);
      return value === undefined ? [] : { value, ms };
    });
    if (!chart.isAveraged || known.length === 0) return highest(known.map(({ value }) => value));
    const totalMs = known.reduce((sum, { ms }) => sum + ms, 0);
    return known.reduce((sum, { value, ms }) => sum + value * ms, 0) / totalMs;
  });
}

/** The next round number at or above all values. */
function topOf(values: readonly (number | undefined)[], topMin: number): number {
  const most = Math.max(highest(values) ?? 0, topMin);
  const power = 10 ** Math.floor(Math.log10(most));
  return power * (roundScales.find((scale) => scale * power >= most) ?? 10);
}

/** The end of the axis. It waits for the next sample, or the newest column would flicker. */
function endOf(timeline: Timeline, nowMs: number): number {
  return presentSample(timeline, nowMs)?.toMs ?? nowMs;
}

/** The lag of one member, with a column for each second. */
export function lagSparkline(timeline: Timeline, id: MemberId, nowMs: number, { width, unicode }: Terminal): string {
  const axis = axisOf(endOf(timeline, nowMs), 1000, width < 120 ? 5 : 15);
  const values = valuesOf({ valueOf: ({ lags }) => lags.get(id) }, timeline.samples.slice(-axis.columns), axis);
  return chartRows(values, topOf(values, 10), 1, unicode).join('');
}

/** The charts in at most `rows` rows: tall ones, one row for each, or none. */
export function chartLines(state: TopState, nowMs: number, rows: number, { width, height, unicode }: Terminal): Line[] {
  const { timeline, minutes } = state;
  const charts = chartsOf(timeline);
  const rowsEach = Math.floor((rows - axisRows) / charts.length);
  const isTall = rowsEach >= 3 && height >= tallHeightMin;
  const left = isTall ? scaleWidth : nameWidth + valueWidth + 1;
  const columns = width - left - (isTall ? 1 : rangeWidth);
  if (rowsEach < 1 || columns < tickGapMin) return [];
  const step = stepSeconds.find((seconds) => seconds * columns >= 0.95 * minutes * 60) ?? 60;
  const axis = axisOf(endOf(timeline, nowMs), step * 1000, columns);
  const present = presentSample(timeline, nowMs);
  const edge = unicode ? '│' : '|';
  const gutter = (text: string): Span => [`${text.padStart(left - 2)} ${edge}`, 'dim'];

  const drawn = charts.flatMap((chart): Line[] => {
    const { name, about, unit, format } = chart;
    const values = valuesOf(chart, timeline.samples, axis);
    const newest = present && chart.valueOf(present);
    // The mean of the last column may be below the present value.
    const [peak, top] = [highest([...values, newest]), topOf([...values, newest], chart.topMin)];
    const value = orUnknown(newest, (known) => format(known) + unit);
    const scale = peak === undefined ? '' : format(top).replace('.0', '');
    const bars = chartRows(values, top, isTall ? Math.min(rowsEach - 1, chartRowsMax) : 1, unicode);
    if (!isTall) {
      const head = `${name.padEnd(nameWidth)}${value.padStart(valueWidth - 1)}`;
      return [[[head], [` ${edge}`, 'dim'], [bars.join(''), 'cyan'], [scale && ` 0..${scale}`, 'dim']]];
    }
    const who = name === 'lag' ? slowestText(present, state) : '';
    const head = `${name}  ${value}${who}`.padEnd(nameWidth + valueWidth);
    const most = `  ${peak === undefined ? '' : `peak ${format(peak)}${unit}`}`.padEnd(peakWidth);
    const title: Line = [
      [head, 'bold'],
      [most],
      [`${head}${most}  ${about}`.length <= width ? `  ${about}` : '', 'dim'],
    ];
    const label = (row: number) => (row === 0 ? scale : row === bars.length - 1 && scale ? '0' : '');
    return [title, ...bars.map((text, row): Line => [gutter(label(row)), [text, 'cyan']])];
  });
  return [
    ...drawn,
    [
      [`${'quorum'.padEnd(left - 2)} `, isTall ? 'bold' : undefined],
      [edge, 'dim'],
      ...quorumStrip(timeline, axis, nowMs, unicode),
    ],
    line(`${step}s/col`.padEnd(left) + tickText(axis, unicode), 'dim'),
  ];
}

function slowestText(sample: Sample | undefined, { cluster }: TopState): string {
  const [id, lag = 0] = [...(sample?.lags ?? [])].sort(([, a], [, b]) => b - a)[0] ?? [];
  return id === undefined || lag === 0 ? '' : ` (${memberName(id, cluster?.seen.members ?? [])})`;
}

/** The marks of the row `quorum`. If a column has several, the first one wins. */
export const incidentMarks = {
  election: ['E', 'bold'],
  'no-quorum': ['X', 'red'],
  unreachable: ['~', 'yellow'],
  unknown: ['?', 'yellow'],
} as const satisfies Partial<Record<Incident['type'], Span>>;

/** The mark of a time with a proven quorum. */
export const quorumMark = (unicode: boolean) => (unicode ? '─' : '-');

function quorumStrip({ incidents, samples }: Timeline, axis: Axis, nowMs: number, unicode: boolean): Span[] {
  const spans = incidents.list.map((incident) => {
    const { type, fromMs, toMs = nowMs } = incident;
    return isOutage(incident) ? { type, fromMs, toMs } : { type, fromMs: fromMs - 1, toMs: fromMs };
  });
  const during = byColumn(spans, axis);
  return byColumn(samples, axis).map((overlaps, at): Span => {
    if (overlaps.length === 0) return [' '];
    const [, mark] =
      Object.entries(incidentMarks).find(([type]) => during[at]?.some(({ item }) => item.type === type)) ?? [];
    return mark ?? (overlaps.some(({ item }) => item.hasQuorum) ? [quorumMark(unicode), 'dim'] : incidentMarks.unknown);
  });
}

/** Times of day, each after a mark at its column. */
function tickText({ startMs, stepMs, columns }: Axis, unicode: boolean): string {
  const tickMs = 1000 * (tickSeconds.find((seconds) => seconds * 1000 >= tickGapMin * stepMs) ?? 3600);
  let text = '';
  for (let ms = Math.ceil(startMs / tickMs) * tickMs; ; ms += tickMs) {
    const label = `${unicode ? '└' : '^'}${clockText(ms).slice(0, tickMs < 60_000 ? 8 : 5)}`;
    const column = Math.floor((ms - startMs) / stepMs);
    if (column + label.length > columns) return text;
    text = text.padEnd(column) + label;
  }
}
