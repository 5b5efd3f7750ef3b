import { Flags } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { inputFlag } from '../../src/cli/command/flags.js';
import { typedConnection } from '../../src/cli/command/hints.js';
import type { Result } from '../../src/cli/results.js';
import { clusterIdOf } from '../../src/clusters/membership.js';
import { assess, outageOf } from '../../src/diagnosis/assess.js';
import { ofOneCluster } from '../../src/diagnosis/members.js';
import { fileCommand } from '../../src/operations/members/declaration.js';
import {
  compareMembers,
  differenceError,
  type MemberDiffData,
  memberDiffText,
} from '../../src/operations/members/member-diff.js';
import { readSpec } from '../../src/operations/members/member-file.js';
import { readMembers } from '../../src/operations/members/member-list.js';

export default class MemberDiff extends ClusterCommand<typeof MemberDiff> {
  static override summary = 'compare the members with a file';
  static override description =
    'Reads a file from raftctl member export. Shows the members that differ, and how to make the cluster match: usually with raftctl member apply -f. Fields that the file omits are not compared.';
  static override examples = [
    'raftctl member diff -f members.yaml',
    'raftctl member diff -f members.yaml --detailed-exitcode',
    "raftctl member diff -f members.yaml --json | jq -r '.data.commands[]'",
  ];
  static override flags = {
    file: inputFlag({ char: 'f', description: 'the member file', required: true }),
    'detailed-exitcode': Flags.boolean({ description: 'exit with 13 if there are differences; needs a leader' }),
  };
  static override kind = 'MemberDiff';

  async execute(): Promise<Result<'MemberDiff'>> {
    const spec = await readSpec(this.flags.file);
    const cluster = await this.cluster();
    const { seen, list, warning } = await readMembers(cluster);
    if (warning) this.caution(warning);
    if (this.flags['detailed-exitcode'] && seen.leader === undefined) throw outageOf(assess(seen, cluster.advice));
    const listed = { ...list, clusterId: clusterIdOf(ofOneCluster(seen)) };
    const { differences, commands, manualSteps, doubts } = compareMembers(
      listed,
      spec,
      await this.ability('membership'),
    );
    const same = differences.length === 0;
    const apply = same || manualSteps.length + doubts.length > 0 ? null : fileCommand('apply', this.flags.file);
    const diff = { same, differences, apply, commands, manualSteps, doubts };
    if (list.phase === 'joint') {
      const message = 'the configuration is joint: the file is compared with its target. Finish that change first';
      this.caution({ code: 'W_JOINT', message });
    }
    // A file cannot show that a member has lost its data.
    for (const { code, what, nodes } of seen.findings) {
      if (code === 'W_WIPED' && nodes?.length) this.caution({ code, message: `${what}; see raftctl doctor` });
    }
    // Scripts run these commands, so they must name the same cluster.
    const connected = (line: string) => `${line} ${typedConnection(this.raw)}`.trimEnd();
    const data: MemberDiffData = { ...diff, apply: apply && connected(apply), commands: commands.map(connected) };
    if (!data.same && this.flags['detailed-exitcode']) this.answer(differenceError(data, this.flags.file));
    return { data, text: memberDiffText(diff, this.style), names: data.differences.map(({ id }) => `member/${id}`) };
  }
}
