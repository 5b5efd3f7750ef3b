import { Args } from '@oclif/core';
import { changeCommandFlags, refusePlanFlags } from '../../src/cli/member/change-flags.js';
import { MemberCommand } from '../../src/cli/member/member-command.js';
import { readPlanFile } from '../../src/cli/member/plan-file.js';

export default class MemberApply extends MemberCommand<typeof MemberApply> {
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
  static override baseFlags = changeCommandFlags;
  static override kind = 'Change';
  static override mutating = true;

  async execute() {
    refusePlanFlags(this.flags);
    const file = await readPlanFile(this.args.file);
    const engine = await this.engine();
    return this.carryOut(await engine.load(file, this.args.file));
  }
}
