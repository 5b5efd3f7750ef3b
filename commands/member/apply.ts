import { Args } from '@oclif/core';
import { localUser } from '../../src/cli/command/connection.js';
import { ChangeCommand } from '../../src/cli/member/change-command.js';
import {
  earlierResult,
  plannedRequest,
  readPlanFile,
  refusePlanFlags,
  requireCluster,
} from '../../src/cli/member/plan.js';

export default class MemberApply extends ChangeCommand<typeof MemberApply> {
  static override summary = 'apply a plan from raftctl member plan';
  static override description =
    'Runs exactly this plan. Exits with 10 if the configuration or the plan would be different now, and with 2 if the file was edited. Applying a plan twice changes nothing.';
  static override examples = [
    'raftctl member apply plan.json',
    'raftctl member apply plan.json --yes --reason OPS-412',
    'raftctl member apply plan.json --dry-run',
  ];
  static override args = {
    file: Args.string({ description: 'the plan file, or - for standard input', required: true }),
  };

  async execute() {
    refusePlanFlags(this.flags);
    const file = await readPlanFile(this.args.file);
    await requireCluster(await this.adapter(), file, this.args.file);
    if (file.kind === 'StepPlanFile') return this.applyInSteps(file);
    const client = await this.ownCluster();
    const { 'dry-run': dryRun, reason } = this.flags;
    const request = plannedRequest(file, localUser());
    const before = dryRun ? undefined : await earlierResult(client, request);
    if (before !== undefined) {
      this.progress(`change ${before.id} was already applied`);
      return this.output(before);
    }
    return this.send({ ...request, dryRun, reason: reason ?? request.reason });
  }
}
