import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { numberFlag } from '../../src/cli/command/flags.js';
import type { Result } from '../../src/cli/results.js';
import { logEntriesText, toLogListData } from '../../src/cli/status/log.js';

export default class LogList extends ClusterCommand<typeof LogList> {
  static override summary = 'list entries of the Raft log';
  static override description =
    'Reads the log of --node, or of the leader, or without a leader of any node. Lists the last 50 entries by default.';
  static override examples = [
    'raftctl log list --last 20',
    'raftctl log list --from 100 --to 120 --node 2',
    "raftctl log list --json | jq '.data.entries[].index'",
  ];
  static override flags = {
    from: numberFlag({ description: 'first entry to list', min: 1, helpValue: 'INDEX' }),
    to: numberFlag({ description: 'last entry to list', min: 1, helpValue: 'INDEX' }),
    last: numberFlag({ description: 'list the last N entries', min: 1, exclusive: ['from', 'to'] }),
  };
  static override kind = 'LogEntries';

  async execute(): Promise<Result<'LogEntries'>> {
    const { from, to, last } = this.flags;
    const client = await this.nodes();
    const data = toLogListData(await client.readLog({ node: await this.askedNode(), from, to, last }));
    const names = data.entries.map(({ index }) => `entry/${index}`);
    return { data, names, text: () => logEntriesText(data, this.tableOptions) };
  }
}
