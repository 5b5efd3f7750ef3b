import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { originOf } from '../../src/cli/command/documents.js';
import type { Result } from '../../src/cli/results.js';
import { termText } from '../../src/diagnosis/members.js';
import { awaitLeader } from '../../src/operations/waiting/follow.js';
import { escapeControl } from '../../src/output/style.js';

export default class LeaderShow extends ClusterCommand<typeof LeaderShow> {
  static override summary = 'show the leader';
  static override examples = [
    'raftctl leader show',
    'raftctl leader show -o name',
    "raftctl leader show --json | jq '.data.id'",
  ];
  static override kind = 'Leader';

  async execute(): Promise<Result<'Leader'>> {
    const data = await this.#find();
    const at = data.address && ` at ${data.address}`;
    const text = escapeControl(`leader ${data.name}${termText(data.term, ' ')}${at}`);
    return { data, text, names: [`member/${data.id}`] };
  }

  async #find() {
    const cluster = await this.cluster();
    if (cluster.findLeader) {
      const { leader, status } = await cluster.findLeader();
      this.source = { node: leader.id, consistency: 'local', term: leader.term };
      this.identity = { id: status.clusterId, name: status.clusterName, incarnation: status.incarnation };
      const { id, name, address, leaderForMs } = status;
      return { id, name, address, term: leader.term, leaderForMs };
    }
    const { seen, leader } = await awaitLeader(cluster, this.flags.timeout);
    ({ source: this.source, cluster: this.identity } = originOf(seen));
    const { id, name, address = '' } = leader;
    return { id, name, address, term: seen.leader?.term ?? null, leaderForMs: seen.leader?.forMs ?? 0 };
  }
}
