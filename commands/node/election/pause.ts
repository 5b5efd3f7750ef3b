import { ClusterCommand } from '../../../src/cli/command/cluster-command.js';
import { memberArg, wholeClusterFlags } from '../../../src/cli/command/flags.js';
import { setElections } from '../../../src/cli/node/leading.js';
import type { ChangeResult } from '../../../src/cli/results.js';

export default class NodeElectionPause extends ClusterCommand<typeof NodeElectionPause> {
  static override summary = 'keep a node from becoming the leader';
  static override description =
    'The node stops campaigning, and gives up leadership. It stays a voter. If the other voters cannot elect a leader, for example because only this node has the newest entry, it leads briefly and hands over. The pause lasts across restarts, until raftctl node election resume. Works without a quorum.';
  static override examples = [
    'raftctl node election pause 3',
    'raftctl node election pause 3 --timeout 30s',
    "raftctl node election pause 3 --json | jq '.data.leader'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override args = { id: memberArg({ description: 'id or name of the node', required: true }) };
  static override kind = 'Elections';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Elections'>> {
    const id = await this.nodeId(this.args.id);
    return setElections(await this.nodes(), id, true);
  }
}
