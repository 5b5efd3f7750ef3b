import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { sortFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import type { Result } from '../../src/cli/results.js';
import { nodeListText, sortRows } from '../../src/cli/status/nodes.js';
import { ofOneCluster } from '../../src/diagnosis/members.js';
import { toStatusData, withDetails } from '../../src/diagnosis/status-data.js';

export default class NodeList extends ClusterCommand<typeof NodeList> {
  static override summary = 'list the nodes, each with its own view';
  static override description =
    '-o wide adds flush and apply latency (99th percentile of the last minute), CPU use, and the clock offset from this machine.';
  static override examples = [
    'raftctl node list',
    'raftctl node list --sort-by leader-last -q',
    'raftctl node list -o wide',
    "raftctl node list --json | jq '.data.nodes[].version'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = { 'sort-by': sortFlag };
  static override kind = 'NodeList';

  async execute(): Promise<Result<'NodeList'>> {
    const seen = ofOneCluster(await this.observe());
    const all = withDetails(toStatusData(seen, new Date()), seen).nodes;
    const nodes = sortRows(all, this.flags['sort-by'], all);
    const names = nodes.map(({ id }) => `node/${id}`);
    return { data: { nodes }, names, text: () => nodeListText(nodes, this.wide, this.tableOptions) };
  }
}
