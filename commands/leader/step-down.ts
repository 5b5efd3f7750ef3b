import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { durationFlag } from '../../src/cli/command/flags.js';
import { transferOutput } from '../../src/cli/node/leading.js';

export default class LeaderStepDown extends ClusterCommand<typeof LeaderStepDown> {
  static override summary = 'make the leader step down';
  static override description =
    'The leader transfers its role if it can. With --cooldown it does not campaign for that long, unless no other node can be elected.';
  static override examples = [
    'raftctl leader step-down',
    'raftctl leader step-down --cooldown 5m',
    'raftctl leader step-down --json',
  ];
  static override flags = { cooldown: durationFlag({ description: 'how long the old leader does not campaign' }) };
  static override kind = 'Transfer';
  static override mutating = true;

  async execute() {
    return transferOutput(await (await this.connect()).stepDown(this.flags.cooldown));
  }
}
