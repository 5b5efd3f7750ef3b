import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { idArg, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { nodeOutput } from '../../src/cli/status/nodes.js';

export default class NodeShow extends ClusterCommand<typeof NodeShow> {
  static override summary = 'show one node: role, log, storage, load and links';
  static override description = 'Without an id it shows the leader, or any node if there is no leader.';
  static override examples = [
    'raftctl node show 3',
    'raftctl node show 3 --endpoints 10.0.0.3:7400 --no-discover',
    "raftctl node show 3 --json | jq '.data.hardState'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override args = { id: idArg({ description: 'id or name of the node' }) };
  static override kind = 'Node';

  async execute() {
    const client = await this.ownCluster();
    const id = this.args.id ?? (await client.logInfo()).nodeId;
    return nodeOutput(await this.ownView(id), client, this.tableOptions);
  }
}
