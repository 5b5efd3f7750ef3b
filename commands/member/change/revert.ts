import { Args } from '@oclif/core';
import { changeCommandFlags, promotionFlags } from '../../../src/cli/member/change-flags.js';
import { MemberCommand } from '../../../src/cli/member/member-command.js';
import type { ChangeResult } from '../../../src/cli/results.js';

export default class MemberChangeRevert extends MemberCommand<typeof MemberChangeRevert> {
  static override summary = 'undo a finished membership change';
  static override description =
    'Starts a new change back to the old voters and learners. Without an id, it undoes the last change, unless that was a revert. So running it twice is safe. A removed voter can only return with its old data directory. Names, zones and priorities stay as they are.';
  static override examples = [
    'raftctl member change revert --dry-run',
    'raftctl member change revert 01HZX3P2QK7V',
    'raftctl member change revert --reason "took the wrong one out"',
  ];
  static override args = { id: Args.string({ description: 'id of the change' }) };
  static override flags = promotionFlags;
  static override baseFlags = changeCommandFlags;
  static override kind = 'Change';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Change' | 'StepChange'>> {
    const engine = await this.jointEngine();
    return this.carryOut(await engine.revert(this.args.id));
  }
}
