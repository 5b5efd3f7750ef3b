import { Flags } from '@oclif/core';
import { RaftctlError } from '../../src/base/errors.js';
import { shellWord } from '../../src/base/shell-word.js';
import { fileFlag, inputFlag, overwriteFlag } from '../../src/cli/command/flags.js';
import { planFlags, promotionFlags, spareFlag } from '../../src/cli/member/change-flags.js';
import { MemberCommand } from '../../src/cli/member/member-command.js';
import { plannedRequest, requestFlags } from '../../src/cli/member/request-flags.js';
import type { Result } from '../../src/cli/results.js';
import { readDeclaration } from '../../src/operations/members/declaration.js';
import { type Change, checkWarnings } from '../../src/operations/members/engine.js';
import { sealPlan } from '../../src/operations/members/plan-file.js';
import { refuseToOverwrite, writeDocumentFile } from '../../src/output/write-file.js';

export default class MemberPlan extends MemberCommand<typeof MemberPlan> {
  static override summary = 'plan a membership change, and save the plan';
  static override description =
    'Plans and checks the change, but does not start it. With -f, one plan covers all differences from the file. raftctl member apply runs exactly the saved plan, and only if the configuration has not changed.';
  static override examples = [
    'raftctl member plan -f members.yaml',
    'raftctl member plan --voters 1,3,4 --out plan.json',
    'raftctl member plan --replace 3 --with 10.0.0.6:7400 --out p.json',
    'raftctl member plan --remove 2 --detailed-exitcode',
  ];
  static override flags = {
    file: inputFlag({
      char: 'f',
      description: 'the wanted members, from raftctl member export',
      exclusive: Object.keys(requestFlags),
    }),
    out: fileFlag({ description: 'file for the plan' }),
    ...requestFlags,
    ...planFlags,
    ...promotionFlags,
    ...spareFlag,
    overwrite: overwriteFlag,
    'detailed-exitcode': Flags.boolean({ description: 'exit with 13 if the plan would change something' }),
  };
  static override kind = 'Plan';

  async execute(): Promise<Result<'Plan' | 'StepPlan'>> {
    const { out, overwrite } = this.flags;
    if (out !== undefined) await refuseToOverwrite(out, overwrite);
    const plan = await (await this.#change()).plan();
    const { planData: data = plan.data, names, unchanged, refusal } = plan;
    this.advise(plan);
    this.fail(refusal);
    // A plan without steps is not shown.
    if (unchanged) for (const warning of checkWarnings(plan.checks)) this.caution(warning);
    if (this.flags['detailed-exitcode'] && !unchanged) {
      this.answer(new RaftctlError('E_DIFFERS', 'the plan changes something'));
    }
    const text = async () =>
      unchanged ? 'nothing to change' : `${await this.textOf(plan)}\nA plan: nothing was changed.`;
    if (out === undefined || refusal !== undefined) return { data, text, names };
    const file = await writeDocumentFile(out, sealPlan(await plan.file(), new Date()), 0o644);
    this.progress(`written to ${out}. Apply it with: raftctl member apply ${shellWord(out)}`);
    return { data, changed: true, written: [file], text, names };
  }

  async #change(): Promise<Change> {
    const { file } = this.flags;
    const wanted =
      file === undefined ? plannedRequest(this.flags) : await readDeclaration(file, this.caution.bind(this));
    const verb = 'verb' in wanted ? wanted.verb : undefined;
    const engine = await this.engine(verb, verb && `--${verb}`);
    this.kind = engine.kinds.plan;
    return 'verb' in wanted ? engine.prepare(wanted, true) : engine.declare(wanted, true);
  }
}
