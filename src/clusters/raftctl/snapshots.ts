import type { Client } from '../../client/index.js';
import { saveSnapshot } from '../../client/snapshot.js';
import type { Snapshots } from '../snapshots.js';

export function ownSnapshots(nodes: Client): Snapshots {
  return {
    identify: async () => ({ product: 'raftctl', id: nodes.context.directory.clusterId }),
    async download({ from, stale, reason }) {
      const id = from === undefined ? undefined : Number(from);
      const { chunks, cancel, bytes } = await saveSnapshot(nodes.context, stale, reason, id);
      return {
        ...{ chunks, cancel, estimatedBytes: bytes, isReadInOrder: true },
        damageHint: 'try another node with --from; to check the disk of this one: raftctl offline fsck --help',
      };
    },
  };
}
