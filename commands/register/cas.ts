import { Args, Flags } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { numberFlag, proposalIdFlag } from '../../src/cli/command/flags.js';
import { notSwapped, type RegisterWriteData, registerWriteText, toRegisterExpectation } from '../../src/cli/kv/kv.js';
import { readPayload } from '../../src/cli/kv/payload.js';

export default class RegisterCas extends ClusterCommand<typeof RegisterCas> {
  static override summary = 'write the register if it is as expected';
  static override description = 'Ends with exit 10 where it is not.';
  static override examples = [
    '<%= config.bin %> <%= command.id %> "new" --expect-version 7',
    '<%= config.bin %> <%= command.id %> "new" --expect-value "old"',
    '<%= config.bin %> <%= command.id %> @new.bin --expect-value @old.bin',
  ];
  static override args = {
    value: Args.string({ description: 'text, @FILE, or - for standard input', required: true, ignoreStdin: true }),
  };
  static override flags = {
    'expect-version': numberFlag({
      description: 'only if it has this version; 0: it was never written',
      min: 0,
      helpValue: 'N',
    }),
    'expect-value': Flags.string({ description: 'only where it holds this: text or @FILE', helpValue: 'DATA' }),
    'request-id': proposalIdFlag,
  };
  static override kind = 'RegisterWrite';
  static override mutating = true;

  async run(): Promise<RegisterWriteData> {
    const expect = await toRegisterExpectation(this.flags);
    const value = await readPayload(this.args.value);
    const requestId = this.flags['request-id'];
    const client = await this.connect(requestId === undefined ? {} : { clientId: requestId });
    const { index, term, swapped, version, duplicate } = await client.register.compareAndWrite(expect, value);
    if (!swapped) this.fail(notSwapped('the register', version));
    return { index, term, requestId: client.clientId, version, applied: swapped, duplicate };
  }

  protected override text(data: RegisterWriteData): string {
    return data.applied ? registerWriteText(data) : '';
  }
}
