import { rethrowAfterChanges } from '../../src/base/errors.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { memberArg, wholeClusterFlags } from '../../src/cli/command/flags.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class NodeUndrain extends ClusterCommand<typeof NodeUndrain> {
  static override summary = 'let a drained node lead again';
  static override description = 'Running it again is fine.';
  static override examples = [
    'raftctl node undrain 2',
    'raftctl wait node=2:caught-up && raftctl node undrain 2',
    "raftctl node undrain 2 --json | jq '.data.unchanged'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override args = { id: memberArg({ description: 'id or name of the node', required: true }) };
  static override kind = 'Drain';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Drain'>> {
    const id = await this.nodeId(this.args.id);
    const client = await this.nodes();
    const { unchanged } = await client.undrain(id);
    const { leader, electionsPaused, cooldownMs } = await client.nodeStatus(id).catch(rethrowAfterChanges);
    if (electionsPaused || cooldownMs) {
      const cause = electionsPaused ? 'its elections are paused' : 'it is cooling down after a step-down';
      const message = `node ${id} does not lead yet: ${cause}; to end that: raftctl node election resume ${id}`;
      this.caution({ code: 'W_ELECTIONS_PAUSED', message, nodes: [id] });
    }
    const data = { id, drained: false, unchanged, wasLeader: false, leader: leader ?? null, ms: null };
    const text = `node ${id} ${unchanged ? 'was not drained' : 'is no longer drained'}`;
    return { data, changed: !unchanged, text, names: [`node/${id}`] };
  }
}
