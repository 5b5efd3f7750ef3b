import type { Client } from '../../client/index.js';
import { saveSnapshot } from '../../client/snapshot.js';
import type { Snapshots } from '../snapshots.js';

/** A node sends the size of its snapshot first, and then the bytes. */
export function ownSnapshots(nodes: Client): Snapshots {
  return {
    identify: async () => ({ product: 'raftctl', id: nodes.context.directory.clusterId }),
    async download({ from, stale, reason }) {
      const messages = await saveSnapshot(nodes.context, stale, reason, from === undefined ? undefined : Number(from));
      const first = await messages.next();
      const part = first.done ? undefined : first.value.part;
      async function* chunks() {
        for await (const message of messages) if (message.part?.$case === 'chunk') yield message.part.value;
      }
      return {
        chunks: chunks(),
        cancel: () => void messages.return(undefined),
        bytes: part?.$case === 'snapshot' ? part.value.bytes : 0,
        damageHint: 'try another node with --from; to check the disk of this one: raftctl offline fsck --help',
      };
    },
  };
}
