import { formatDuration } from '../../src/base/words.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { durationFlag, memberArg, wholeClusterFlags } from '../../src/cli/command/flags.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class NodeDrain extends ClusterCommand<typeof NodeDrain> {
  static override summary = 'take a node out of service';
  static override description =
    'The node gives up leadership, and the command waits for its running reads and writes. It does not wait for watches or backups. The node stays a member and keeps its data. It stays drained across restarts, until raftctl node undrain. The drain is refused if no other node can take over. A drained node leads again only if no other node can. Works without a quorum. Running it again is fine.';
  static override examples = [
    'raftctl node ok-to-stop 2 && raftctl node drain 2 && ssh n2 systemctl restart raftnode',
    'raftctl node drain 2 --timeout 5m',
    "raftctl node drain 2 --json | jq '.data.leader'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    timeout: durationFlag({ description: 'timeout for running reads and writes', default: 60_000 }),
  };
  static override args = { id: memberArg({ description: 'id or name of the node', required: true }) };
  static override kind = 'Drain';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Drain'>> {
    const id = await this.nodeId(this.args.id);
    const client = await this.nodes({
      onRetry: ({ changed }) => {
        if (changed === 'unknown') this.progress(`no answer from node ${id}; trying again until --timeout`);
      },
    });
    const wasLeader = (await client.nodeStatus(id)).role === 'leader';
    const { unchanged, leader, elapsedMs: ms } = await client.drain(id);
    const state = unchanged ? 'is already drained' : `is drained after ${formatDuration(ms)}`;
    const successor = leader === undefined ? ', no leader yet' : `, node ${leader} leads`;
    const data = { id, drained: true, unchanged, wasLeader, leader: leader ?? null, ms };
    const text = `node ${id} ${state}${wasLeader ? successor : ''}`;
    return { data, changed: !unchanged, text, names: [`node/${id}`] };
  }
}
