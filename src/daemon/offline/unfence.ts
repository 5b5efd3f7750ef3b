import { RaftctlError } from '../../base/errors.js';
import { readMembers } from '../../node/state/member-records.js';
import type { FencedNode } from '../../recovery/index.js';
import { OfflineDirectory } from '../../storage/offline/index.js';

/**
 * Lets a stopped node take part again that was fenced off, because a copy of its cluster was taken for the cluster.
 * @param permit throws if the node must stay fenced off
 * @throws RaftctlError E_REFUSED for a node that is not fenced off, E_DATA_DIR_LOCKED while it runs, and what `permit` throws
 */
export async function unfenceNode(dataDir: string, permit: (node: FencedNode) => Promise<void>): Promise<FencedNode> {
  const directory = await OfflineDirectory.open(dataDir);
  try {
    const { nodeId, clusterId, incarnation, supersededBy, copies = [] } = directory.identity;
    if (supersededBy === undefined) {
      throw new RaftctlError('E_REFUSED', `node ${nodeId} is not fenced off`, { hint: 'start it' });
    }
    const node = await directory.read(({ stored, view }) => ({
      ...{ nodeId, clusterId, incarnation, supersededBy },
      clusterName: stored.bootstrapSpec?.name ?? '',
      members: readMembers(view).map(({ id, address }) => ({ id, address })),
    }));
    await permit(node);
    await directory.setIdentity({ ...directory.identity, supersededBy: undefined, copies: [...copies, supersededBy] });
    return node;
  } finally {
    await directory.close();
  }
}
