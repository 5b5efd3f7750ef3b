import { Args } from '@oclif/core';
import { ClusterCommand } from '../../../src/cli/command/cluster-command.js';
import { reasonFlag } from '../../../src/cli/command/flags.js';
import { needlessYesFlag, waitFlags } from '../../../src/cli/member/change-flags.js';
import type { ChangeResult } from '../../../src/cli/results.js';
import { abortAndSettle, changeStatusOutput } from '../../../src/operations/members/joint/change-status.js';

export default class MemberChangeAbort extends ClusterCommand<typeof MemberChangeAbort> {
  static override summary = 'abort a running membership change';
  static override description = [
    'Removes the learners that the change added, and rolls a joint configuration back. It is refused if the old voters could not elect a leader. To undo a finished change, use raftctl member change revert.',
    'Exits with 5 if the rollback needs unreachable nodes, and with --no-wait with 8 until it is done. Without a leader, it exits with 8 too, and the reachable nodes record the request. Repeat it if another node becomes the leader.',
  ].join('\n\n');
  static override examples = [
    'raftctl member change abort',
    'raftctl member change abort 01HZX3P2QK7V --reason "wrong zone"',
    'raftctl member change abort --no-wait --json',
  ];
  static override args = { id: Args.string({ description: 'id of the change' }) };
  static override flags = { reason: reasonFlag, yes: needlessYesFlag, ...waitFlags };
  static override kind = 'ChangeStatus';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'ChangeStatus'>> {
    const { data, error } = await abortAndSettle(await this.nodes(), this.args.id ?? '', this.flags, this.progress);
    this.fail(error);
    return { ...changeStatusOutput(data, this.tableOptions.width), data, changed: true };
  }
}
