import { RaftctlError } from '../../base/errors.js';
import { compareIds, type MemberId } from '../../base/member-id.js';
import { describeLoss, lossHint } from '../../base/peer-facts.js';
import { formatOffset, formatShare, orUnknown } from '../../base/units.js';
import { formatBytes, formatDuration } from '../../base/words.js';
import type { Client, GetLogInfoResponse, NodeStatus, SnapshotInfo } from '../../client/index.js';
import { getLogInfo } from '../../client/log.js';
import { roleName } from '../../client/wire-names.js';
import { type NodeData, serviceText, toLoadData, toLogData } from '../../clusters/raftctl/diagnosis/cluster-data.js';
import { flapsText } from '../../clusters/raftctl/diagnosis/network-rules.js';
import type { MemberRow } from '../../diagnosis/status-data.js';
import { configText, toConfigData } from '../../model/configuration.js';
import { filledColumns, identityColumns } from '../../operations/members/member-columns.js';
import { factsText } from '../../output/style.js';
import { type Columns, renderColumns, renderTable, type TableOptions } from '../../output/table.js';
import { closest } from '../command/errors.js';

/** The output of `node show`: one node's own view. */
export async function nodeOutput(status: NodeStatus, client: Client, options: TableOptions) {
  // A node that cannot describe its log is still worth showing.
  const log = await getLogInfo(client.context, status.id).catch(() => undefined);
  const data = toNodeDetailData(status, log);
  return { data, text: () => nodeDetailText(data, options), names: [`node/${data.id}`] };
}

function toNodeDetailData(status: NodeStatus, log: GetLogInfoResponse | undefined) {
  const { term = 0, vote = 0, commit = 0 } = status.hardState ?? {};
  return {
    id: status.id,
    name: status.name,
    address: status.address,
    version: status.version,
    stateMachine: status.stateMachine,
    uptimeMs: status.uptimeMs,
    hardState: { term, vote: vote || null, commit },
    softState: { lead: status.leader || null, role: roleName(status) },
    drained: status.drained ?? false,
    electionsPaused: status.electionsPaused ?? false,
    /** Time until it may campaign again after a step-down. */
    cooldownMs: status.cooldownMs ?? null,
    config: status.confState === undefined ? null : toConfigData(status.configIndex, status.confState, status.change),
    log: {
      ...toLogData(status.log),
      snapshot: log?.snapshotIndex ? { index: log.snapshotIndex, term: log.snapshotTerm } : null,
      terms: log?.terms ?? null,
    },
    applied: status.log?.applied ?? 0,
    lost: status.lost ?? null,
    storage: status.storage ?? null,
    ...toLoadData(status),
    /** Without mapped files. */
    memoryBytes: status.load?.memoryBytes ?? null,
    snapshots: status.snapshots.map(toSnapshotData),
    links: status.links.map(({ id, address, connected, lastSeenMs = null, rttMs = null, error, dialError, flaps }) => {
      const problem = dialError ? `a new connection fails: ${dialError}` : error || (flaps && flapsText(flaps));
      return { id, address, connected, lastSeenMs, rttMs, error: problem || null };
    }),
  };
}

/** A snapshot in JSON output. */
export type SnapshotData = ReturnType<typeof toSnapshotData>;

/** Converts a snapshot. `checksum` is the CRC-32 of the file. */
export function toSnapshotData({ index, term, bytes, createdMs, checksum }: SnapshotInfo) {
  const createdAt = new Date(createdMs).toISOString();
  return { index, term, bytes, createdAt, checksum: checksum.toString(16).padStart(8, '0') };
}

async function nodeDetailText(data: ReturnType<typeof toNodeDetailData>, options: TableOptions): Promise<string> {
  const { hardState: hard, softState: soft, log, storage } = data;
  const facts: [string, string][] = [
    ['NODE', `${data.id}  ${data.name}  ${data.address}`],
    ['ROLE', `${soft.role}   term ${hard.term}   leader ${soft.lead ?? '-'}   vote ${hard.vote ?? '-'}`],
    ['CONFIG', data.config === null ? 'none: not bootstrapped' : configText(data.config)],
    ['LOG', logText(log)],
  ];
  if (log.terms?.length) facts.push(['TERMS', log.terms.map((t) => `${t.term}: ${t.first}..${t.last}`).join('   ')]);
  if (log.snapshot) facts.push(['SNAPSHOT', `${log.snapshot.index}, term ${log.snapshot.term}`]);
  facts.push(['MACHINE', data.stateMachine], ['VERSION', `${data.version}   up ${formatDuration(data.uptimeMs)}`]);
  const restriction = restrictionText(data);
  if (restriction) facts.push(['SERVICE', restriction]);
  if (data.lost) facts.push(['LOST', `${describeLoss(data.name, data.lost)}: ${lossHint(data.id, data.lost)}`]);
  if (storage) {
    const used = `${formatBytes(storage.dbBytes)} of ${formatBytes(storage.mapBytes)} map`;
    facts.push([
      'STORAGE',
      `${storage.dataDir}   ${used}   disk free ${orUnknown(storage.diskFreeBytes, formatBytes)}`,
    ]);
  }
  facts.push(['LOAD', `${loadText(data)}   memory ${orUnknown(data.memoryBytes, formatBytes)}`]);
  if (data.links.length === 0) return factsText(facts);

  const rows = data.links.map(({ id, address, connected, lastSeenMs, rttMs, error }) => {
    const times = [lastSeenMs, rttMs].map((ms) => orUnknown(ms, formatDuration));
    return [String(id), address, connected ? 'up' : 'DOWN', ...times, error ?? '-'];
  });
  const links = await renderTable(['PEER', 'ADDRESS', 'LINK', 'LAST-SEEN', 'RTT', 'ERROR'], rows, options);
  return `${factsText(facts)}\n\n${links}`;
}

/** Why the node does not campaign; empty if it may. */
function restrictionText(node: ReturnType<typeof toNodeDetailData>): string {
  const service = serviceText(node);
  if (service !== '' || !node.cooldownMs) return service;
  return `has stepped down, and does not campaign for another ${formatDuration(node.cooldownMs)}`;
}

/** `2..8   commit 8   applied 8   446 B`. */
export function logText({ first, last, commit, applied, bytes }: ReturnType<typeof toLogData>): string {
  return `${first}..${last}   commit ${commit}   applied ${applied}   ${formatBytes(bytes)}`;
}

/** `fsync p99 1.1ms   apply p99 0.3ms   cpu 18%`. */
export function loadText({ fsyncP99Ms, applyP99Ms, cpuShare }: ReturnType<typeof toLoadData>): string {
  const [fsync, apply] = [fsyncP99Ms, applyP99Ms].map((ms) => orUnknown(ms, formatDuration));
  return `fsync p99 ${fsync}   apply p99 ${apply}   cpu ${orUnknown(cpuShare, formatShare)}`;
}

type ListedNode = NodeData | MemberRow;

/** The table of `node list`: each node's own view. */
export function nodeListText(nodes: readonly ListedNode[], wide: boolean, options: TableOptions): Promise<string> {
  const columns: Columns<ListedNode> = {
    ...identityColumns(nodes, wide),
    ROLE: ({ reachable, role }) => (reachable ? role : 'unreachable'),
    TERM: ({ term }) => term,
    COMMIT: ({ commit }) => commit,
    APPLIED: ({ applied }) => applied,
    'LOG-FIRST': ({ log }) => log?.first,
    'LOG-LAST': ({ log }) => log?.last,
    DB: ({ dbBytes }) => orUnknown(dbBytes, formatBytes),
    FREE: ({ diskFreeBytes }) => orUnknown(diskFreeBytes, formatBytes),
    VERSION: ({ version }) => version,
    ...(wide && {
      'FSYNC-P99': ({ fsyncP99Ms }) => orUnknown(fsyncP99Ms, formatDuration),
      'APPLY-P99': ({ applyP99Ms }) => orUnknown(applyP99Ms, formatDuration),
      CPU: ({ cpuShare }) => orUnknown(cpuShare, formatShare),
      CLOCK: ({ clockAheadMs }) => orUnknown(clockAheadMs, formatOffset),
    }),
  };
  // raftctl's own nodes, whose ids are numbers, have every figure.
  const shown = nodes.some(({ id }) => typeof id === 'number') ? columns : filledColumns(columns, nodes);
  return renderColumns(shown, nodes, options, wide ? [] : ['LOG-FIRST', 'LOG-LAST', 'DB', 'FREE', 'VERSION']);
}

type SortFacts = Pick<MemberRow, 'id' | 'role' | 'lag' | 'zone'>;

/**
 * Sorts rows of nodes by a field, or by `leader-last`, `lag` or `zone`. Ties go by id, and unknown values come last.
 * @throws RaftctlError E_USAGE for an unknown key
 */
export function sortRows<Row extends { id: MemberId }>(
  rows: readonly Row[],
  key: string | undefined,
  nodes: readonly SortFacts[],
) {
  if (key === undefined) return rows;
  const fieldsOf = (row: Row) => {
    const { role, lag = null, zone = null } = nodes.find(({ id }) => id === row.id) ?? {};
    const derived = { 'leader-last': role === 'leader', lag, zone };
    const fields = Object.entries({ ...row, ...derived });
    return new Map<string, unknown>(fields.filter(([, value]) => value === null || typeof value !== 'object'));
  };
  const keys = [...new Set(rows.flatMap((row) => [...fieldsOf(row).keys()]))].sort();
  if (rows.length === 0 || keys.includes(key)) {
    return rows.toSorted(
      (a, b) => compare(fieldsOf(a).get(key) ?? null, fieldsOf(b).get(key) ?? null) || compareIds(a.id, b.id),
    );
  }
  const near = closest(key, keys);
  throw new RaftctlError('E_USAGE', `--sort-by: there is no field "${key}"`, {
    facts: [`there are: ${keys.join(', ')}`],
    ...(near && { hint: `did you mean ${near}?` }),
  });
}

function compare<Value extends NonNullable<unknown>>(a: Value | null, b: Value | null): number {
  if (a === b) return 0;
  return b === null || (a !== null && a < b) ? -1 : 1;
}
