import { Args, Flags } from '@oclif/core';
import { ClusterCommand } from '../src/cli/command/cluster-command.js';
import { inputFlag, numberFlag, proposalIdFlag } from '../src/cli/command/flags.js';
import { checkBatch, readProposals } from '../src/cli/kv/payload.js';
import { noKeyChanged, proposeAll } from '../src/cli/kv/propose.js';
import type { ChangeResult } from '../src/cli/results.js';
import { findLeader } from '../src/client/leadership.js';

export default class Propose extends ClusterCommand<typeof Propose> {
  static override summary = 'append an entry to the log, and wait until it is applied';
  static override description =
    'On a cluster with the state machine kv, the entry changes no key: use raftctl kv. --batch checks a whole file before its first write, and a pipe line by line. Lines are applied in their order. If you repeat a batch with the same --request-id, it is recognised by its first line. The other lines are matched by position, so do not add or remove any. Correct refused lines in another batch.';
  static override examples = [
    'raftctl propose "hello"',
    'raftctl propose @payload.bin --request-id job-42',
    'raftctl propose --batch proposals.ndjson',
  ];
  static override args = { data: Args.string({ description: 'text, @FILE, or - for standard input' }) };
  static override flags = {
    'request-id': proposalIdFlag,
    count: numberFlag({ description: 'propose it N times', default: 1, min: 1, max: 1_000_000 }),
    batch: inputFlag({ description: 'propose each line of a JSON Lines file, or of stdin' }),
    noop: Flags.boolean({ description: 'propose an entry that changes nothing' }),
  };
  static override kind = 'Proposal';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'Proposal'>> {
    const items = await readProposals(this.args.data, this.flags);
    const { batch, noop } = this.flags;
    const checkSize = batch === undefined ? undefined : await checkBatch(batch);
    const client = await this.nodes(this.session);
    checkSize?.((await findLeader(client.context)).status.proposalBytesMax);
    if (this.verbose) this.progress(`request ${client.clientId}`);
    const { output, error } = await proposeAll(client, items, noop ? { noop } : { raw: true });
    // The entry is applied, so a failure here must not fail the command.
    const leader = noop ? undefined : await findLeader(client.context).catch(() => undefined);
    if (leader?.status.stateMachine === 'kv') this.caution(noKeyChanged(items));
    this.fail(error);
    return output;
  }
}
