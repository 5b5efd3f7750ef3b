import { Flags } from '@oclif/core';
import { BaseCommand } from '../../src/cli/command/base-command.js';
import { dataDirFlag } from '../../src/cli/command/flags.js';
import { lookAt, memberLookFlags } from '../../src/cli/recovery/old-members.js';
import { checkSuperseded, type FencedNode, unfencedText } from '../../src/cli/recovery/reset.js';
import { confirmName } from '../../src/cli/terminal/confirm.js';

export default class NodeUnfence extends BaseCommand<typeof NodeUnfence> {
  static override summary = 'let a stopped node take part again that was fenced off';
  static override description =
    'A node is fenced off after it has heard from a member that the cluster was recovered or restored without it. If that member was only a copy of the cluster, stop the copy, and run this on every node that was fenced off. Refused (exit 9) while a node of the later incarnation answers at the address of a member. If the cluster was really recovered: raftctl node reset.';
  static override examples = [
    '<%= config.bin %> <%= command.id %> --data-dir data/3',
    '<%= config.bin %> <%= command.id %> --data-dir data/3 --confirm prod',
  ];
  static override baseFlags = memberLookFlags;
  static override flags = {
    'data-dir': dataDirFlag,
    confirm: Flags.string({ description: 'name of the cluster, instead of typing it', helpValue: 'NAME' }),
  };
  static override kind = 'NodeUnfence';
  static override mutating = true;

  async run(): Promise<FencedNode> {
    const { 'data-dir': dataDir, confirm } = this.flags;
    const { unfenceNode } = await import('../../src/daemon/offline/index.js');
    return unfenceNode(dataDir, async (node) => {
      const { clusterName, clusterId, nodeId, incarnation } = node;
      checkSuperseded(node, await lookAt(node.members, this.flags));
      await confirmName({
        name: clusterName || clusterId,
        question: `Type the name of the cluster to have node ${nodeId} go on in incarnation ${incarnation}`,
        given: confirm,
      });
    });
  }

  protected override text(data: FencedNode): string {
    return unfencedText(data);
  }

  protected override names({ nodeId }: FencedNode): readonly string[] {
    return [`node/${nodeId}`];
  }
}
