import { RaftctlError } from '../src/base/errors.js';
import type { Result } from '../src/cli/results.js';
import { progressOf, progressText, toProgressListData } from '../src/cli/status/progress.js';
import { WatchCommand, watchFlags } from '../src/cli/status/watch-command.js';
import { watchCluster } from '../src/client/cluster-view.js';
import { findLeader } from '../src/client/leadership.js';
import { observationsOf } from '../src/clusters/raftctl/diagnosis/observation.js';

export default class Progress extends WatchCommand<typeof Progress> {
  static override summary = 'show the replication progress of each node';
  static override description =
    'The figures come from the leader. Without a leader it shows each node’s own view, and exits with 6.';
  static override examples = [
    'raftctl progress',
    'raftctl progress -o wide --watch',
    "raftctl progress --json | jq '.data.peers[] | {id, lag}'",
  ];
  static override flags = watchFlags;
  static override kind = 'Progress';

  async execute(): Promise<Result<'Progress'> | undefined> {
    const render = (data: ReturnType<typeof progressOf>) => ({
      data,
      text: () => progressText(data, this.wide, this.tableOptions),
      names: [...data.peers, ...data.nodes].map(({ id }) => `node/${id}`),
    });
    if (this.flags.watch) {
      // The updates show errors, and do not end with them.
      await this.ability('findLeader');
      const nodes = await this.nodes();
      const sights = async function* (signal: AbortSignal) {
        for await (const seen of observationsOf(watchCluster(nodes.context, signal)))
          yield seen instanceof RaftctlError ? seen : { seen };
      };
      return this.watch(sights, ({ seen }) => render(progressOf(seen.facts.view)));
    }
    try {
      const { leader, status } = await findLeader((await this.nodes()).context);
      this.source = { node: leader.id, consistency: 'local', term: leader.term };
      this.identity = { id: status.clusterId, name: status.clusterName, incarnation: status.incarnation };
      return render(toProgressListData(status));
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError && ['E_NO_LEADER', 'E_NO_QUORUM'].includes(thrown.code))) throw thrown;
      // A leader may have been elected by now.
      const view = await this.view();
      if (view.leader === undefined) this.fail(thrown);
      return render(progressOf(view));
    }
  }
}
