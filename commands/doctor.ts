import { ClusterCommand } from '../src/cli/command/cluster-command.js';
import { wholeClusterFlags } from '../src/cli/command/flags.js';
import { type DoctorData, diagnose, doctorError, doctorText, examine } from '../src/cli/health/doctor.js';

export default class Doctor extends ClusterCommand<typeof Doctor> {
  static override summary = 'find what is wrong, causes first, each with what to do next';
  static override description =
    'Only looks; needs no leader. Ends with exit 0 where nothing was found or nothing acts now, 5 where something does. data of --json: looked {nodes, reachable, leader} and findings[] {rank, id, severity, what, evidence[], next[], nodes[]}, severity being acts-now or warning.';
  static override examples = [
    '<%= config.bin %> <%= command.id %>',
    '<%= config.bin %> <%= command.id %> -e 10.0.0.1:7400',
    "<%= config.bin %> <%= command.id %> --json | jq '.data.findings[].what'",
  ];
  static override baseFlags = wholeClusterFlags;
  static override kind = 'Doctor';

  override async run(): Promise<DoctorData> {
    const view = await this.view();
    const data = diagnose(await examine(await this.connect(), view));
    const error = doctorError(data);
    if (error !== undefined) this.answer(error);
    return data;
  }

  protected override text(data: DoctorData): string {
    return doctorText(data, this.style, this.tableOptions.width);
  }
}
