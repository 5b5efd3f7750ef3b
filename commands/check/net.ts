import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { durationFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { checkText } from '../../src/cli/measure/checks.js';
import { checkNetError, netLinksText, sampleViews, toCheckNetData } from '../../src/cli/measure/net-check.js';
import type { Result } from '../../src/cli/results.js';
import { ofOneCluster } from '../../src/diagnosis/members.js';

export default class CheckNet extends ClusterCommand<typeof CheckNet> {
  static override summary = 'check whether the network is good enough for the cluster';
  static override description =
    'Samples the round-trip times from here to each node and between all nodes. The table includes delays from load; the check of the timeout uses the shortest recent times. Exits with 5 if a connection is missing or breaks, or if two round trips between voters take longer than an election timeout. Warns if ten do. Needs no leader, and changes nothing.';
  static override examples = [
    'raftctl check net',
    'raftctl check net --duration 1m',
    "raftctl check net --json | jq '.data.links[] | select(.connected != true)'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    duration: durationFlag({ description: 'time to measure', default: 3000, range: { least: '0', most: '1h' } }),
  };
  static override kind = 'CheckNet';

  async execute(): Promise<Result<'CheckNet'>> {
    const data = toCheckNetData(await sampleViews(() => this.view().then(ofOneCluster), this.flags.duration));
    const error = checkNetError(data);
    this.answer(error);
    const ok = 'every node reaches every other one';
    const checks = await checkText(data.results, error ?? ok, this.style, this.tableOptions);
    return { data, text: `${await netLinksText(data, this.tableOptions)}\n\n${checks}` };
  }
}
