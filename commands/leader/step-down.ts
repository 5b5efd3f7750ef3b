import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { durationFlag, proposalIdFlag } from '../../src/cli/command/flags.js';
import { alreadyMoved, sessionOf, transferOutput } from '../../src/cli/node/leading.js';

export default class LeaderStepDown extends ClusterCommand<typeof LeaderStepDown> {
  static override summary = 'make the leader step down';
  static override description =
    'The leader transfers its role if it can. With --cooldown it does not campaign for that long, unless no other node can be elected. A second run makes the next leader step down, unless it has the same --request-id.';
  static override examples = [
    'raftctl leader step-down',
    'raftctl leader step-down --cooldown 5m',
    'raftctl leader step-down --json',
  ];
  static override flags = {
    cooldown: durationFlag({ description: 'how long the old leader does not campaign' }),
    'request-id': proposalIdFlag,
  };
  static override kind = 'Transfer';
  static override mutating = true;

  async execute() {
    const { cooldown, 'request-id': requestId } = this.flags;
    const client = await this.connect(sessionOf('step-down', requestId));
    const response = await client.stepDown({ cooldownMs: cooldown, once: requestId !== undefined });
    if (response.unchanged) this.caution(alreadyMoved);
    return transferOutput(response);
  }
}
