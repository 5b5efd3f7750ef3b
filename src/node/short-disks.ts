import { SpaceLevel } from '../gen/raftctl/v1/member.js';
import type { NodeContext } from './context.js';
import { historyBytesMin } from './health/disk-space.js';

/** With less to gain, a short disk keeps its log and its snapshot files. */
export const TRIMMED_BYTES_MIN = 4 * 1024 * 1024;

/** The need of a voter whose disk is short. */
export interface Shortage {
  /** By this much the state should shrink. */
  readonly missingBytes: number;
  /** A smaller history is of no use to the voter. */
  readonly historyBytesMin: number;
  /** If set, no history is of use to it unless the live keys take less than this. */
  readonly liveBytesMax?: number;
}

/** The shortages of all voters, as the leader sees them. */
export function shortagesOf(context: NodeContext): Shortage[] {
  const { store, transport } = context.options;
  const ofPeers = transport.links().flatMap(({ id, space, spaceNeed }): Shortage[] => {
    if (spaceNeed === undefined || !context.isVoter(id)) return [];
    if (space !== SpaceLevel.FULL) return [spaceNeed];
    // A full node applies no compaction. It gains only from a snapshot, and the smallest one leaves it the most space.
    const { stateBytes: missingBytes } = store.snapshots;
    const { snapshotBytesMax: liveBytesMax } = spaceNeed;
    if (liveBytesMax === 0) return [];
    return [{ missingBytes, historyBytesMin: historyBytesMin(missingBytes - liveBytesMax), liveBytesMax }];
  });
  const own = { missingBytes: context.space.need?.missingBytes ?? 0, historyBytesMin: context.space.historyBytesMin };
  return [own, ...ofPeers].filter(({ missingBytes }) => missingBytes > 0);
}

/**
 * The index up to which a node that is short of space should compact its log now, if any. It keeps entries for absent
 * members only if it has no space for the snapshot that they would need instead.
 */
export function trimIndex(context: NodeContext): number | undefined {
  const { id, store } = context.options;
  if (store.logBytes < TRIMMED_BYTES_MIN) return undefined;
  const canSnapshot = context.space.fitsSnapshot(store.snapshots.stateBytes);
  if (canSnapshot && !context.space.isShort) return undefined;
  const needed = context.members.flatMap((member) => {
    const link = context.linkTo(member.id);
    const isServed = context.isLeader && link?.connected && link.space !== SpaceLevel.FULL;
    if (member.id === id || (canSnapshot && !isServed)) return [];
    const progress = context.isLeader ? context.core.raft.tracker.progress.get(member.id) : undefined;
    return progress === undefined ? (link?.commit ?? 0) : Math.max(progress.matched, progress.pendingSnapshot);
  });
  const index = Math.min(store.flushedApplied, ...needed);
  const share = (index + 1 - store.firstIndex()) / (store.lastIndex() + 1 - store.firstIndex());
  return store.logBytes * share >= TRIMMED_BYTES_MIN ? index : undefined;
}

/**
 * Whether a full follower waits for a new snapshot. It cannot store the entries that lead up to a deletion, but it can
 * take the smaller state that results.
 */
export function isReliefDue(context: NodeContext): boolean {
  if (!context.isLeader) return false;
  const { store, transport } = context.options;
  return transport.links().some(({ id, spaceNeed }) => {
    const bytesMax = spaceNeed?.snapshotBytesMax ?? 0;
    const progress = context.core.raft.tracker.progress.get(id);
    if (bytesMax === 0 || progress === undefined || progress.matched >= store.flushedApplied) return false;
    const isOffered = progress.matched + 1 < store.firstIndex() && (store.snapshots.list()[0]?.bytes ?? 0) < bytesMax;
    return !isOffered && store.snapshots.stateBytes <= bytesMax;
  });
}
