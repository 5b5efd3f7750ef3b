import { ClusterCommand } from '../src/cli/command/cluster-command.js';
import { wholeClusterFlags } from '../src/cli/command/flags.js';
import { clocksText, diagnose, doctorError, doctorText, examine } from '../src/cli/health/doctor.js';

export default class Doctor extends ClusterCommand<typeof Doctor> {
  static override summary = 'find what is wrong, why, and what to do next';
  static override description =
    'Checks leader, quorum, membership changes, node identities, links, replication, disks, certificates and clocks. Needs no leader, and changes nothing. Exits with 5 if a finding is critical ("acts-now" in JSON), and with 0 if there are only warnings. -o wide also lists all clocks.';
  static override examples = ['raftctl doctor', 'raftctl doctor -o wide', 'raftctl doctor --json | jq .data.findings'];
  static override baseFlags = wholeClusterFlags;
  static override kind = 'Doctor';

  async execute() {
    const data = diagnose(await examine(await this.connect(), await this.view()));
    this.answer(doctorError(data));
    const text = doctorText(data, this.style, this.tableOptions.width);
    return { data, text: this.wide ? `${text}\n\n${await clocksText(data, this.tableOptions)}` : text };
  }
}
