import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { escapeControl } from '../../src/cli/terminal/style.js';

export default class LeaderShow extends ClusterCommand<typeof LeaderShow> {
  static override summary = 'show the leader';
  static override examples = [
    'raftctl leader show',
    'raftctl leader show -o name',
    "raftctl leader show --json | jq '.data.id'",
  ];
  static override kind = 'Leader';

  async execute() {
    const { leader, status } = await (await this.adapter()).leader();
    this.source = { node: leader.id, consistency: 'local', term: leader.term };
    this.cluster = { id: status.clusterId, name: status.clusterName, incarnation: status.incarnation };
    const { id, name, address, leaderForMs } = status;
    const text = `leader ${escapeControl(name)} term ${leader.term} at ${address}`;
    return { data: { id, name, address, term: leader.term, leaderForMs }, text, names: [`member/${id}`] };
  }
}
