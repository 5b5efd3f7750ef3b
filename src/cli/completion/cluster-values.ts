/** The hidden entries that ask a cluster. As commands, they choose the cluster and the credentials like all others. */
import { acceptableChecks } from '../../planning/members/checks.js';
import { risksOf } from '../../planning/members/single-steps/checks.js';
import { ClusterCommand } from '../command/cluster-command.js';
import { wholeClusterFlags } from '../command/flags.js';

/** `raftctl __members` */
export class Members extends ClusterCommand<typeof Members> {
  static override baseFlags = wholeClusterFlags;

  async execute() {
    return { data: await (await this.cluster()).listNames(), text: '' };
  }
}

/** `raftctl __risks`: those that a member change on this cluster can accept. */
export class Risks extends ClusterCommand<typeof Risks> {
  static override baseFlags = wholeClusterFlags;

  async execute() {
    const membership = await this.ability('membership');
    const data = membership.engine === 'joint' ? acceptableChecks : risksOf((await membership.roster()).rules);
    return { data, text: '' };
  }
}
