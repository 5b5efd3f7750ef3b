import { Flags } from '@oclif/core';
import { RaftctlError, usageError } from '../../src/base/errors.js';
import { fileArg, inputFlag } from '../../src/cli/command/flags.js';
import { changeCommandFlags, refusePlanFlags } from '../../src/cli/member/change-flags.js';
import { MemberCommand } from '../../src/cli/member/member-command.js';
import type { ChangeResult } from '../../src/cli/results.js';
import { readDeclaration } from '../../src/operations/members/declaration.js';
import type { Change, Plan } from '../../src/operations/members/engine.js';
import { readPlanFile } from '../../src/operations/members/plan-file.js';

export default class MemberApply extends MemberCommand<typeof MemberApply> {
  static override summary = 'make the members match a file, or run a saved plan';
  static override description = [
    'With -f, it shows one plan for all differences, asks, and runs it. Members that the file omits are removed; with --yes, that also needs --prune. A new member needs an id and an address, or on other products a name and an address. If the command is interrupted, run it again.',
    'A saved plan runs exactly as it is. It exits with 10 if the configuration or the plan would be different now, and with 2 if the file was edited. A second run changes nothing.',
  ].join('\n\n');
  static override examples = [
    'raftctl member apply -f members.yaml',
    'raftctl member apply plan.json --yes --reason OPS-412',
    'raftctl member apply -f - --yes --prune < members.yaml',
    'raftctl member apply plan.json --dry-run',
  ];
  static override args = {
    plan: fileArg({ description: 'a plan from raftctl member plan --out, or -' }),
  };
  static override flags = {
    file: inputFlag({ char: 'f', description: 'the wanted members, from raftctl member export' }),
    prune: Flags.boolean({ description: 'with --yes, allow removals and demotions', dependsOn: ['file'] }),
    'detailed-exitcode': Flags.boolean({ description: 'exit with 13 unless there is nothing to change' }),
  };
  static override baseFlags = changeCommandFlags;
  static override kind = 'Change';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Change' | 'StepChange'>> {
    const output = await this.carryOut(await this.#change());
    if (this.flags['detailed-exitcode'] && !output.data.unchanged) {
      this.answer(new RaftctlError('E_DIFFERS', 'the plan changes something'));
    }
    return output;
  }

  async #change(): Promise<Change> {
    const [{ plan }, { file }] = [this.args, this.flags];
    if (file !== undefined && plan === undefined) {
      const declaration = await readDeclaration(file, this.caution.bind(this));
      const change = await (await this.engine()).declare(declaration, false);
      if (this.flags.yes && !this.flags.prune) refuseLosses(await change.plan());
      return change;
    }
    if (file !== undefined || plan === undefined) {
      throw usageError('give either -f with a member file, or a saved plan', 'raftctl member apply --help');
    }
    const saved = await readPlanFile(plan);
    refusePlanFlags(this.flags);
    return (await this.engine()).load(saved, plan);
  }
}

/** A file that is outdated or cut off looks like one that is meant to shrink the cluster. */
function refuseLosses({ members }: Plan): void {
  const facts = members.flatMap(({ name, now, after }) => {
    if (now !== null && after === null) return `it would remove ${name}`;
    return now === 'voter' && after === 'learner' ? `it would demote ${name}` : [];
  });
  if (facts.length === 0) return;
  throw new RaftctlError('E_REFUSED', 'the file takes members away, which --yes alone does not allow', {
    facts,
    hint: 'check that the file is current and complete; then add --prune, or leave out --yes',
  });
}
