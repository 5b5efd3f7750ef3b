import { Args } from '@oclif/core';
import { RaftctlError } from '../../../src/base/errors.js';
import { ChangeCommand } from '../../../src/cli/member/change-command.js';
import { recordedChange, retriedWith } from '../../../src/cli/member/change-data.js';
import { promotionFlags, toRequest } from '../../../src/cli/member/change-flags.js';
import { fetchChange } from '../../../src/cli/member/change-status.js';
import { begunReversal, refuseRevert, reversal, reversalLine } from '../../../src/cli/member/reversal.js';
import { requireSameOptions } from '../../../src/cli/member/target.js';

export default class MemberChangeRevert extends ChangeCommand<typeof MemberChangeRevert> {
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

  async execute() {
    const client = await this.ownCluster();
    const repeat = await begunReversal(client, this.flags['request-id'], this.args.id);
    if (repeat !== undefined) {
      const { begun, undone } = repeat;
      requireSameOptions(begun, this.flags);
      if (this.flags['dry-run']) return this.output({ ...recordedChange(begun), dryRun: true });
      return this.resume(begun).catch(retriedWith(`raftctl member change revert ${undone.id}`, begun.request));
    }
    const { record } = await fetchChange(client, this.args.id ?? '');
    const current = await client.listMembersOfLeader();
    const target = this.#reversal(record, current, await client.changes.list());
    this.progress(reversalLine(record, current));
    const request = { ...toRequest(target, this.flags, this.flags['dry-run']), reverts: record.id };
    return this.send(request).catch(retriedWith(`raftctl member change revert ${record.id}`, request));
  }

  /** In a dry run, a refusal exits with 9, like a failed check. */
  #reversal(...[record, current, changes]: Parameters<typeof reversal>) {
    try {
      const target = reversal(record, current, changes);
      if (this.args.id === undefined) refuseRevert(record, changes);
      return target;
    } catch (thrown) {
      if (!this.flags['dry-run'] || !(thrown instanceof RaftctlError)) throw thrown;
      throw new RaftctlError('E_REFUSED', thrown.message, { facts: thrown.facts, hint: thrown.hint });
    }
  }
}
