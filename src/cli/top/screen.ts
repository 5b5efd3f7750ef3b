import { type MemberId, memberName, memberWord } from '../../base/member-id.js';
import { formatShare, orUnknown } from '../../base/units.js';
import { formatBytes, formatDuration } from '../../base/words.js';
import { serviceText } from '../../clusters/raftctl/diagnosis/cluster-data.js';
import type { Assessment } from '../../diagnosis/assess.js';
import { isUncertain } from '../../diagnosis/cluster-rules.js';
import { termText } from '../../diagnosis/members.js';
import { configText, type MemberRow, phaseText } from '../../diagnosis/status-data.js';
import { toWhatIfData, verdictText } from '../../diagnosis/what-if.js';
import { describeCuts } from '../../planning/members/words.js';
import { eventLine } from '../status/events.js';
import { identityColumns } from '../status/member-columns.js';
import { loadText, logText } from '../status/nodes.js';
import { escapeControl, type Style } from '../terminal/style.js';
import { type Columns, fitParts, fitSentence } from '../terminal/table.js';
import { commitRate, flagsOf, selectedNode, shownNodes, type TopState } from './state.js';

interface Terminal {
  readonly width: number;
  readonly height: number;
  readonly unicode: boolean;
  readonly style: Style;
}

type Line = readonly [text: string, color?: keyof Style | undefined];

const dayMs = 24 * 3_600_000;
const eventLinesMax = 6;
const panelLinesMax = 8;
const leftAligned = ['NAME', 'ROLE', 'STATE', '', 'FLAGS'];
/** Columns are dropped in this order until the table fits. */
const dropOrder = ['DB', 'INFL', 'CPU', 'APPLY', 'RTT', 'MATCH', 'FSYNC'];
/** The columns that appear only if the kind has this figure. */
const figureOfColumn = {
  STATE: 'progress',
  INFL: 'progress',
  RTT: 'rttMs',
  FSYNC: 'fsyncP99Ms',
  APPLY: 'applyP99Ms',
  DB: 'dbBytes',
  CPU: 'cpuShare',
} as const;

/** Renders a frame that fills the terminal: header, nodes, events or a panel, and the keys. */
export function topScreen(state: TopState, now: Date, terminal: Terminal): string[] {
  const { width, height, style } = terminal;
  const { cluster, panel } = state;
  const header = [...headerLines(state, now, width)];
  const footer = footerText(state, width);
  const bodyHeight = height - header.length - 1;
  const spare = Math.max(1, bodyHeight - (cluster?.data.nodes.length ?? 0) - 3);
  const lowerHeight = panel === 'events' ? bodyHeight : Math.min(spare, panel ? panelLinesMax : eventLinesMax);
  const table = cluster ? tableLines(state, terminal).slice(0, Math.max(0, bodyHeight - lowerHeight)) : [];
  const lower = panelLines(state, width).slice(0, lowerHeight);
  const warnings = warningLines(state, width);
  const gap = Array.from(
    { length: bodyHeight - table.length - lower.length },
    (_, at): Line => warnings[at - 1] ?? [''],
  );
  const lines: Line[] = [...header, ...table, ...gap, ...lower, [footer, 'dim']];
  return lines.slice(0, height).map(([text, color]) => {
    const visible = escapeControl(text).slice(0, width);
    return color ? style[color](visible) : visible;
  });
}

function* headerLines(state: TopState, now: Date, width: number): Iterable<Line> {
  const { cluster, problem, events } = state;
  const clock = state.paused ? 'PAUSED' : now.toTimeString().slice(0, 8);
  if (problem !== undefined) return yield [`! ${problem.message}   ${clock}`, 'red'];
  if (cluster === undefined) return yield [`looking for the cluster   ${clock}`, 'bold'];
  const { seen, health, causes } = cluster;
  const { leader, config, quorum, nodes, change, changeState } = cluster.data;
  const name = `${seen.cluster.name} ${seen.cluster.id.slice(0, 8)}`.trim();
  const leads =
    leader &&
    `${termText(leader.term, '')}  leader ${memberName(leader.id, seen.members)} ${leader.forMs === null ? '' : formatDuration(leader.forMs)}`.trim();
  const color = ({ healthy: 'bold', degraded: 'yellow', unavailable: 'red' } as const)[health];
  yield [
    `${name}  ${isUncertain(seen) ? 'unknown' : health}  ${leads ?? 'no leader'}  ${phaseText(config)}  ${clock}`,
    color,
  ];

  const elections = events.filter(({ type, ts }) => type === 'leader' && ts && now.getTime() - Date.parse(ts) < dayMs);
  const snapshots = nodes.filter(({ progress }) => progress?.state === 'snapshot');
  const figures = [
    `${quorumText(quorum.sets)}  margin ${marginText(quorum)}`,
    `warnings ${causes.length}`,
    `${orUnknown(commitRate(state), (rate) => rate.toFixed(rate < 10 ? 1 : 0))} entries/s`,
    ...(state.lacksEvents ? [] : [`elections/24h ${elections.length}`]),
    ...(snapshots.length > 0 ? [`snapshots ${snapshots.length}`] : []),
  ];
  // Figures that do not fit are left out whole.
  yield [fitParts(figures, width, '  ', '').split('\n')[0] ?? ''];
  if (state.showConfig) yield [configText(config, (id) => memberWord(id, seen.members))];
  if (change) yield [`! change ${change} ${changeState?.phase ?? 'runs'}: ${changeState?.text ?? ''}`, 'yellow'];
}

/** The keys. If they do not fit, the least important ones are left out. */
function footerText({ paused, sort, filter }: TopState, width: number): string {
  const keys = [`[s]ort ${sort}`, `[f]ilter ${filter}`, '[enter] node', '[w]hat-if', '[c]onfig', '[e]vents'];
  const last = ' [p]ause [q]uit';
  return fitParts(paused ? ['PAUSED ', ...keys] : keys, width - last.length, ' ', '').split('\n')[0] + last;
}

function warningLines({ cluster }: TopState, width: number): Line[] {
  const lines = cluster?.causes.flatMap(({ what }) => fitSentence(`! ${escapeControl(what)}`, width, '  ').split('\n'));
  return lines?.map((text) => [text, 'yellow']) ?? [];
}

function marginText({ available, tolerates, state, unknown }: Assessment['data']['quorum']): string {
  if (!available) return state === 'lost' ? 'none' : '?';
  return unknown.length > 0 ? `>=${tolerates}` : String(tolerates);
}

function quorumText(sets: readonly { size: number; needed: number; live: number }[]): string {
  return `quorum ${sets.map(({ size, needed, live }) => `${needed}/${size} live ${live}`).join(' and ')}`;
}

function tableLines(state: TopState, { unicode, width }: Terminal): Line[] {
  const nodes = shownNodes(state);
  const columns = new Map<string, string[]>();
  for (const [head, cellOf] of Object.entries(columnsOf(state, unicode))) {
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
  const rows = nodes.map((node, at): Line => {
    const text = `${node === selectedNode(state) ? '>' : ' '}${row(at + 1)}`.trimEnd();
    return flagsOf(node, state).length === 0 ? [text] : [text, node.reachable ? 'yellow' : 'red'];
  });
  return [[` ${row(0)}`.trimEnd(), 'dim'], ...rows];
}

function columnsOf(state: TopState, unicode: boolean): Columns<MemberRow> {
  const formatted = (value: number | null, format: (value: number) => string) => (value === null ? '-' : format(value));
  return {
    ...identityColumns(state.cluster?.seen.members ?? [], false),
    ROLE: ({ role }) => role,
    STATE: ({ progress }) => progress?.state,
    LAG: ({ lag, progress }) => {
      if (progress === null) return lag;
      if (progress.state !== 'snapshot' || progress.snapshotBytesTotal === null) return orUnknown(progress.lag);
      return `${Math.floor(((progress.snapshotBytesSent ?? 0) * 100) / progress.snapshotBytesTotal)}%`;
    },
    '': ({ id, progress, lag }) =>
      sparkline(((progress?.recentActive ?? lag !== null) && state.lags.get(id)) || [], unicode ? '▁▂▃▅▇' : '_.-=#'),
    MATCH: ({ role, progress, log, commit }) => {
      if (progress !== null) return orUnknown(progress.match);
      return log === null ? commit : role === 'leader' ? log.last : null;
    },
    INFL: ({ progress }) => progress && `${progress.inflight}/${progress.inflightMax}`,
    RTT: ({ rttMs }) => formatted(rttMs, formatDuration),
    FSYNC: ({ fsyncP99Ms }) => formatted(fsyncP99Ms, formatDuration),
    APPLY: ({ applyP99Ms }) => formatted(applyP99Ms, formatDuration),
    DB: ({ dbBytes }) => formatted(dbBytes, formatBytes),
    CPU: ({ cpuShare }) => formatted(cpuShare, formatShare),
    FLAGS: (node) => flagsOf(node, state).join(' '),
  };
}

function sparkline(samples: readonly number[], bars: string): string {
  const highest = Math.max(...samples, 1);
  return samples.map((value) => bars[Math.ceil((value / highest) * (bars.length - 1))]).join('');
}

function eventLines({ events, lacksEvents }: TopState, width: number): Line[] {
  if (lacksEvents) return [['events  this cluster keeps no history', 'dim']];
  if (events.length === 0) return [['events  none yet', 'dim']];
  return events.toReversed().flatMap((event, at) => {
    const text = fitSentence(`${at === 0 ? 'events  ' : '        '}${eventLine(event)}`, width, ' '.repeat(10));
    return text.split('\n').map((line): Line => [line]);
  });
}

function panelLines(state: TopState, width: number): Line[] {
  if (state.panel === undefined || state.panel === 'events') return eventLines(state, width);
  const node = selectedNode(state);
  if (state.cluster === undefined || node === undefined) return [['no node is shown', 'dim']];
  const lines = state.panel === 'what-if' ? whatIfPanel(node, state.cluster) : nodePanel(node);
  return [...lines].map((text, at) => [text, at === 0 ? 'bold' : undefined]);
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
