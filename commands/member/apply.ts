import { Flags } from '@oclif/core';
import { RaftctlError, usageError } from '../../src/base/errors.js';
import { fileArg, inputFlag } from '../../src/cli/command/flags.js';
import { changeCommandFlags, refusePlanFlags } from '../../src/cli/member/change-flags.js';
import { readDeclaration } from '../../src/cli/member/declaration.js';
import type { Change } from '../../src/cli/member/engine.js';
import { MemberCommand } from '../../src/cli/member/member-command.js';
import { readPlanFile } from '../../src/cli/member/plan-file.js';

export default class MemberApply extends MemberCommand<typeof MemberApply> {
  static override summary = 'make the members match a file, or run a saved plan';
  static override description =
    'With -f, shows one plan for all differences, asks, and runs it: omitted members are removed, and a new one needs id and address (on other products: name and address, no id). If it is interrupted, run it again. A saved plan runs exactly as it is: it exits with 10 if the configuration or the plan would be different now, and with 2 if it was edited. A second run changes nothing.';
  static override examples = [
    'raftctl member apply -f members.yaml',
    'raftctl member apply plan.json --yes --reason OPS-412',
    'raftctl member apply -f - --yes < members.yaml',
    'raftctl member apply plan.json --dry-run',
  ];
  static override args = {
    plan: fileArg({ description: 'a plan from raftctl member plan --out, or -' }),
  };
  static override flags = {
    file: inputFlag({ char: 'f', description: 'the wanted members, from raftctl member export' }),
    'detailed-exitcode': Flags.boolean({ description: 'exit with 13 unless there is nothing to change' }),
  };
  static override baseFlags = changeCommandFlags;
  static override kind = 'Change';
  static override mutating = true;

  async execute() {
    const output = await this.carryOut(await this.#change());
    if (this.flags['detailed-exitcode'] && !(output.data as { unchanged: boolean }).unchanged) {
      this.answer(new RaftctlError('E_DIFFERS', 'the plan changes something'));
    }
    return output;
  }

  async #change(): Promise<Change> {
    const [{ plan }, { file }] = [this.args, this.flags];
    if (file !== undefined && plan === undefined) {
      const declaration = await readDeclaration(file, this.caution.bind(this));
      return (await this.engine()).declare(declaration, false);
    }
    if (file !== undefined || plan === undefined) {
      throw usageError('give either -f with a member file, or a saved plan', 'raftctl member apply --help');
    }
    const saved = await readPlanFile(plan);
    refusePlanFlags(this.flags);
    return (await this.engine()).load(saved, plan);
  }
}
