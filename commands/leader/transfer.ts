import { Flags } from '@oclif/core';
import { usageError } from '../../src/base/errors.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { idArg, numberFlag } from '../../src/cli/command/flags.js';
import { withNames } from '../../src/cli/command/node-names.js';
import { assess } from '../../src/cli/findings/assess.js';
import { transferOutput } from '../../src/cli/node/leading.js';
import { confirm } from '../../src/cli/terminal/confirm.js';

export default class LeaderTransfer extends ClusterCommand<typeof LeaderTransfer> {
  static override summary = 'move the leadership to another voter';
  static override description =
    'Without an id, an up-to-date voter is chosen by working links, preferred zone, priority and round trips. A voter that you name keeps leading even outside the preferred zone. It must reach a majority within its election timeout. It is also refused if a member can connect to the leader but not to it. Waits for the result.';
  static override examples = [
    'raftctl leader transfer 3',
    'raftctl leader transfer --auto',
    'raftctl leader transfer 3 --max-lag 0',
  ];
  static override args = { id: idArg({ description: 'id or name of the new leader' }) };
  static override flags = {
    auto: Flags.boolean({ description: 'let the leader choose; this is the default' }),
    'max-lag': numberFlag({ description: 'most entries that the new leader may lag' }),
    yes: Flags.boolean({ char: 'y', description: 'do not ask; only an etcd cluster needs this' }),
  };
  static override kind = 'Transfer';
  static override mutating = true;

  async execute() {
    const { id } = this.args;
    if (id !== undefined && this.flags.auto)
      throw usageError(`--auto lets the leader choose, and ${id} is a choice`, 'leave one out');
    const cluster = await this.adapter();
    const view = cluster.confirmsChanges && (await this.view());
    const nameOf = (node: number) => withNames(String(node), view?.nodes ?? []);
    if (view) {
      this.progress(await this.clusterLine(view.clusterId));
      // The transfer refuses a corrupt successor, but cannot always tell which member is corrupt.
      const alarm = assess(view).findings.find(({ code }) => code === 'W_CORRUPT');
      if (alarm) this.caution({ code: alarm.code, message: `${alarm.what}; compare with raftctl cluster verify` });
      if (!this.flags.yes) await confirm(`Move the leadership to ${id === undefined ? 'another voter' : nameOf(id)}?`);
    }
    const response = await cluster.transferLeader(id, this.flags['max-lag']);
    if (response.unchanged) this.caution({ code: 'W_UNCHANGED', message: `node ${nameOf(response.to)} leads already` });
    return transferOutput(response, nameOf(response.to));
  }
}
