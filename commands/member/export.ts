import { counted } from '../../src/base/words.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { fileArg, overwriteFlag } from '../../src/cli/command/flags.js';
import type { Result } from '../../src/cli/results.js';
import { clusterIdOf } from '../../src/clusters/membership.js';
import { ofOneCluster } from '../../src/diagnosis/members.js';
import { specOf, specText } from '../../src/operations/members/member-file.js';
import { readMembers } from '../../src/operations/members/member-list.js';
import { refuseToOverwrite, standardOutput, writeWholeFile } from '../../src/output/write-file.js';

export default class MemberExport extends ClusterCommand<typeof MemberExport> {
  static override summary = 'export the members as YAML';
  static override description =
    'Writes voters and learners with names, addresses and zones, for version control. Edit the file, and raftctl member apply -f makes the cluster match it. raftctl member diff only compares them.';
  static override examples = [
    'raftctl member export members.yaml',
    'raftctl member export > members.yaml',
    "raftctl member export --json | jq '.data.voters'",
  ];
  static override args = { file: fileArg({ description: 'file to write [default: stdout]' }) };
  static override flags = { overwrite: overwriteFlag };
  static override kind = 'MemberSpec';

  async execute(): Promise<Result<'MemberSpec'>> {
    const file = this.args.file === standardOutput ? undefined : this.args.file;
    if (file !== undefined) await refuseToOverwrite(file, this.flags.overwrite);
    const { seen, list, warning } = await readMembers(await this.cluster());
    if (warning) this.caution(warning);
    const data = specOf(list, clusterIdOf(ofOneCluster(seen)));
    const { voters, learners } = data;
    const names = [...voters, ...learners].map(({ id }) => `member/${id}`);
    const yaml = await specText(data);
    if (file === undefined) return { data, text: '', content: yaml, names };
    const saved = await writeWholeFile(file, 0o644, (handle) => handle.writeFile(yaml));
    const text = `${counted(voters.length, 'voter')} and ${counted(learners.length, 'learner')} written to ${file}`;
    return { data, changed: true, written: [saved], text, names };
  }
}
