import { shellWord } from '../../../base/shell-word.js';
import { formatTime, orUnknown } from '../../../base/units.js';
import { formatBytes, formatDuration } from '../../../base/words.js';
import type { ClusterView, NodeStatus } from '../../../client/index.js';
import { spaceNames } from '../../../client/wire-names.js';
import { statusesOf } from './cluster-data.js';
import type { Rules } from './facts.js';

/** The free space that the disk of a node should have. */
export const diskFreeBytesMin = 1024 ** 3;

/** With less free space, a node gets a warning before it reaches its reserve. */
export function diskFreeBytesWanted(status: NodeStatus | undefined): number {
  return Math.max(diskFreeBytesMin, 2 * (status?.space?.reserveBytes ?? 0));
}

/** The free space of a node's disk, including the pages that its database can reuse. */
export function usableBytesOf(status: NodeStatus | undefined): number | undefined {
  const freeBytes = status?.storage?.diskFreeBytes;
  return freeBytes === undefined ? undefined : freeBytes + (status?.space?.reusableBytes ?? 0);
}

/** Findings about disk space. */
export const diskRules = {
  /** The node decides that its disk is low or full (W_NO_SPACE). W_DISK only warns before that. */
  *diskSpace({ view, members, now }) {
    for (const { id, name, space, spaceSince } of members) {
      const status = view.nodes.find((node) => node.id === id)?.status;
      if (status === undefined) continue;
      const usableBytes = usableBytesOf(status);
      const free = `the disk of ${name} has ${orUnknown(status.storage?.diskFreeBytes ?? null, formatBytes)} free`;
      const history = historyOf(view, status);
      const finding = { id: 'disk' as const, nodes: [id], evidence: [...useOf(status), ...history.evidence] };
      const next = [
        `free some space in ${status.storage?.dataDir} on ${name}`,
        ...history.next,
        ...shrinkAdvice(status),
        ...(status.stateMachine === 'kv' ? ['to see what fills the store: raftctl kv usage'] : []),
      ];
      if (space === 'low' || space === 'full') {
        // It needs room for a second state beside its own. To drop its own first would lose entries that it has acknowledged.
        const isStuck = space === 'full' && view.ledBy !== undefined && view.ledBy.id !== id;
        const replace = `or start a node with a new id and an empty data directory: raftctl member replace ${id} --with HOST:PORT`;
        const effect = space === 'low' ? 'takes no writes as a leader' : 'acknowledges no more entries';
        yield {
          ...finding,
          code: 'W_NO_SPACE',
          severity: 'acts-now',
          what: `${free}: it ${effect}${spaceSince === null ? '' : ` (since ${formatTime(spaceSince)})`}`,
          next: [...next.with(0, `${next[0]}: the node resumes automatically`), ...(isStuck ? [replace] : [])],
          explains: space === 'full' ? ['W_LAG'] : [],
          checks: { storage: 'fail', ...(space === 'full' && { replication: 'fail' }) },
          forMs: spaceSince === null ? null : now.getTime() - Date.parse(spaceSince),
        };
      } else if (usableBytes !== undefined && usableBytes < diskFreeBytesWanted(status)) {
        yield { ...finding, code: 'W_DISK', severity: 'warning', what: free, next, checks: { storage: 'warn' } };
      }
    }
  },
} satisfies Rules;

function freePageBytes(storage: NodeStatus['storage']): number {
  return Math.max(0, (storage?.dbBytes ?? 0) - (storage?.dbUsedBytes ?? Number.POSITIVE_INFINITY));
}

/** Many free pages do not help a node if they are scattered, or if its journal lacks the space. */
function shrinkAdvice({ name, storage, space }: NodeStatus): string[] {
  if (storage === undefined || space === undefined || spaceNames[space.level] === 'ample') return [];
  if (freePageBytes(storage) - (space.pinnedBytes ?? 0) <= space.appendReserveBytes) return [];
  const command = `raftctl offline compact --data-dir ${shellWord(storage.dataDir)} --backup-dir DIR`;
  return [`or stop ${name}, and shrink its file with a DIR on another disk: ${command}`];
}

/** The uses of the disk space of a node. */
function useOf({ storage, space, log, snapshots }: NodeStatus): string[] {
  const { stateBytes, reusableBytes = 0, pinnedBytes = 0 } = space ?? {};
  const database = `the database takes ${orUnknown(storage?.dbBytes ?? null, formatBytes)}`;
  if (stateBytes === undefined) return [database];
  const freeBytes = freePageBytes(storage);
  const fileBytes = snapshots.reduce((sum, { bytes }) => sum + bytes, 0);
  const parts = `state ${formatBytes(stateBytes)}, log ${formatBytes(log?.bytes ?? 0)}, free pages ${formatBytes(freeBytes)}`;
  return [
    `${database}: ${parts}`,
    ...(reusableBytes > 0 ? [`${formatBytes(reusableBytes)} of the free pages count as free space`] : []),
    ...(pinnedBytes > 0 ? [`a running backup or check holds ${formatBytes(pinnedBytes)} of them`] : []),
    ...(fileBytes > 0 ? [`snapshot files take ${formatBytes(fileBytes)}`] : []),
  ];
}

/** The share of old revisions, and how to free them. The leader measures them, and its `--history` counts. */
function historyOf(view: ClusterView, short: NodeStatus): { evidence: string[]; next: string[] } {
  const leader = statusesOf(view).find(({ id, leader }) => id === leader);
  if (leader?.stateMachine !== 'kv' || leader.space?.stateBytes === undefined) return { evidence: [], next: [] };
  const { stateBytes, historyBytes, historyMs } = leader.space;
  const oldBytes = Math.min(stateBytes, historyBytes ?? 0);
  const split = `the store has ${formatBytes(stateBytes - oldBytes)} of live keys and ${formatBytes(oldBytes)} of old revisions`;
  const evidence = historyBytes === undefined ? [] : [split];
  if (historyMs === undefined) return { evidence, next: deletionAdvice(short, leader) };
  const kept =
    historyMs === 0
      ? '--history 0 keeps all old revisions'
      : `--history keeps old revisions for ${formatDuration(historyMs)}`;
  return {
    evidence: [...evidence, `${kept}, deleted keys too`],
    next: ['or restart the nodes without --history: old revisions are then compacted early'],
  };
}

/** Advises a deletion only if one can help. */
function deletionAdvice({ id, space }: NodeStatus, leader: NodeStatus): string[] {
  if (space === undefined || spaceNames[space.level] === 'ample')
    return ['or delete keys: their space is free after an hour, or when writes need it'];
  // A full follower applies no deletion. It takes only a snapshot that fits.
  if (spaceNames[space.level] === 'full' && id !== leader.id) {
    const { snapshotBytesMax } = space;
    return snapshotBytesMax ? [`or delete keys until less than ${formatBytes(snapshotBytesMax)} remain`] : [];
  }
  const { stateBytes = 0, historyBytes = 0 } = leader.space ?? {};
  const { excessBytes = Number.POSITIVE_INFINITY } = space;
  if (excessBytes > stateBytes || excessBytes <= historyBytes) return [];
  return [
    `or delete at least ${formatBytes(excessBytes - historyBytes)} of keys: their old revisions are then compacted`,
  ];
}
