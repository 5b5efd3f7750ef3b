import { Args } from '@oclif/core';
import { ClusterCommand } from '../../../src/cli/command/cluster-command.js';
import { needlessYesFlag } from '../../../src/cli/member/change-flags.js';
import type { ChangeResult } from '../../../src/cli/results.js';
import { leaveJoint } from '../../../src/client/member-changes.js';
import { configText, toConfigData } from '../../../src/model/configuration.js';
import { silentVoterWarnings } from '../../../src/operations/members/joint/change-status.js';

export default class MemberChangeLeave extends ClusterCommand<typeof MemberChangeLeave> {
  static override summary = 'leave the joint configuration after --explicit-leave';
  static override description =
    'With an id, it acts only on that change. Without one, it also leaves a joint configuration that belongs to no change. It is refused if the new voters could not elect a leader. To roll back instead, use raftctl member change abort.';
  static override examples = [
    'raftctl member change leave',
    'raftctl member change leave 01HZX3P2QK7V --json',
    'raftctl member change --voters 1,3,4 --explicit-leave',
  ];
  static override args = { id: Args.string({ description: 'id of the change' }) };
  static override flags = { yes: needlessYesFlag };
  static override kind = 'Configuration';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Configuration'>> {
    const client = await this.nodes();
    const { configIndex, confState } = await leaveJoint(client.context, this.args.id ?? '');
    for (const warning of await silentVoterWarnings(client)) this.caution(warning);
    const data = toConfigData(configIndex, confState);
    return { data, changed: true, text: configText(data) };
  }
}
