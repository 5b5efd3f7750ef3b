import { RaftctlError } from '../base/errors.js';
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
 * Streams a snapshot of one node, by default the leader. There is no timeout.
 * @param stale skip the quorum check; without a leader, use the most up-to-date node
 * @returns `bytes` is an estimate. The chunks end with E_CORRUPT unless they have the size that the node states.
 */
export async function saveSnapshot(context: ClientContext, stale: boolean, reason: string, id?: number) {
  const method = SnapshotServiceService.saveSnapshot;
  await checkBeforeRead(context);
  const source = id ?? (stale ? undefined : (await findLeader(context)).leader.id);
  const request = { stale, reason, streaming: true };
  const messages = await callAny(context, async (node, _, signal) => node.download(method, request, signal), source);
  const first: SaveSnapshotResponse | undefined = (await messages.next()).value;
  let stated = first?.part?.$case === 'snapshot' ? first.part.value.bytes : 0;
  const estimate = stated || (first?.estimatedBytes ?? 0);
  // An endless stream would fill the caller's disk.
  const bytesMax = stated || 2 * estimate + ESTIMATE_MARGIN_BYTES;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    let bytes = 0;
    for await (const { part } of messages) {
      if (part?.$case === 'snapshot') stated ||= part.value.bytes;
      if (part?.$case !== 'chunk') continue;
      bytes += part.value.length;
      if (bytes > bytesMax) break;
      yield part.value;
    }
    if (bytes === stated && stated > 0) return;
    throw new RaftctlError('E_CORRUPT', `the node sent ${bytes} bytes of a snapshot of ${stated || estimate} bytes`);
  }
  return { bytes: estimate, chunks: chunks(), cancel: () => void messages.return(undefined) };
}

const ESTIMATE_MARGIN_BYTES = 16 * 1024 * 1024;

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
