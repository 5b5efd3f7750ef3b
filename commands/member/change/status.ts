import { Args, Flags } from '@oclif/core';
import { ClusterCommand } from '../../../src/cli/command/cluster-command.js';
import type { Result } from '../../../src/cli/results.js';
import { changeStatusOutput, fetchChange, pollChange } from '../../../src/operations/members/joint/change-status.js';

export default class MemberChangeStatus extends ClusterCommand<typeof MemberChangeStatus> {
  static override summary = 'show a membership change, and what it is waiting for';
  static override description =
    'Without an id, shows the running change, or else the last one. Works without a leader. Exits with 0 if the change is done, 8 if it is running, 5 if it is stuck, and 1 if it was aborted or failed.';
  static override examples = [
    'raftctl member change status',
    'raftctl member change status --watch',
    "raftctl member change status --json | jq '.data.quorums'",
  ];
  static override args = { id: Args.string({ description: 'id of the change' }) };
  static override flags = { watch: Flags.boolean({ description: 'print every update until the change ends' }) };
  static override kind = 'ChangeStatus';

  async execute(): Promise<Result<'ChangeStatus'>> {
    const client = await this.nodes();
    let { data, end } = await fetchChange(client, this.args.id ?? '');
    if (this.flags.watch) {
      for await (const next of pollChange(client, data.id)) {
        // stillMs grows by itself, so it does not count as an update.
        if (JSON.stringify({ ...next.data, stillMs: data.stillMs }) !== JSON.stringify(data)) {
          await this.emit({ kind: 'ChangeStatus', ...data, ts: new Date().toISOString() });
          this.progress(`${changeStatusOutput(data, this.tableOptions.width).text}\n`);
        }
        ({ data, end } = next);
      }
    }
    this.answer(end);
    return changeStatusOutput(data, this.tableOptions.width);
  }
}
