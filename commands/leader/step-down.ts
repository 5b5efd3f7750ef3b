import { durationFlag, proposalIdFlag } from '../../src/cli/command/flags.js';
import { alreadyMoved, LeadershipCommand, sessionOf, transferOutput, yesFlag } from '../../src/cli/node/leading.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class LeaderStepDown extends LeadershipCommand<typeof LeaderStepDown> {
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
    yes: yesFlag,
  };

  async execute(): Promise<ChangeResult<'Transfer'>> {
    const { cooldown, 'request-id': requestId } = this.flags;
    const { stepDown, isManaged } = await this.ability('leadership', sessionOf('step-down', requestId));
    if (stepDown === undefined) throw await this.refusal();
    if (isManaged) {
      const response = await stepDown(cooldown, requestId !== undefined);
      if (response.unchanged) this.caution(alreadyMoved);
      return transferOutput(response);
    }
    const flag = (['cooldown', 'request-id'] as const).find((name) => this.flags[name] !== undefined);
    if (flag !== undefined) throw await this.refusal(`--${flag}`, `leave out --${flag}`);
    const members = await this.introduce();
    await this.confirmMove();
    return transferOutput(await stepDown(), members);
  }
}
