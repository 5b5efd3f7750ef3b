import { memberName, memberWord } from '../../base/member-id.js';
import { orUnknown } from '../../base/units.js';
import { formatBytes, formatDuration } from '../../base/words.js';
import type { Assessment } from '../../diagnosis/assess.js';
import { cannotTellText, isUncertain, toleranceText } from '../../diagnosis/cluster-rules.js';
import { answers, cannotBeAsked, leaderOf, termText } from '../../diagnosis/members.js';
import { type MemberRow, withDetails } from '../../diagnosis/status-data.js';
import { configText } from '../../model/configuration.js';
import type { Finding } from '../../model/observation.js';
import { filledColumns, identityColumns, livenessText } from '../../operations/members/member-columns.js';
import { escapeControl, type Style } from '../../output/style.js';
import { type Columns, fitParts, fitSentence, renderColumns, type TableOptions } from '../../output/table.js';
import { describeCuts } from '../../planning/members/words.js';
import { notCheckedLine } from '../health/not-checked.js';
import { logText } from './nodes.js';

interface ScreenOptions extends TableOptions {
  readonly style: Style;
  readonly wide: boolean;
  /** Whether to suggest the next commands. */
  readonly hints: boolean;
}

const indent = ' '.repeat(9);
const nextCommandsMax = 3;

/** The output of `status`. Its warnings are the findings; `src/diagnosis/assess.ts` says how to add one. */
export function statusScreen(cluster: Assessment, options: ScreenOptions) {
  const { seen, data, causes } = cluster;
  return {
    ...statusData(cluster),
    names: data.nodes.flatMap(({ id }) =>
      seen.members.some((one) => one.id === id && one.role === 'none') ? [] : `node/${id}`,
    ),
    text: async () => {
      const hasTrackers = seen.members.some(({ figures }) => figures?.progress !== undefined);
      const table = await (hasTrackers ? trackerTable : memberTable)(cluster, options);
      const below = [warningsText(causes, options), notCheckedLine(seen.notChecked, options.width)];
      return [header(cluster, options), table, ...below].filter(Boolean).join('\n\n');
    },
  };
}

/** `data` and `warnings` of the document. */
export function statusData({ seen, data, health, findings }: Assessment) {
  return {
    data: { health, ...withDetails(data, seen) },
    warnings: findings.map(({ code, what, nodes = [] }) => ({ code, message: `${what}.`, nodes })),
  };
}

function header(cluster: Assessment, { style, width, wide }: ScreenOptions): string {
  const { seen, data, health } = cluster;
  const { change, log, stateMachine } = data;
  const wrap = (line: string) => fitParts(escapeControl(line).split('   '), width, '   ', indent);
  const color = { healthy: String, degraded: style.yellow, unavailable: style.red }[health];
  const name = escapeControl(`${seen.cluster.name}  ${seen.cluster.id}`.trim());
  const verdict = color(isUncertain(seen) ? 'unknown' : health);
  const top = fitParts([`CLUSTER  ${name}`, `HEALTH  ${verdict}`], width, '   ', '');
  const leads = leaderText(cluster) ?? style.red(isUncertain(seen) ? 'unknown' : 'none');
  const oneLine = fitParts([`CLUSTER  ${name}`, `HEALTH  ${verdict}`, `LEADER  ${leads}`], width, '   ', '');
  // A long name takes a line of its own.
  const lines = top.includes('\n') ? `CLUSTER  ${name}\nHEALTH   ${verdict}` : top;
  const timing = `election ${data.electionTimeoutMs ?? 0}ms   heartbeat ${data.heartbeatIntervalMs ?? 0}ms`;
  const machine = `MACHINE  ${orUnknown(stateMachine)}   incarnation ${seen.cluster.incarnation}   ${timing}`;
  return [
    oneLine.includes('\n') ? `${lines}\nLEADER   ${leads}` : oneLine,
    data.preferredZone !== null && wrap(`ZONE     ${data.preferredZone} is preferred for the leader`),
    seen.figures?.config &&
      wrap(`CONFIG   ${configText(data.config)}${change === null ? '' : `   change ${change} is running`}`),
    fitSentence(`QUORUM   ${escapeControl(quorumText(cluster))}`, width, indent),
    log && wrap(`LOG      ${logText(log)}`),
    wide && seen.figures?.stateMachine !== undefined && wrap(machine),
  ]
    .filter(Boolean)
    .join('\n');
}

/** `n1, term 7, for 30s` */
function leaderText({ seen }: Assessment): string | undefined {
  if (seen.leader === undefined) return undefined;
  const { id, term, forMs } = seen.leader;
  const member = leaderOf(seen);
  const isSilent = member === undefined || !(answers(member) || cannotBeAsked(member));
  const since = isSilent ? ', does not answer here' : forMs === undefined ? '' : `, for ${formatDuration(forMs)}`;
  return `${escapeControl(memberName(id, seen.members))}${termText(term)}${since}`;
}

/** `needs 2 of 3, live 2 -> tolerates 0 more failures (1 when all are up)`. */
function quorumText({ seen, data: { quorum } }: Assessment): string {
  const { sets, available, tolerates, toleratesNominal, minimalCuts, unknown } = quorum;
  if (seen.isPartial) return `the voters are not known -> ${cannotTellText}`;
  const isJoint = sets.length > 1;
  const counts = sets
    .map(({ name, size, needed, live }) => `${isJoint ? `${name} ` : ''}needs ${needed} of ${size}, live ${live}`)
    .join(' and ');
  const needs = unknown.length === 0 ? counts : `${counts}, unknown ${unknown.length}`;
  if (isUncertain(seen) || (!available && seen.quorum === 'unknown')) return `${needs} -> ${cannotTellText}`;
  if (!available) return `${needs} -> no majority: writes have stopped`;
  const condition = sets.every(({ live, size }) => live === size) ? 'at best' : 'when all are up';
  const nominal = tolerates === toleratesNominal || unknown.length > 0 ? '' : ` (${toleratesNominal} ${condition})`;
  const cuts = minimalCuts.map((cut) => cut.map((id) => memberWord(id, seen.members)));
  return `${needs} -> ${toleranceText(quorum, 'more failure')}${nominal}${isJoint ? `   stops if lost: ${describeCuts(cuts)}` : ''}`;
}

/** The table for a cluster whose leader shows its progress trackers. */
function trackerTable({ data: { nodes, config, log, preferredZone } }: Assessment, options: ScreenOptions) {
  const leads = ({ reachable, role }: MemberRow) => reachable && role === 'leader';
  // Only the leader tracks replication. Without it, the table shows how far each node has come.
  const isTracked = nodes.some(leads);
  const columns: Columns<MemberRow> = {
    ID: ({ id }) => id,
    NAME: ({ name }) => name,
    ROLE: ({ role }) => role,
    ...(preferredZone !== null && { ZONE: ({ zone }) => zone ?? '-' }),
    ...(config.joint && { SET: ({ set }) => set }),
    ...(isTracked && { STATE: ({ progress }) => progress?.state ?? '-' }),
    ADDRESS: ({ address }) => address,
    // After a restore an index has 14 digits, which would crowd out the other columns. The lag says the same.
    ...(isTracked &&
      (options.wide || (log?.last ?? 0) < 1e9) && {
        MATCH: (node) => (leads(node) ? log?.last : node.progress?.match),
      }),
    ...(isTracked && {
      LAG: (node) => (leads(node) ? 0 : node.progress?.lag),
      'LAST-SEEN': (node) => (leads(node) ? '-' : orUnknown(node.lastSeenMs, formatDuration)),
      RTT: (node) => (leads(node) || !node.reachable ? '-' : orUnknown(node.rttMs, formatDuration)),
    }),
    ...(!isTracked && { TERM: ({ term }) => term, COMMIT: ({ commit }) => commit }),
    DB: ({ dbBytes }) => orUnknown(dbBytes, formatBytes),
    VERSION: ({ version }) => version,
    ...(options.wide && {
      NEXT: ({ progress }) => progress?.next ?? '-',
      INFLIGHT: ({ progress }) => (progress ? `${progress.inflight}/${progress.inflightMax}` : '-'),
      TERM: ({ term }) => term,
      COMMIT: ({ commit }) => commit,
      APPLIED: ({ applied }) => applied,
      SNAPSHOT: ({ snapshotIndex }) => snapshotIndex ?? '-',
      ZONE: ({ zone }) => zone ?? '-',
      UPTIME: ({ uptimeMs }) => orUnknown(uptimeMs, formatDuration),
    }),
  };
  return renderColumns(columns, nodes, options, ['STATE', 'MATCH', 'LAST-SEEN', 'RTT', 'COMMIT', 'DB', 'VERSION']);
}

/** The table for any other cluster. It has the columns of which some member has a value. */
function memberTable({ seen, data: { nodes } }: Assessment, options: ScreenOptions): Promise<string> {
  const size = (bytes: number | null | undefined) =>
    typeof bytes === 'number' ? formatBytes(bytes).replace(/(?:\.0)? (.).*/, '$1') : null;
  const time = (ms: number | null) => (ms ? formatDuration(ms) : null);
  const columns: Columns<MemberRow> = {
    ...identityColumns(seen.members, options.wide),
    ROLE: ({ role, set }) => (role === 'follower' || role === 'unknown' ? set : role),
    ...(nodes.some(({ reachable }) => !reachable) && { STATUS: livenessText }),
    INDEX: ({ applied }) => applied,
    ...(nodes.some(({ applied, role, lag }) => applied !== null || (role !== 'leader' && lag !== null)) && {
      LAG: ({ lag }) => lag,
    }),
    DB: ({ dbBytes }) => size(dbBytes),
    'IN-USE': ({ dbInUseBytes }) => size(dbInUseBytes),
    QUOTA: ({ quotaBytes }) => size(quotaBytes),
    ZONE: ({ zone }) => zone,
    VERSION: ({ version }) => version,
    ADDRESS: ({ address }) => address || '-',
    ...(options.wide && {
      TERM: ({ term }) => term,
      UPTIME: ({ uptimeMs }) => time(uptimeMs),
    }),
  };
  return renderColumns(filledColumns(columns, nodes), nodes, options, [
    'INDEX',
    'IN-USE',
    'QUOTA',
    'ZONE',
    'VERSION',
    'ADDRESS',
  ]);
}

function warningsText(findings: readonly Finding[], { style, width, hints }: ScreenOptions): string {
  const lines = findings.flatMap(({ code, what, evidence = [] }) => [
    fitSentence(`${style.yellow('!')} ${escapeControl(what)}.`, width, '  '),
    ...(code === 'W_NO_LEADER' ? evidence : []).map((line) => fitSentence(`  ${escapeControl(line)}`, width, '    ')),
  ]);
  const [first, ...others] = hints ? nextCommands(findings).map(escapeControl) : [];
  if (first !== undefined) lines.push(fitParts([`  next: ${first}`, ...others], width, ' · ', '        '));
  return lines.join('\n');
}

/** The first step of each finding. If that step is not a command, `doctor` explains it. */
function nextCommands(findings: readonly Finding[]): string[] {
  const steps = findings.flatMap(({ next }) => next?.[0] ?? []);
  const commands = steps.map((step) => (step.startsWith('raftctl ') ? step : 'raftctl doctor'));
  return [...new Set(commands)].slice(0, nextCommandsMax);
}
