import { orUnknown } from '../../base/units.js';
import { counted, formatBytes, formatDuration } from '../../base/words.js';
import type { Assessment } from '../../diagnosis/assess.js';
import { type ClusterStatusData, type NodeData, nameOf } from '../../diagnosis/cluster-data.js';
import { configText } from '../../diagnosis/configuration.js';
import type { Finding } from '../../diagnosis/finding.js';
import { describeCuts } from '../../planning/members/words.js';
import { escapeControl, type Style } from '../terminal/style.js';
import { type Columns, fitParts, fitSentence, renderColumns, type TableOptions } from '../terminal/table.js';
import { logText } from './nodes.js';

interface ScreenOptions extends TableOptions {
  readonly style: Style;
  readonly wide: boolean;
  /** Whether to suggest the next commands. */
  readonly hints: boolean;
}

const indent = ' '.repeat(9);
const nextCommandsMax = 3;

/** The output of `status`. Its warnings are the findings; `../findings/assess.ts` says how to add one. */
export function statusScreen(cluster: Assessment, options: ScreenOptions) {
  return {
    data: { health: cluster.health, ...cluster.data },
    warnings: cluster.findings.map(({ code, what, nodes = [] }) => ({ code, message: `${what}.`, nodes })),
    names: cluster.data.nodes.map(({ id }) => `node/${id}`),
    text: async () => {
      const table = await (cluster.view.etcd ? quotaTable : nodeTable)(cluster.data, options);
      return [header(cluster, options), table, warningsText(cluster.causes, options)].filter(Boolean).join('\n\n');
    },
  };
}

function header({ view, data, health }: Assessment, { style, width, wide }: ScreenOptions): string {
  const { leader, change } = data;
  const wrap = (line: string) => fitParts(escapeControl(line).split('   '), width, '   ', indent);
  const color = { healthy: String, degraded: style.yellow, unavailable: style.red }[health];
  const name = escapeControl(`${view.name}  ${view.clusterId}`.trim());
  const top = fitParts([`CLUSTER  ${name}`, `HEALTH  ${color(health)}`], width, '   ', '');
  const since = !view.leader
    ? ', does not answer here'
    : typeof leader?.forMs === 'number'
      ? `, for ${formatDuration(leader.forMs)}`
      : '';
  const leads = leader ? `${escapeControl(nameOf(leader.id, view))}, term ${leader.term}${since}` : style.red('none');
  const oneLine = fitParts([top, `LEADER  ${leads}`], width, '   ', '');
  const timing = `election ${data.electionTimeoutMs ?? 0}ms   heartbeat ${data.heartbeatIntervalMs ?? 0}ms`;
  return [
    oneLine.includes('\n') ? `${top}\nLEADER   ${leads}` : oneLine,
    data.preferredZone !== null && wrap(`ZONE     ${data.preferredZone} is preferred for the leader`),
    !view.etcd && wrap(`CONFIG   ${configText(data.config)}${change === null ? '' : `   change ${change} is running`}`),
    fitSentence(`QUORUM   ${quorumText(data.quorum)}`, width, indent),
    !view.etcd && wrap(`LOG      ${logText(data.log)}`),
    ...(wide && !view.etcd
      ? [wrap(`MACHINE  ${orUnknown(data.stateMachine)}   incarnation ${view.incarnation}   ${timing}`)]
      : []),
  ]
    .filter(Boolean)
    .join('\n');
}

/** `needs 2 of 3, live 2 -> tolerates 0 more failures (1 when all are up)`. */
function quorumText({ sets, available, tolerates, toleratesNominal, minimalCuts }: ClusterStatusData['quorum']) {
  const isJoint = sets.length > 1;
  const needs = sets
    .map(({ name, size, needed, live }) => `${isJoint ? `${name} ` : ''}needs ${needed} of ${size}, live ${live}`)
    .join(' and ');
  if (!available) return `${needs} -> no majority: writes have stopped`;
  const condition = sets.every(({ live, size }) => live === size) ? 'at best' : 'when all are up';
  const nominal = tolerates === toleratesNominal ? '' : ` (${toleratesNominal} ${condition})`;
  const cuts = isJoint ? `   stops if lost: ${describeCuts(minimalCuts)}` : '';
  return `${needs} -> tolerates ${counted(tolerates, 'more failure')}${nominal}${cuts}`;
}

function nodeTable({ nodes, config, log, preferredZone }: ClusterStatusData, options: ScreenOptions): Promise<string> {
  const leads = ({ reachable, role }: NodeData) => reachable && role === 'leader';
  // Only the leader tracks replication. Without it, the table shows how far each node has come.
  const isTracked = nodes.some(leads);
  const columns: Columns<NodeData> = {
    ID: ({ id }) => id,
    NAME: ({ name }) => name,
    ROLE: ({ role }) => role,
    ...(preferredZone !== null && { ZONE: ({ zone }) => zone ?? '-' }),
    ...(config.joint && { SET: ({ set }) => set }),
    ...(isTracked && { STATE: ({ progress }) => progress?.state ?? '-' }),
    ADDRESS: ({ address }) => address,
    ...(isTracked && {
      MATCH: (node) => (leads(node) ? log.last : node.progress?.match),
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

/** The table for a cluster that reports quotas, but not the leader's trackers. */
function quotaTable({ nodes, log }: ClusterStatusData, options: ScreenOptions): Promise<string> {
  const size = (bytes: number | null | undefined) => orUnknown(bytes, formatBytes).replace(/(?:\.0)? (.).*/, '$1');
  const columns: Columns<NodeData> = {
    ID: ({ id }) => id,
    NAME: ({ name, role }) => (role === 'not started' ? '-' : name),
    ROLE: ({ role, set }) => (role === 'follower' || role === 'unknown' ? set : role),
    INDEX: ({ applied }) => applied,
    LAG: ({ applied }) => orUnknown(applied, (index) => String(Math.max(0, log.commit - index))),
    DB: ({ dbBytes }) => size(dbBytes),
    'IN-USE': ({ dbInUseBytes }) => size(dbInUseBytes),
    QUOTA: ({ quotaBytes }) => size(quotaBytes),
    VERSION: ({ version }) => version,
    ADDRESS: ({ address }) => address || '-',
    ...(options.wide && {
      TERM: ({ term }) => term,
      FSYNC: ({ fsyncP99Ms }) => orUnknown(fsyncP99Ms, formatDuration),
      UPTIME: ({ uptimeMs }) => orUnknown(uptimeMs || null, formatDuration),
    }),
  };
  return renderColumns(columns, nodes, options, ['INDEX', 'IN-USE', 'VERSION', 'ADDRESS']);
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
