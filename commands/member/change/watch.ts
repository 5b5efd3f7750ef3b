import { Args } from '@oclif/core';
import { RaftctlError } from '../../../src/base/errors.js';
import { ClusterCommand } from '../../../src/cli/command/cluster-command.js';
import { waitFlags } from '../../../src/cli/member/change-flags.js';
import type { Result } from '../../../src/cli/results.js';
import { watchChange } from '../../../src/client/member-changes.js';
import { phaseNames } from '../../../src/client/wire-names.js';
import { stillRunning } from '../../../src/operations/members/joint/change-data.js';
import { changeStatusOutput, fetchChange } from '../../../src/operations/members/joint/change-status.js';
import { followChange, reportFor } from '../../../src/operations/members/joint/follow.js';

export default class MemberChangeWatch extends ClusterCommand<typeof MemberChangeWatch> {
  static override summary = 'follow a membership change until it ends';
  static override description =
    'Without an id, follows the running change, also across elections. Ctrl-C stops watching, but not the change. After --wait-timeout, the command asks for the state once more. It exits with 5 if the change seems stuck, and with 8 if it may still be running.';
  static override examples = [
    'raftctl member change watch',
    'raftctl member change watch 01HZX3P2QK7V',
    "raftctl member change watch -o ndjson | jq -r '.phase // .data.phase'",
  ];
  static override args = { id: Args.string({ description: 'id of the change' }) };
  static override flags = { 'wait-timeout': waitFlags['wait-timeout'] };
  static override kind = 'ChangeStatus';

  async execute(): Promise<Result<'ChangeStatus'>> {
    const client = await this.nodes();
    const { data: before, end: ended } = await fetchChange(client, this.args.id ?? '');
    if (before.endedAt !== null) {
      this.answer(ended);
      return changeStatusOutput(before, this.tableOptions.width);
    }
    const reporting = { quiet: this.quiet, verbose: this.verbose, format: this.format };
    const { last, detached } = await followChange((...caller) => watchChange(client.context, before.id, ...caller), {
      id: before.id,
      report: reportFor(before.id, reporting, process.stderr, process.env),
      wait: true,
      waitTimeoutMs: this.flags['wait-timeout'],
      restsIn: [],
      suggest: this.suggest,
      emit: this.emit,
    });
    const { data, end } = await fetchChange(client, before.id).catch((thrown) => {
      if (!detached || !(thrown instanceof RaftctlError)) throw thrown;
      throw stillRunning(before.id, last ? phaseNames[last.phase] : before.phase, thrown.message);
    });
    this.fail(end);
    return changeStatusOutput(data, this.tableOptions.width);
  }
}
