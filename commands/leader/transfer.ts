import { Flags } from '@oclif/core';
import { usageError } from '../../src/base/errors.js';
import { withNames } from '../../src/base/node-names.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { idArg, numberFlag, proposalIdFlag } from '../../src/cli/command/flags.js';
import { alreadyMoved, sessionOf, transferOutput } from '../../src/cli/node/leading.js';
import { confirm } from '../../src/cli/terminal/confirm.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';

export default class LeaderTransfer extends ClusterCommand<typeof LeaderTransfer> {
  static override summary = 'move the leadership to another voter';
  static override description =
    'Without an id, an up-to-date voter is chosen by working links, preferred zone, priority and round trips. A voter that you name keeps leading even outside the preferred zone. It must reach a majority within its election timeout. It is also refused if a member can connect to the leader but not to it. Waits for the result. Without an id, a second run moves the leadership again, unless it has the same --request-id.';
  static override examples = [
    'raftctl leader transfer 3',
    'raftctl leader transfer --auto',
    'raftctl leader transfer 3 --max-lag 0',
  ];
  static override args = { id: idArg({ description: 'id or name of the new leader' }) };
  static override flags = {
    auto: Flags.boolean({ description: 'let the leader choose; this is the default' }),
    'max-lag': numberFlag({ description: 'most entries that the new leader may lag' }),
    'request-id': proposalIdFlag,
    yes: Flags.boolean({ char: 'y', description: 'do not ask; only an etcd cluster needs this' }),
  };
  static override kind = 'Transfer';
  static override mutating = true;

  async execute() {
    const { id } = this.args;
    if (id !== undefined && this.flags.auto)
      throw usageError(`--auto lets the leader choose, and ${id} is a choice`, 'leave one out');
    if (this.flags['request-id'] !== undefined) return this.#transferOnce(this.flags['request-id']);
    const cluster = await this.adapter();
    const view = cluster.confirmsChanges && (await this.view());
    const nameOf = (node: number) => withNames(String(node), view?.nodes ?? []);
    if (view) {
      this.progress(await this.clusterLine(view.clusterId));
      // The transfer refuses a corrupt successor, but cannot always tell which member is corrupt.
      const alarm = assessNodes(view).findings.find(({ code }) => code === 'W_CORRUPT');
      if (alarm) this.caution({ code: alarm.code, message: `${alarm.what}; compare with raftctl cluster verify` });
      if (!this.flags.yes) await confirm(`Move the leadership to ${id === undefined ? 'another voter' : nameOf(id)}?`);
    }
    const response = await cluster.transferLeader(id, this.flags['max-lag']);
    if (response.unchanged) this.caution({ code: 'W_UNCHANGED', message: `node ${nameOf(response.to)} leads already` });
    return transferOutput(response, nameOf(response.to));
  }

  async #transferOnce(requestId: string) {
    const hint = 'name the new leader, and leave out --request-id: that is safe to repeat';
    if (this.args.id !== undefined) throw usageError('--request-id is for a transfer that names no voter', hint);
    const cluster = await this.adapter(sessionOf('transfer', requestId));
    if (cluster.confirmsChanges) throw usageError('this cluster does not support --request-id', hint);
    const client = await this.ownCluster();
    const response = await client.transferLeader(undefined, this.flags['max-lag'], true);
    if (response.unchanged) this.caution(alreadyMoved);
    return transferOutput(response);
  }
}
