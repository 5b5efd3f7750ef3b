import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { memberArg, wholeClusterFlags } from '../../src/cli/command/flags.js';
import type { Result } from '../../src/cli/results.js';
import { nodeOutput } from '../../src/cli/status/nodes.js';
import { getLogInfo } from '../../src/client/log.js';

export default class NodeShow extends ClusterCommand<typeof NodeShow> {
  static override summary = 'show one node: role, log, storage, load and links';
  static override description = 'Without an id it shows the leader, or any node if there is no leader.';
  static override examples = [
    'raftctl node show 3',
    'raftctl node show 3 --endpoints 10.0.0.3:7400 --no-discover',
    "raftctl node show 3 --json | jq '.data.hardState'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override args = { id: memberArg({ description: 'id or name of the node' }) };
  static override kind = 'Node';

  async execute(): Promise<Result<'Node'>> {
    const named = this.args.id === undefined ? undefined : await this.nodeId(this.args.id);
    const client = await this.nodes();
    const id = named ?? (await getLogInfo(client.context)).nodeId;
    return nodeOutput(await this.ownView(id), client, this.tableOptions);
  }
}
