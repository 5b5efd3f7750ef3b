/** The output of `history --logs`. */
import { formatTime, isoTime } from '../../base/units.js';
import { counted, formatDuration, listed } from '../../base/words.js';
import type { Logs, Row, Timeline } from '../../logs/index.js';
import { escapeControl, type Style } from '../../output/style.js';
import { fitSentence } from '../../output/table.js';

const nameCharsMax = 20;
const lanesMax = 20;

const timeText = (ms: number) => formatTime(new Date(ms).toISOString());
const finiteTime = (ms: number | undefined) => isoTime(Number.isFinite(ms) ? ms : undefined);

function toRowData({ atMs, untilMs, type, member, text, term, count }: Row) {
  return {
    ts: isoTime(atMs),
    until: finiteTime(untilMs),
    type,
    node: member ?? null,
    term: term ?? null,
    count: count ?? 1,
    detail: text,
  };
}

/** `data` of `history --logs`. The summary covers the whole period, and `events` only the shown rows. */
export function toLogHistoryData(logs: Logs, { span, rows, lanes, gaps, first }: Timeline, shown: readonly Row[]) {
  const countOf = (wanted: Row['type']) => rows.filter(({ type }) => type === wanted).length;
  const isCovered = span.fromMs <= span.toMs;
  return {
    events: shown.map(toRowData),
    summary: {
      product: logs.product ?? null,
      from: isCovered ? isoTime(span.fromMs) : null,
      to: isCovered ? isoTime(span.toMs) : null,
      members: lanes.map(({ member, isKnown }) => ({ name: member, hasLog: isKnown })),
      first: first ? toRowData(first) : null,
      withoutLeaderMs: gaps.reduce((sum, { fromMs, toMs }) => sum + Math.round(toMs - fromMs), 0),
      withoutLeader: gaps.map(({ fromMs, toMs }) => ({ from: isoTime(fromMs), ms: Math.round(toMs - fromMs) })),
      elections: countOf('leader'),
      crashes: countOf('crash'),
      lines: logs.lines,
      linesNotUnderstood: logs.linesNotUnderstood,
      assumed: { zone: logs.assumedZone ?? null, years: logs.assumedYears },
    },
  };
}

export interface LogScreen {
  readonly headers: boolean;
  /** Of the terminal. In a pipe each row has one line, for grep, and there are no lanes. */
  readonly width: number | undefined;
  readonly style: Style;
  readonly unicode: boolean;
}

export function logHistoryText(logs: Logs, timeline: Timeline, shown: readonly Row[], screen: LogScreen): string {
  const { headers, width } = screen;
  const typeWidth = Math.max('TYPE'.length, ...new Set(shown.map(({ type }) => type.length)));
  const start = (time: string, type: string) => `${time.padEnd(20)}  ${type.padEnd(typeWidth)}  `;
  const rows = shown.map(({ atMs, type, text }) =>
    fitSentence(start(timeText(atMs), type) + escapeControl(text), width, `${start('', '')}  `),
  );
  if (!headers) return rows.join('\n');
  const table =
    rows.length > 0 ? [`${start('TIME', 'TYPE')}EVENT`, ...rows].join('\n') : 'the logs show no event in this time';
  const summary = summaryLines(logs, timeline).map(([head, text]) =>
    fitSentence(head.padEnd(11) + escapeControl(text), width, ' '.repeat(11)),
  );
  const hasLanes = width !== undefined && timeline.span.fromMs < timeline.span.toMs && timeline.lanes.length > 0;
  return [table, hasLanes && lanesText(timeline, width, screen), summary.join('\n')].filter(Boolean).join('\n\n');
}

/** Logs show the order of events, and not their causes. So it says only what came before what. */
function summaryLines(logs: Logs, timeline: Timeline): [head: string, text: string][] {
  const { first, gaps, covered, span, lanes } = timeline;
  if (span.fromMs > span.toMs) return [['COVERED', `only ${timeText(covered.fromMs)} to ${timeText(covered.toMs)}`]];
  const { summary } = toLogHistoryData(logs, timeline, []);
  const [firstGap] = gaps;
  const leadMs = first && firstGap ? firstGap.fromMs - first.atMs : 0;
  const order = leadMs >= 1000 ? `. That came ${formatDuration(leadMs)} before the first loss of the leader` : '';
  const longestMs = gaps.reduce((ms, { fromMs, toMs }) => Math.max(ms, toMs - fromMs), 0);
  const periods = gaps.length > 1 ? ` in ${gaps.length} periods, the longest ${formatDuration(longestMs)}` : '';
  const missing = lanes.flatMap(({ member, isKnown }) => (isKnown ? [] : member));
  const assumed = [
    logs.assumedZone && `the zone ${logs.assumedZone} (--log-zone)`,
    logs.assumedYears.length > 0 && `the year ${logs.assumedYears.join(' or ')} (--log-year)`,
  ].filter((words) => typeof words === 'string');
  const lines: [string, string | undefined | false][] = [
    ['FIRST', first && `${timeText(first.atMs)}: ${first.text}${order}`],
    [
      'NO LEADER',
      gaps.length === 0 ? 'never, as far as these logs show' : `${formatDuration(summary.withoutLeaderMs)}${periods}`,
    ],
    [
      'IN ALL',
      summary.from !== null &&
        `${counted(summary.elections, 'election')} and ${counted(summary.crashes, 'crash', 'crashes')} in ${formatDuration(span.toMs - span.fromMs)}`,
    ],
    ['READ', `${counted(logs.lines, 'line')}, of which ${logs.linesNotUnderstood} were not understood`],
    ['NO LOG OF', missing.length > 0 && listed(missing.slice(0, lanesMax))],
    ['ASSUMED', assumed.length > 0 && `${listed(assumed)}, for lines without one`],
  ];
  return lines.flatMap(([head, text]) => (text ? [[head, text]] : []));
}

/** One line for each member, and one for the times without a leader. The worst state of a cell is shown. */
function lanesText({ span, lanes, gaps }: Timeline, width: number, { style, unicode }: LogScreen): string {
  const [leads, leadsSlowly, follows] = unicode ? ['█', '▒', '─'] : ['#', '=', '-'];
  const slow = (cell: string) => (cell === leads || cell.includes(leadsSlowly) ? leadsSlowly : '~');
  const shown = lanes
    .slice(0, lanesMax)
    .map((lane) => ({ ...lane, name: escapeControl(lane.member).slice(0, nameCharsMax) }));
  const nameWidth = Math.max('no leader'.length, ...shown.map(({ name }) => name.length)) + 2;
  const cells = Math.max(10, width - nameWidth - 1);
  const cellOf = (ms: number) =>
    Math.min(cells - 1, Math.floor(((ms - span.fromMs) / (span.toMs - span.fromMs)) * cells));
  const line = (name: string, ground: string, ...layers: [Timeline['gaps'], (below: string) => string][]) => {
    const drawn = new Array<string>(cells).fill(ground);
    for (const [periods, sign] of layers) {
      for (const { fromMs, toMs } of periods.filter((one) => one.toMs >= span.fromMs && one.fromMs <= span.toMs)) {
        for (let at = Math.max(0, cellOf(fromMs)); at <= cellOf(toMs); at++) drawn[at] = sign(drawn[at]!);
      }
    }
    return (name.padEnd(nameWidth) + drawn.join('')).trimEnd();
  };
  const [from, to] = [timeText(span.fromMs), timeText(span.toMs)];
  const indent = ' '.repeat(nameWidth);
  return [
    indent + from + to.padStart(Math.max(to.length + 1, cells - from.length)),
    ...shown.map(({ name, isKnown, ...lane }) =>
      line(
        name,
        isKnown ? follows : ' ',
        [lane.leads, () => leads],
        [lane.slow, (below) => style.yellow(slow(below))],
        [lane.away, () => style.red('x')],
      ),
    ),
    line('no leader', ' ', [gaps, () => style.red('X')]),
    style.dim(`${indent}${leads} leads  ${leadsSlowly} leads, slow  ${follows} follows  ~ slow  x down or unreachable`),
  ].join('\n');
}
