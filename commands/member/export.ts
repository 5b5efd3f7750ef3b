import { Args, Flags } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { refuseToOverwrite, standardOutput } from '../../src/cli/files/write-file.js';
import { type MemberSpec, specOf, specText, writeSpec } from '../../src/cli/member/member-file.js';
import { toMemberListData } from '../../src/cli/member/members.js';
import { counted } from '../../src/cli/terminal/units.js';

export default class MemberExport extends ClusterCommand<typeof MemberExport> {
  static override summary = 'write down who belongs to the cluster, as YAML';
  static override description =
    'Voters and learners with names, addresses and zones, for a repository. raftctl member diff compares it with what is there.';
  static override examples = [
    '<%= config.bin %> <%= command.id %> members.yaml',
    '<%= config.bin %> <%= command.id %> > members.yaml',
    "<%= config.bin %> <%= command.id %> --json | jq '.data.voters'",
  ];
  static override args = { file: Args.string({ description: 'where to write it; stdout where it is left out' }) };
  static override flags = {
    overwrite: Flags.boolean({ description: 'replace a file of this name', default: false }),
  };
  static override kind = 'MemberSpec';

  async run(): Promise<MemberSpec> {
    const file = this.#file;
    if (file !== undefined) await refuseToOverwrite(file, this.flags.overwrite);
    const client = await this.connect();
    const members = await client.listMembers();
    const spec = specOf(toMemberListData(members, await client.view()), members.clusterId);
    if (file !== undefined) await writeSpec(file, spec);
    return spec;
  }

  get #file(): string | undefined {
    return this.args.file === standardOutput ? undefined : this.args.file;
  }

  protected override async text(spec: MemberSpec): Promise<string> {
    const file = this.#file;
    if (file === undefined) return (await specText(spec)).trimEnd();
    return `${counted(spec.voters.length, 'voter')} and ${counted(spec.learners.length, 'learner')} written to ${file}`;
  }

  protected override names({ voters, learners }: MemberSpec): readonly string[] {
    return [...voters, ...learners].map(({ id }) => `member/${id}`);
  }
}
