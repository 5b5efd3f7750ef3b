import { type MemberId, memberName, memberWord } from '../../base/member-id.js';
import { formatLatency, formatShare, orUnknown } from '../../base/units.js';
import { formatBytes, formatDuration } from '../../base/words.js';
import { serviceText } from '../../clusters/raftctl/diagnosis/cluster-data.js';
import type { Assessment } from '../../diagnosis/assess.js';
import { isUncertain } from '../../diagnosis/cluster-rules.js';
import { termText } from '../../diagnosis/members.js';
import type { MemberRow } from '../../diagnosis/status-data.js';
import { toWhatIfData, verdictText } from '../../diagnosis/what-if.js';
import { configText } from '../../model/configuration.js';
import { identityColumns } from '../../operations/members/member-columns.js';
import { escapeControl } from '../../output/style.js';
import { type Columns, fitParts, fitSentence } from '../../output/table.js';
import { describeCuts } from '../../planning/members/words.js';
import { seemsDown } from '../../rpc/status-error.js';
import { loadText, logText } from '../status/nodes.js';
import { chartLines, countText, lagSparkline } from './charts.js';
import { eventLists } from './event-lists.js';
import { footerLine, keysPage } from './keys.js';
import { clockText, type Line, line, paint, type Terminal } from './line.js';
import { flagsOf, selectedNode, shownNodes, shownState, type TopState } from './state.js';
import { gapMs, presentSample } from './timeline.js';

const dayMs = 24 * 3_600_000;
/** The lists of events get this share of the height. */
const eventsShare = 0.17;
const eventLinesMin = 2;
const panelLinesMax = 8;
/** These rows stay free, so that the charts keep their size when a member fails. */
const warningLinesMin = 3;
const leftAligned = ['NAME', 'ROLE', 'STATE', '', 'FLAGS'];
/** Columns are dropped in this order until the table fits. */
const dropOrder = ['DB', 'INFL', 'APPLY', 'MATCH', 'WAIT', 'CALLS', 'SENT', 'CPU', 'RTT', 'FSYNC'];
/** The columns that appear only if the kind has this figure. */
const figureOfColumn = {
  STATE: 'progress',
  INFL: 'progress',
  DB: 'dbBytes',
} as const;
/** The measured figures, each with its format. A column appears if some member has its figure. */
const vitalColumns = {
  RTT: ['rttMs', formatLatency],
  FSYNC: ['flushMs', formatLatency],
  APPLY: ['applyMs', formatLatency],
  CPU: ['cpuShare', formatShare],
  WAIT: ['stallMs', formatLatency],
  CALLS: ['callsPerSecond', (count: number) => `${countText(Math.round(count))}/s`],
  SENT: [
    'sentBytesPerSecond',
    (bytes: number) => `${formatBytes(Math.round(bytes)).replace(/(?:\.0)? (.).*/, '$1')}/s`,
  ],
} as const;

/** Renders a frame that fills the terminal: header, nodes, warnings, charts, events or a panel, and the keys. */
export function topScreen(live: TopState, now: Date, terminal: Terminal): string[] {
  const { width, height } = terminal;
  const [state, nowMs] = [shownState(live), live.paused?.atMs ?? now.getTime()];
  const header = [...headerLines(state, nowMs, width)];
  const rows = Math.max(0, height - header.length - 1);
  const lines = [...header, ...filled(bodyLines(state, nowMs, rows, terminal), rows), footerLine(state, width)];
  return lines.slice(0, height).map((spans) => paint(spans, terminal));
}

/** Shares out the rows. The nodes come first, then the warnings. The charts get what is left. */
function bodyLines(state: TopState, nowMs: number, rows: number, terminal: Terminal): Line[] {
  const { width, height, unicode } = terminal;
  if (state.panel === 'keys') return [line(), ...keysPage(state, unicode)];
  if (state.panel === 'events') return [line(), ...eventLists(state, nowMs, rows - 1, width)];
  const panel = panelLines(state)?.slice(0, panelLinesMax);
  const warnings = warningLines(state, width);
  const lowerMin = panel?.length ?? eventLinesMin;
  const tableRows = Math.max(2, rows - lowerMin - Math.min(warnings.length, warningLinesMin) - 1);
  const table = state.cluster ? tableLines(state, nowMs, tableRows, terminal) : [];
  const upper = [...table, line(), ...shortened(warnings, rows - table.length - lowerMin - 1)];
  const upperRows = Math.max(upper.length, table.length + 1 + warningLinesMin);
  const lowerWanted = Math.max(lowerMin, Math.round(height * eventsShare));
  const charts = chartLines(state, nowMs, rows - upperRows - lowerWanted - 1, terminal);
  const above = charts.length > 0 ? [...filled(upper, upperRows), ...charts, line()] : upper;
  const room = rows - above.length;
  const gap = charts.length === 0 && warnings.length > 0 && room > lowerMin ? [line()] : [];
  return [...above, ...gap, ...(panel ?? eventLists(state, nowMs, room - gap.length, width))];
}

function filled(lines: readonly Line[], rows: number): Line[] {
  return Array.from({ length: rows }, (_, at) => lines[at] ?? line());
}

function shortened(warnings: readonly Line[], rows: number): readonly Line[] {
  if (warnings.length <= rows) return warnings;
  return rows < 1 ? [] : [...warnings.slice(0, rows - 1), line('! for all warnings: raftctl doctor', 'yellow')];
}

function* headerLines(state: TopState, nowMs: number, width: number): Iterable<Line> {
  const { cluster, problem, events, timeline } = state;
  const clock = state.paused ? `PAUSED ${clockText(nowMs)}` : clockText(nowMs);
  if (problem !== undefined)
    return yield* [
      line(`this client cannot ${seemsDown(problem) ? 'reach' : 'read'} the cluster  ${clock}`, 'red'),
      line(),
    ];
  if (cluster === undefined) return yield* [line(`looking for the cluster  ${clock}`, 'bold'), line()];
  const { seen, health, causes } = cluster;
  const { leader, config, quorum, nodes, change, changeState } = cluster.data;
  const name = `${seen.cluster.name} ${seen.cluster.id.slice(0, 8)}`.trim();
  const leads =
    leader &&
    `${termText(leader.term, '')}  leader ${memberName(leader.id, seen.members)} ${leader.forMs === null ? '' : formatDuration(leader.forMs)}`.trim();
  const color = ({ healthy: 'bold', degraded: 'yellow', unavailable: 'red' } as const)[health];
  const facts = `${name}  ${isUncertain(seen) ? 'unknown' : health}  ${leads ?? 'no leader'}  ${config.phase}`;
  yield line(`${facts.slice(0, width - clock.length - 2)}  ${clock}`, color);

  const elections = events.filter(({ type, ts }) => type === 'leader' && ts && nowMs - Date.parse(ts) < dayMs);
  const snapshots = nodes.filter(({ progress }) => progress?.state === 'snapshot');
  const figures = [
    `${quorumText(quorum.sets)}  margin ${marginText(quorum)}`,
    `warnings ${causes.length}`,
    `${orUnknown(presentSample(timeline, nowMs)?.rate, countText)} entries/s`,
    ...(state.lacksEvents ? [] : [`elections/24h ${elections.length}`]),
    ...(snapshots.length > 0 ? [`snapshots ${snapshots.length}`] : []),
  ];
  const silentMs = nowMs - (timeline.lastLookMs ?? nowMs);
  if (silentMs > gapMs) yield line(`! this screen is ${formatDuration(silentMs)} old: waiting for an answer`, 'yellow');
  // Figures that do not fit are left out whole.
  else yield line(fitParts(figures, width, '  ', '').split('\n')[0]);
  if (state.showConfig) yield line(configText(config, (id) => memberWord(id, seen.members)));
  if (change) yield line(`! change ${change} ${changeState?.phase ?? 'runs'}: ${changeState?.text ?? ''}`, 'yellow');
}

function warningLines({ cluster, problem }: TopState, width: number): Line[] {
  const sentences = problem ? [problem.message] : (cluster?.causes.map(({ what }) => what) ?? []);
  const lines = sentences.flatMap((what) => fitSentence(`! ${escapeControl(what)}`, width, '  ').split('\n'));
  return lines.map((text) => line(text, 'yellow'));
}

function marginText({ available, tolerates, state, unknown }: Assessment['data']['quorum']): string {
  if (!available) return state === 'lost' ? 'none' : '?';
  return unknown.length > 0 ? `>=${tolerates}` : String(tolerates);
}

function quorumText(sets: readonly { size: number; needed: number; live: number }[]): string {
  return `quorum ${sets.map(({ size, needed, live }) => `${needed}/${size} live ${live}`).join(' and ')}`;
}

/** At most `rows` lines. If the nodes need more, the table follows the selection. */
function tableLines(state: TopState, nowMs: number, rows: number, terminal: Terminal): Line[] {
  const { width } = terminal;
  const nodes = shownNodes(state);
  const columns = new Map<string, string[]>();
  for (const [head, cellOf] of Object.entries(columnsOf(state, nowMs, terminal))) {
    const cells = [head, ...nodes.map((node) => String(cellOf(node) ?? '-'))];
    const widest = Math.max(...cells.map(({ length }) => length));
    const padded = cells.map((cell) => (leftAligned.includes(head) ? cell.padEnd(widest) : cell.padStart(widest)));
    columns.set(head, padded);
  }
  const row = (at: number) => [...columns.values()].map((cells) => cells[at]).join('  ');
  for (const [head, figure] of Object.entries(figureOfColumn)) {
    if (state.cluster?.seen.members.every(({ figures }) => figures?.[figure] === undefined)) columns.delete(head);
  }
  for (const head of dropOrder) if (row(0).length >= width) columns.delete(head);
  const selected = selectedNode(state);
  const lines = nodes.map((node, at) => {
    const color = flagsOf(node, state).length === 0 ? undefined : node.reachable ? 'yellow' : 'red';
    return line(`${node === selected ? '>' : ' '}${row(at + 1)}`.trimEnd(), color);
  });
  const head = line(` ${row(0)}`.trimEnd(), 'dim');
  if (lines.length < rows) return [head, ...lines];
  const count = Math.max(1, rows - 2);
  const first = Math.max(0, nodes.findIndex(({ id }) => id === selected?.id) - count + 1);
  const place = line(` nodes ${first + 1} to ${first + count} of ${nodes.length}; up and down scroll`, 'dim');
  return [head, ...lines.slice(first, first + count), place];
}

function columnsOf(state: TopState, nowMs: number, terminal: Terminal): Columns<MemberRow> {
  const formatted = (value: number | null, format: (value: number) => string) => (value === null ? '-' : format(value));
  const members = state.cluster?.seen.members ?? [];
  const measured = Object.entries(vitalColumns)
    .filter(([, [figure]]) => members.some(({ vitals }) => vitals?.[figure] !== undefined))
    .map(([head, [figure, format]]) => {
      const cellOf = (row: MemberRow) =>
        formatted(members.find(({ id }) => id === row.id)?.vitals?.[figure] ?? null, format);
      return [head, cellOf] as const;
    });
  return {
    ...identityColumns(members, false),
    ROLE: ({ role }) => role,
    STATE: ({ progress }) => progress?.state,
    LAG: ({ lag, progress }) => {
      if (progress === null) return lag;
      if (progress.state !== 'snapshot' || progress.snapshotBytesTotal === null) return orUnknown(progress.lag);
      return `${Math.floor(((progress.snapshotBytesSent ?? 0) * 100) / progress.snapshotBytesTotal)}%`;
    },
    '': ({ id }) => lagSparkline(state.timeline, id, nowMs, terminal),
    MATCH: ({ role, progress, log, commit }) => {
      if (progress !== null) return orUnknown(progress.match);
      return log === null ? commit : role === 'leader' ? log.last : null;
    },
    INFL: ({ progress }) => progress && `${progress.inflight}/${progress.inflightMax}`,
    ...Object.fromEntries(measured),
    DB: ({ dbBytes }) => formatted(dbBytes, formatBytes),
    FLAGS: (node) => flagsOf(node, state).join(' '),
  };
}

function panelLines(state: TopState): Line[] | undefined {
  if (state.panel === undefined) return undefined;
  const node = selectedNode(state);
  if (state.cluster === undefined || node === undefined) return [line('no node is shown', 'dim')];
  const lines = state.panel === 'what-if' ? whatIfPanel(node, state.cluster) : nodePanel(node);
  return [...lines].map((text, at) => line(text, at === 0 ? 'bold' : undefined));
}

function* nodePanel(node: MemberRow): Iterable<string> {
  const [uptime, lastSeen, rtt] = [node.uptimeMs, node.lastSeenMs, node.rttMs].map((ms) =>
    orUnknown(ms, formatDuration),
  );
  const [db, free] = [node.dbBytes, node.diskFreeBytes].map((bytes) => orUnknown(bytes, formatBytes));
  const [term, version] = [orUnknown(node.term), orUnknown(node.version)];
  yield `node     ${node.id}  ${node.name}  ${node.address}${node.zone === null ? '' : `  zone ${node.zone}`}`;
  yield `role     ${node.role} (${node.set})   term ${term}   version ${version}   up ${uptime}   ${serviceText(node)}`.trimEnd();
  if (node.log === null && node.progress === null && node.lastSeenMs === null) {
    if (node.quotaBytes !== undefined)
      yield `storage  ${db} of ${orUnknown(node.quotaBytes, formatBytes)}   in use ${orUnknown(node.dbInUseBytes, formatBytes)}`;
    return yield node.error
      ? `error    ${node.error.message}`
      : `log      commit ${orUnknown(node.commit)}   applied ${orUnknown(node.applied)}`;
  }
  yield `log      ${orUnknown(node.log, logText)}`;
  yield `load     ${loadText(node)}`;
  yield `storage  ${db}   disk free ${free}   snapshot ${node.snapshotIndex ?? '-'}`;
  if (node.progress !== null) {
    const { state, match, next, lag, rate, inflight, inflightMax, paused } = node.progress;
    const flow = `${rate}/s   inflight ${inflight}/${inflightMax}${paused ? '   paused' : ''}`;
    yield `tracker  ${state}   match ${orUnknown(match)}   next ${next}   lag ${orUnknown(lag)}   ${flow}`;
  }
  if (node.role !== 'leader') yield `link     last seen ${lastSeen}   rtt ${rtt}`;
  if (node.error !== null) yield `error    ${node.error.message}`;
}

function* whatIfPanel({ id, name, reachable }: MemberRow, { seen }: Assessment): Iterable<string> {
  const words = (ids: readonly MemberId[]) => ids.map((one) => memberWord(one, seen.members));
  const data = toWhatIfData(seen, { down: [id] });
  yield `what if ${name} ${reachable ? 'were down' : 'stays down'}: ${verdictText(data)}`;
  for (const { sets, writes, election, keepsLeader, mayWin, tolerates, minimalCuts } of data.phases) {
    const leader = keepsLeader ? 'the leader stays' : election ? `${words(mayWin)} may be elected` : 'no node can lead';
    yield `  now   ${quorumText(sets)}   writes ${writes ? 'yes' : 'NO'}   ${leader}`;
    if (tolerates !== null)
      yield `        tolerates ${tolerates}   stops if lost: ${describeCuts(minimalCuts.map(words))}`;
  }
  yield `the same as: raftctl what-if --down ${words([id])}`;
}
