import { Flags } from '@oclif/core';
import { ClusterCommand } from '../src/cli/command/cluster-command.js';
import { inputFlag, memberGroupsFlag, memberSetFlag, numberFlag, wholeClusterFlags } from '../src/cli/command/flags.js';
import { readPlanDocument, toSavedPlan } from '../src/cli/health/saved-plan.js';
import { resolveFailures, whatIfText } from '../src/cli/health/what-if.js';
import type { Result } from '../src/cli/results.js';
import { ofOneCluster, requireMembers } from '../src/diagnosis/members.js';
import { toWhatIfData, whatIfError } from '../src/diagnosis/what-if.js';

export default class WhatIf extends ClusterCommand<typeof WhatIf> {
  static override summary = 'simulate failures: would writes continue?';
  static override description =
    'Applies the assumed failures to the current state of the cluster. Shows whether writes continue, which nodes could lead, and which further losses would stop writes. Changes nothing. Exits with 5 if writes would stop or need a link that keeps breaking, or if the tolerance is too low. For a partition, the result is that of the side with a quorum.';
  static override examples = [
    'raftctl what-if --down 3',
    'raftctl what-if --partition 1,2/3',
    'raftctl what-if --matrix --require-tolerance 1',
  ];
  static override baseFlags = wholeClusterFlags;
  static override flags = {
    down: memberSetFlag({ description: 'nodes that fail' }),
    zone: Flags.string({ description: 'zone that fails', helpValue: 'ZONE', multiple: true, multipleNonGreedy: true }),
    partition: memberGroupsFlag({ description: 'groups that cannot reach each other: 1,2/3' }),
    'leader-lost': Flags.boolean({ description: 'the leader fails' }),
    'add-dead': numberFlag({ description: 'add N voters that never start', max: 100, default: 0 }),
    during: inputFlag({ description: 'check each phase of this plan from member plan --out' }),
    matrix: Flags.boolean({ description: 'also try every further loss of one or two voters' }),
    'require-tolerance': numberFlag({ description: 'failures that must still be tolerated', default: 0 }),
  };
  static override kind = 'WhatIf';

  async execute(): Promise<Result<'WhatIf'>> {
    const { down = [], zone: zones = [], 'leader-lost': leaderLost, 'add-dead': addDead } = this.flags;
    const { partition: groups = [], matrix, 'require-tolerance': requireTolerance } = this.flags;
    const file = this.flags.during;
    const plan = file === undefined ? undefined : await readPlanDocument(file);
    const seen = ofOneCluster(await this.observe());
    requireMembers(seen);
    const during = file === undefined ? undefined : toSavedPlan(file, plan, seen);
    const assumption = { ...resolveFailures(down, groups, seen, during), zones, leaderLost, addDead, during };
    const data = toWhatIfData(seen, assumption, { matrix, requireTolerance });
    const error = whatIfError(data, requireTolerance);
    this.answer(error);
    const options = { ...this.tableOptions, style: this.style, exitCode: error?.exitCode ?? 0, seenAt: new Date() };
    return { data, text: () => whatIfText(data, { ...options, nodes: seen.members }) };
  }
}
