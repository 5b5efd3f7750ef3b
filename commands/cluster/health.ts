import { MAX_LAG_DEFAULT } from '../../src/base/limits.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { numberFlag, wholeClusterFlags } from '../../src/cli/command/flags.js';
import { healthText } from '../../src/cli/health/health.js';
import type { Result } from '../../src/cli/results.js';
import { assess, outageOf } from '../../src/diagnosis/assess.js';
import { isUncertain } from '../../src/diagnosis/cluster-rules.js';
import { healthError, toHealthData } from '../../src/diagnosis/health.js';
import { ofOneCluster } from '../../src/diagnosis/members.js';

export default class ClusterHealth extends ClusterCommand<typeof ClusterHealth> {
  static override summary = 'check the cluster, with the verdict as exit code';
  static override description =
    'Exits with 0 if the cluster is healthy, 5 if a check finds a problem, and 6 if no quorum is proven. Checks that could not run are listed. -o wide adds the start time, observed value, threshold and warning code of each check.';
  static override examples = [
    'raftctl cluster health',
    'raftctl cluster health --require-tolerance 1 -q',
    'raftctl cluster health -o wide',
    'raftctl cluster health --json | jq \'.data.checks[] | select(.status != "ok")\'',
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    'require-tolerance': numberFlag({ description: 'voter failures that the cluster must tolerate' }),
    'max-lag': numberFlag({ description: 'entries that a member may lag', default: MAX_LAG_DEFAULT }),
  };
  static override kind = 'Health';

  async execute(): Promise<Result<'Health'>> {
    const { 'require-tolerance': requireTolerance, 'max-lag': maxLag } = this.flags;
    const seen = ofOneCluster(await this.observe());
    const cluster = assess(seen, (await this.cluster()).advice, { requireTolerance, maxLag });
    const data = toHealthData(cluster);
    this.fail(healthError(data, outageOf(cluster), cluster.findings));
    return { data, text: () => healthText(data, this.wide, this.style, this.tableOptions, isUncertain(seen)) };
  }
}
