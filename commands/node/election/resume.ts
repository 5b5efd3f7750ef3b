import { ClusterCommand } from '../../../src/cli/command/cluster-command.js';
import { memberArg, wholeClusterFlags } from '../../../src/cli/command/flags.js';
import { setElections } from '../../../src/cli/node/leading.js';
import type { ChangeResult } from '../../../src/cli/results.js';

export default class NodeElectionResume extends ClusterCommand<typeof NodeElectionResume> {
  static override summary = 'let a node campaign again';
  static override description = 'Running it again is fine.';
  static override examples = [
    'raftctl node election resume 3',
    'raftctl node election resume 3 --timeout 30s',
    "raftctl node election resume 3 --json | jq '.data.leader'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override args = { id: memberArg({ description: 'id or name of the node', required: true }) };
  static override kind = 'Elections';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Elections'>> {
    const id = await this.nodeId(this.args.id);
    return setElections(await this.nodes(), id, false);
  }
}
