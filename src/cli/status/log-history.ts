/** The output of `history --logs`. */
import { formatTime, isoTime } from '../../base/units.js';
import { counted, formatDuration, listed } from '../../base/words.js';
import type { Logs, ProblemGroup, Row, Source, Timeline } from '../../logs/index.js';
import { escapeControl, type Style } from '../../output/style.js';
import { fitSentence } from '../../output/table.js';

const nameCharsMax = 20;
const lanesMax = 20;
/** Without `-o wide`. */
const problemsMax = 12;
const errorsMax = 3;

const timeText = (ms: number) => formatTime(new Date(ms).toISOString());
const toSourceData = ({ file, line }: Source) => ({ file, line });
const sourcesText = (sources: readonly Source[]) =>
  ` [${sources.map(({ file, line }) => `${file}:${line}`).join(', ')}]`;

function toRowData({ atMs, untilMs, isOpen, type, member, text, term, count, sources }: Row) {
  return {
    ts: isoTime(atMs),
    until: isoTime(isOpen ? undefined : untilMs),
    lastSeen: isoTime(isOpen ? untilMs : undefined),
    type,
    node: member ?? null,
    term: term ?? null,
    count: count ?? 1,
    detail: text,
    sources: sources.map(toSourceData),
  };
}

function toProblemData({ message, errors, first, last, count, writers }: ProblemGroup, { nameOf }: Logs) {
  const frequent = [...errors.values()].sort((a, b) => b.count - a.count).slice(0, errorsMax);
  return {
    ts: isoTime(first.atMs),
    until: isoTime(last.atMs),
    count,
    nodes: [...new Set(writers.values().map(nameOf))].sort(),
    message,
    errors: frequent.map(({ text }) => text),
    sources: (count > 1 ? [first, last] : [first]).map(({ source }) => toSourceData(source)),
  };
}

/** `3 times in 2.0s on a, b: failed to save (file too large)`. */
function problemRow(group: ProblemGroup, logs: Logs, wide: boolean) {
  const { count, nodes, message, errors, sources } = toProblemData(group, logs);
  const lastsMs = group.last.atMs - group.first.atMs;
  const times = count === 1 ? 'once' : `${count} times${lastsMs >= 1000 ? ` in ${formatDuration(lastsMs)}` : ''}`;
  const text = `${times} on ${nodes.join(', ')}: ${message}${errors
    .slice(0, wide ? undefined : 2)
    .map((error) => ` (${error})`)
    .join('')}`;
  return { atMs: group.first.atMs, type: 'warning', text, sources };
}

/** `data` of `history --logs`. The summary covers the whole period, and `events` only the shown rows. */
export function toLogHistoryData(logs: Logs, { span, rows, lanes, gaps, first }: Timeline, shown: readonly Row[]) {
  const countOf = (wanted: Row['type']) => rows.filter(({ type }) => type === wanted).length;
  const isCovered = span.fromMs <= span.toMs;
  return {
    events: shown.map(toRowData),
    otherWarnings: logs.problems.map((group) => toProblemData(group, logs)),
    summary: {
      product: logs.product ?? null,
      from: isCovered ? isoTime(span.fromMs) : null,
      to: isCovered ? isoTime(span.toMs) : null,
      members: lanes.map(({ member, logged }) => ({ name: member, hasLog: logged.length > 0 })),
      first: first ? toRowData(first) : null,
      withoutLeaderMs: gaps.reduce((sum, { fromMs, toMs }) => sum + Math.round(toMs - fromMs), 0),
      withoutLeader: gaps.map(({ fromMs, toMs, isWhole, sources }) => ({
        from: isoTime(fromMs),
        ms: Math.round(toMs - fromMs),
        isWhole,
        sources: sources.map(toSourceData),
      })),
      elections: countOf('leader'),
      crashes: countOf('crash'),
      lines: logs.lines,
      linesNotUnderstood: logs.linesNotUnderstood,
      skipped: logs.skipped.map(({ file, reason }) => ({ file, reason })),
      assumed: { zone: logs.assumedZone ?? null, years: logs.assumedYears },
    },
  };
}

export interface LogScreen {
  readonly headers: boolean;
  /** Each statement names its lines, and all warnings are shown. */
  readonly wide: boolean;
  /** Of the terminal. In a pipe each row has one line, for grep, and there are no lanes. */
  readonly width: number | undefined;
  readonly style: Style;
  readonly unicode: boolean;
}

export function logHistoryText(logs: Logs, timeline: Timeline, shown: readonly Row[], screen: LogScreen): string {
  const { headers, width, wide } = screen;
  const warnings = logs.problems.slice(0, wide ? undefined : problemsMax).map((group) => problemRow(group, logs, wide));
  const typeWidth = Math.max('TYPE'.length, ...new Set([...shown, ...warnings].map(({ type }) => type.length)));
  const start = (time: string, type: string) => `${time.padEnd(20)}  ${type.padEnd(typeWidth)}  `;
  const rowText = ({ atMs, type, text, sources }: Row | (typeof warnings)[number]) =>
    fitSentence(
      start(timeText(atMs), type) + escapeControl(text + (wide ? sourcesText(sources) : '')),
      width,
      `${start('', '')}  `,
    );
  const rows = shown.map(rowText);
  if (!headers) return [...rows, ...warnings.map(rowText)].join('\n');
  const more = logs.problems.length - warnings.length;
  const warningsTable =
    warnings.length > 0 &&
    [
      `${start('SINCE', 'TYPE')}OTHER WARNINGS AND ERRORS`,
      ...warnings.map(rowText),
      ...(more > 0 ? [`${start('', '')}and ${more} more: -o wide shows all`] : []),
    ].join('\n');
  const table =
    rows.length > 0 ? [`${start('TIME', 'TYPE')}EVENT`, ...rows].join('\n') : 'the logs show no event in this time';
  const summary = summaryLines(logs, timeline, wide).map(([head, text]) =>
    fitSentence(head.padEnd(11) + escapeControl(text), width, ' '.repeat(11)),
  );
  const hasLanes = width !== undefined && timeline.span.fromMs < timeline.span.toMs && timeline.lanes.length > 0;
  return [table, warningsTable, hasLanes && lanesText(timeline, width, screen), summary.join('\n')]
    .filter(Boolean)
    .join('\n\n');
}

/** Logs show the order of events, and not their causes. So it says only what came before what. */
function summaryLines(logs: Logs, timeline: Timeline, wide: boolean): [head: string, text: string][] {
  const { first, gaps, covered, span, lanes } = timeline;
  if (span.fromMs > span.toMs) return [['COVERED', `only ${timeText(covered.fromMs)} to ${timeText(covered.toMs)}`]];
  const { summary } = toLogHistoryData(logs, timeline, []);
  const [firstGap] = gaps;
  const leadMs = first && firstGap ? firstGap.fromMs - first.atMs : 0;
  const order = leadMs >= 1000 ? `. That came ${formatDuration(leadMs)} before the first loss of the leader` : '';
  const longestMs = gaps.reduce((ms, { fromMs, toMs }) => Math.max(ms, toMs - fromMs), 0);
  const periods = gaps.length > 1 ? ` in ${gaps.length} periods, the longest ${formatDuration(longestMs)}` : '';
  const missing = lanes.flatMap(({ member, logged }) => (logged.length > 0 ? [] : member));
  const cited = (sources: readonly Source[]) => (wide ? sourcesText(sources) : '');
  const atLeast = gaps.every(({ isWhole }) => isWhole) ? '' : 'at least ';
  const alone = [...new Set(timeline.rows.flatMap(({ type, member }) => (type === 'alone' ? (member ?? []) : [])))];
  const notShown = `not shown by these logs${alone.length > 0 ? `, but ${listed(alone)} knew none for a time` : ''}`;
  const { linesNotUnderstood, problemLines, foreignLines } = logs;
  const rest = [
    [problemLines, 'warnings and errors'],
    [linesNotUnderstood - problemLines - foreignLines, 'of a lower level'],
    [foreignLines, 'in no known format'],
  ].flatMap(([count, what]) => (count === 0 ? [] : `${count} ${what}`));
  const assumed = [
    logs.assumedZone && `the zone ${logs.assumedZone} (--log-zone)`,
    logs.assumedYears.length > 0 && `the year ${logs.assumedYears.join(' or ')} (--log-year)`,
  ].filter((words) => typeof words === 'string');
  const lines: [string, string | undefined | false][] = [
    ['FIRST', first && `${timeText(first.atMs)}: ${first.text}${cited(first.sources)}${order}`],
    [
      'NO LEADER',
      gaps.length === 0
        ? notShown
        : `${atLeast}${formatDuration(summary.withoutLeaderMs)}${periods}${cited(gaps.slice(0, lanesMax).flatMap(({ sources }) => sources))}`,
    ],
    [
      'IN ALL',
      summary.from !== null &&
        `${counted(summary.elections, 'election')} and ${counted(summary.crashes, 'crash', 'crashes')} in ${formatDuration(span.toMs - span.fromMs)}`,
    ],
    [
      'READ',
      `${counted(logs.lines, 'line')}, of which ${linesNotUnderstood} were not understood${rest.length > 0 ? `: ${rest.join(', ')}` : ''}`,
    ],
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
  const line = (name: string, ...layers: [Timeline['lanes'][number]['away'], (below: string) => string][]) => {
    const drawn = new Array<string>(cells).fill(' ');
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
    ...shown.map(({ name, ...lane }) =>
      line(
        name,
        [lane.logged, () => follows],
        [lane.leads, () => leads],
        [lane.slow, (below) => style.yellow(slow(below))],
        [lane.away, () => style.red('x')],
      ),
    ),
    line('no leader', [gaps, () => style.red('X')]),
    style.dim(`${indent}${leads} leads  ${leadsSlowly} leads, slow  ${follows} runs  ~ slow  x down or unreachable`),
  ].join('\n');
}
