import { setImmediate } from 'node:timers/promises';
import { overloaded } from '../../base/errors.js';
import type { SnapshotRequest, SnapshotResponse } from '../../gen/etcdserverpb/etcd.js';
import { readRevisions, scanChanges, scanLeases } from '../../kv/machine/index.js';
import type { StateView } from '../../node/ports.js';
import { planEtcdSnapshot } from '../../snapshots/etcd/snapshot-writer.js';
import type { Call } from '../calls/call.js';
import { type Handler, stream } from '../calls/handler.js';
import { type EtcdContext, etcdVersion } from './context.js';

/** Each one holds a past state, and takes time from the node's loop. */
export const ETCD_SNAPSHOTS_MAX = 4;
const BLOB_BYTES_MAX = 256 * 1024;

/**
 * `Maintenance.Snapshot`. It writes etcd's file from a held state straight to the caller. Nothing goes to the disk, so
 * neither a caller that leaves nor a crash leaves a file behind.
 */
export function snapshotStream(context: EtcdContext): Handler<SnapshotRequest, SnapshotResponse> {
  const { node, trail } = context;
  let running = 0;
  return stream('reads', async (_, call) => {
    trail.record(call, { verb: 'snapshot save', target: `node ${node.id}` });
    if (running === ETCD_SNAPSHOTS_MAX) throw overloaded(`node ${node.id} already sends ${running} snapshots`);
    running++;
    try {
      const held = await node.holdMachine({ signal: call.signal });
      await send(context, held.view, call).finally(() => held.release());
    } finally {
      running--;
    }
  });
}

async function send(context: EtcdContext, view: StateView, call: Call<SnapshotResponse>): Promise<void> {
  async function* paced<Batch>(batches: Iterable<Batch>) {
    for (const batch of batches) {
      yield batch;
      await setImmediate();
      call.signal.throwIfAborted();
    }
  }
  const { revision } = readRevisions(view);
  const header = context.header(revision);
  const snapshot = await planEtcdSnapshot({
    revision,
    leases: () => paced(scanLeases(view)),
    changes: () => paced(scanChanges(view)),
  });
  // As in etcd, the count leaves out the hash.
  let remainingBytes = snapshot.databaseBytes;
  for await (const chunk of snapshot.chunks()) {
    for (let at = 0; at < chunk.length; at += BLOB_BYTES_MAX) {
      const blob = chunk.subarray(at, at + BLOB_BYTES_MAX);
      remainingBytes = Math.max(0, remainingBytes - blob.length);
      await call.send({ header, remainingBytes, blob, version: etcdVersion });
    }
  }
}
