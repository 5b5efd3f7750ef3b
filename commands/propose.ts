import { Args, Flags } from '@oclif/core';
import { ClusterCommand } from '../src/cli/command/cluster-command.js';
import { numberFlag, proposalIdFlag } from '../src/cli/command/flags.js';
import { type ProposalData, proposalText, proposeMany, toProposalData } from '../src/cli/kv/kv.js';
import { payloadsOf } from '../src/cli/kv/payload.js';

export default class Propose extends ClusterCommand<typeof Propose> {
  static override summary = 'append an entry to the log, and wait until it is applied';
  static override description =
    'A batch that is repeated with its --request-id is known by its first line, and the other lines by their numbers.';
  static override examples = [
    '<%= config.bin %> <%= command.id %> "hello"',
    '<%= config.bin %> <%= command.id %> @payload.bin --request-id job-42',
    '<%= config.bin %> <%= command.id %> --batch proposals.ndjson',
  ];
  static override args = {
    data: Args.string({ description: 'text, @FILE, or - for standard input', ignoreStdin: true }),
  };
  static override flags = {
    'request-id': proposalIdFlag,
    count: numberFlag({ description: 'propose it so often', default: 1, min: 1, max: 1_000_000, helpValue: 'N' }),
    batch: Flags.string({
      description: 'propose each line of a file of JSON lines, or of standard input',
      helpValue: 'FILE|-',
    }),
    noop: Flags.boolean({ description: 'propose an entry without data, that does nothing' }),
  };
  static override kind = 'Proposal';
  static override mutating = true;

  async run(): Promise<ProposalData> {
    const { 'request-id': requestId, count, batch, noop } = this.flags;
    const items = await payloadsOf({ data: this.args.data, batch, noop, count });
    const client = await this.connect(requestId === undefined ? {} : { clientId: requestId });
    if (this.verbose) this.progress(`request ${client.clientId}`);
    if (items.single !== undefined) {
      const { kind, payload } = items.single;
      return toProposalData(await client.propose(kind, payload), client.clientId);
    }
    const { data, error } = await proposeMany(client, items.many);
    if (error !== undefined) this.fail(error);
    return data;
  }

  protected override text(data: ProposalData): string {
    return proposalText(data);
  }

  protected override names({ index }: ProposalData): readonly string[] {
    return [`entry/${index}`];
  }
}
