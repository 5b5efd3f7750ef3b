import { BaseCommand } from '../../src/cli/command/base-command.js';
import { confirmFlag, dataDirFlag, riskFlag } from '../../src/cli/command/flags.js';
import {
  checkIdentified,
  probeAddresses,
  probeFlags,
  silenceWarning,
  UNIDENTIFIED_NODE,
} from '../../src/cli/recovery/old-members.js';
import { checkSuperseded, unfencedText } from '../../src/cli/recovery/reset.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { confirmName } from '../../src/output/confirm.js';

export default class NodeUnfence extends BaseCommand<typeof NodeUnfence> {
  static override summary = 'lift the fence of a stopped node';
  static override description =
    'A node fences itself off when a member reports that the cluster was recovered or restored without it. If that member was only a copy, stop the copy, and run this on every fenced node. Exits with 9 while a node of the later incarnation may be running at a member’s address, or at an endpoint. If the cluster really was recovered, use raftctl node reset.';
  static override examples = [
    'raftctl node unfence --data-dir data/3',
    'raftctl node unfence --data-dir data/3 --confirm prod',
  ];
  static override baseFlags = probeFlags;
  static override flags = {
    'data-dir': dataDirFlag,
    confirm: confirmFlag,
    'accept-risk': riskFlag({ description: 'accept this risk', options: [UNIDENTIFIED_NODE] }),
  };
  static override kind = 'NodeUnfence';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'NodeUnfence'>> {
    const { 'data-dir': dataDir, confirm, 'accept-risk': risks = [] } = this.flags;
    const { unfenceNode } = await import('../../src/offline/index.js');
    const data = await unfenceNode(dataDir, async (node) => {
      const { clusterName, clusterId, nodeId, incarnation } = node;
      const { found, silent } = await probeAddresses(node.members, this.flags);
      checkSuperseded(node, found);
      for (const warning of checkIdentified(clusterName || clusterId, found, risks)) this.caution(warning);
      if (silent.length > 0) this.caution(silenceWarning(silent));
      await confirmName(clusterName || clusterId, `return node ${nodeId} to incarnation ${incarnation}`, confirm);
    });
    return { data, changed: true, text: unfencedText(data), names: [`node/${data.nodeId}`] };
  }
}
