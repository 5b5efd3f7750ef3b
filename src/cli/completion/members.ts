import { ClusterCommand } from '../command/cluster-command.js';
import { wholeClusterFlags } from '../command/flags.js';

/** The hidden entry `raftctl __members`. As a command, it chooses the cluster and the credentials like all others. */
export class Members extends ClusterCommand<typeof Members> {
  static override baseFlags = wholeClusterFlags;

  async execute() {
    return { data: await (await this.open()).listNames(), text: '' };
  }
}
