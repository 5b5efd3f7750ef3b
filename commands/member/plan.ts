import { Flags } from '@oclif/core';
import { RaftctlError } from '../../src/base/errors.js';
import { shellWord } from '../../src/base/shell-word.js';
import { fileFlag, overwriteFlag } from '../../src/cli/command/flags.js';
import { refuseToOverwrite, writeDocumentFile } from '../../src/cli/files/write-file.js';
import { checkWarnings, planRefusal } from '../../src/cli/member/change-data.js';
import { planFlags, promotionFlags, spareFlag, toRequest } from '../../src/cli/member/change-flags.js';
import { makePlan } from '../../src/cli/member/plan.js';
import { planText } from '../../src/cli/member/plan-text.js';
import { MemberCommand } from '../../src/cli/member/single-steps/member-command.js';
import { plannedTarget, plannedVerb, targetFlags } from '../../src/cli/member/target.js';

export default class MemberPlan extends MemberCommand<typeof MemberPlan> {
  static override summary = 'plan a membership change, and save the plan';
  static override description =
    'The leader plans and checks the change, but does not start it. raftctl member apply runs exactly the saved plan, and only if the configuration has not changed.';
  static override examples = [
    'raftctl member plan --voters 1,3,4 --out plan.json',
    'raftctl member plan --replace 3 --with 10.0.0.6:7400 --out p.json',
    'raftctl member plan --remove 2 --detailed-exitcode',
  ];
  static override flags = {
    out: fileFlag({ description: 'file for the plan' }),
    ...targetFlags,
    ...planFlags,
    ...promotionFlags,
    ...spareFlag,
    overwrite: overwriteFlag,
    'detailed-exitcode': Flags.boolean({ description: 'exit with 13 if the plan would change something' }),
  };
  static override kind = 'Plan';

  async execute() {
    const { out, overwrite } = this.flags;
    if (out !== undefined) await refuseToOverwrite(out, overwrite);
    const verb = plannedVerb(this.flags);
    const steps = await this.singleSteps();
    const { data, file, refusal, text, names } = await (steps ? this.planInSteps(steps, verb) : this.#askLeader());
    this.fail(refusal);
    if (this.flags['detailed-exitcode'] && !data.unchanged) {
      this.answer(new RaftctlError('E_DIFFERS', 'the plan changes something'));
    }
    if (out !== undefined && refusal === undefined) {
      await writeDocumentFile(out, file, 0o644);
      this.progress(`written to ${out}. Apply it with: raftctl member apply ${shellWord(out)}`);
    }
    return { data, text: data.unchanged ? 'nothing to change' : `${text}\nA plan: nothing was changed.`, names };
  }

  async #askLeader() {
    const client = await this.ownCluster();
    const target = await plannedTarget(client, this.flags);
    const { data, file, startHint } = await makePlan(
      client,
      toRequest({ ...target, explicitLeave: this.flags['explicit-leave'] }, this.flags, true),
    );
    const refusal = planRefusal(data);
    if (refusal === undefined) for (const line of startHint) this.progress(line);
    // A plan without steps is not shown.
    if (data.unchanged) for (const warning of checkWarnings(data)) this.caution(warning);
    const text = await planText(data, { ...this.tableOptions, style: this.style });
    return { data, file, refusal, text, names: [`change/${data.id}`] };
  }
}
