import { Flags } from '@oclif/core';
import { usageError } from '../../src/base/errors.js';
import { memberWord } from '../../src/base/member-id.js';
import { memberArg, numberFlag, proposalIdFlag } from '../../src/cli/command/flags.js';
import { alreadyMoved, LeadershipCommand, sessionOf, transferOutput, yesFlag } from '../../src/cli/node/leading.js';
import type { ChangeResult } from '../../src/cli/results.js';
import type { Transfer } from '../../src/clusters/model.js';
import { resolveMember } from '../../src/input/member-names.js';
import type { Member } from '../../src/model/observation.js';

export default class LeaderTransfer extends LeadershipCommand<typeof LeaderTransfer> {
  static override summary = 'move the leadership to another voter';
  static override description = [
    'Hands the leadership over, and waits for the result. Without an id, an up-to-date voter is chosen by working links, preferred zone, priority and round trips. A second run then moves the leadership again, unless it has the same --request-id.',
    'A voter that you name keeps leading even outside the preferred zone. It must reach a majority within its election timeout, and accept connections from every member that can connect to the leader. Vault chooses the successor itself, so it takes no id.',
  ].join('\n\n');
  static override examples = [
    'raftctl leader transfer 3',
    'raftctl leader transfer --auto',
    'raftctl leader transfer 3 --max-lag 0',
  ];
  static override args = { id: memberArg({ description: 'id or name of the new leader' }) };
  static override flags = {
    auto: Flags.boolean({ description: 'let the leader choose; this is the default' }),
    'max-lag': numberFlag({ description: 'most entries that the new leader may lag' }),
    'request-id': proposalIdFlag,
    yes: yesFlag,
  };

  async execute(): Promise<ChangeResult<'Transfer'>> {
    const { id: word } = this.args;
    const { auto, 'max-lag': maxLag, 'request-id': requestId } = this.flags;
    if (word !== undefined && auto)
      throw usageError(`--auto lets the leader choose, and ${word} is a choice`, 'leave one out');
    if (requestId !== undefined) return this.#transferOnce(requestId);
    const { transfer, stepDown, isManaged } = await this.ability('leadership');
    if (transfer === undefined && word !== undefined) throw await this.refusal('ID');
    if (transfer === undefined && maxLag !== undefined) throw await this.refusal('--max-lag');
    const move = transfer ?? (stepDown && (() => stepDown()));
    if (move === undefined) throw await this.refusal();
    if (isManaged) return this.#output(await move(word === undefined ? word : await this.nodeId(word), maxLag), []);
    const members = await this.introduce();
    const to = word === undefined ? word : resolveMember(word, members);
    await this.confirmMove(to === undefined ? to : memberWord(to, members));
    return this.#output(await move(to, maxLag), members);
  }

  #output(transfer: Transfer, members: readonly Member[]) {
    const message = `node ${memberWord(transfer.to, members)} leads already`;
    if (transfer.unchanged) this.caution({ code: 'W_UNCHANGED', message });
    return transferOutput(transfer, members);
  }

  async #transferOnce(requestId: string) {
    const hint = 'name the new leader, and leave out --request-id: that is safe to repeat';
    if (this.args.id !== undefined) throw usageError('--request-id is for a transfer that names no voter', hint);
    const { transfer, isManaged } = await this.ability('leadership', sessionOf('transfer', requestId));
    if (!isManaged || transfer === undefined) throw await this.refusal('--request-id', 'leave out --request-id');
    const response = await transfer(undefined, this.flags['max-lag'], true);
    if (response.unchanged) this.caution(alreadyMoved);
    return transferOutput(response);
  }
}
