import {
  type ListSnapshotsResponse,
  type SaveSnapshotResponse,
  SnapshotServiceService,
  type TriggerSnapshotResponse,
} from '../gen/raftctl/v1/snapshot.js';
import { findLeader } from './leadership.js';
import { callAny, callNode, checkBeforeRead, unary } from './routing/calls.js';
import type { ClientContext } from './routing/context.js';

/**
 * Streams a snapshot of one node, by default the leader: first the metadata, then the bytes. There is no timeout.
 * @param stale skip the quorum check; without a leader, use the most up-to-date node
 */
export async function saveSnapshot(
  context: ClientContext,
  stale: boolean,
  reason: string,
  id?: number,
): Promise<AsyncGenerator<SaveSnapshotResponse>> {
  const method = SnapshotServiceService.saveSnapshot;
  await checkBeforeRead(context);
  const source = id ?? (stale ? undefined : (await findLeader(context)).leader.id);
  return callAny(context, async (node, _, signal) => node.download(method, { stale, reason }, signal), source);
}

/** Takes a snapshot on one node. */
export function triggerSnapshot(
  context: ClientContext,
  id: number,
  keepEntries: number,
): Promise<TriggerSnapshotResponse> {
  const attempt = unary(SnapshotServiceService.triggerSnapshot, { keepEntries });
  return callNode(context, id, attempt, { idempotent: false, hint: `raftctl snapshot list ${id}` });
}

/** The snapshots that one node stores. */
export function listSnapshots(context: ClientContext, id: number): Promise<ListSnapshotsResponse> {
  return callNode(context, id, unary(SnapshotServiceService.listSnapshots, {}));
}
