import { Args } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { proposalIdFlag } from '../../src/cli/command/flags.js';
import { type RegisterWriteData, registerWriteText } from '../../src/cli/kv/kv.js';
import { readPayload } from '../../src/cli/kv/payload.js';

export default class RegisterWrite extends ClusterCommand<typeof RegisterWrite> {
  static override summary = 'write the register';
  static override examples = [
    '<%= config.bin %> <%= command.id %> "hello"',
    '<%= config.bin %> <%= command.id %> @state.bin',
    'date | <%= config.bin %> <%= command.id %> -',
  ];
  static override args = {
    value: Args.string({ description: 'text, @FILE, or - for standard input', required: true, ignoreStdin: true }),
  };
  static override flags = {
    'request-id': proposalIdFlag,
  };
  static override kind = 'RegisterWrite';
  static override mutating = true;

  async run(): Promise<RegisterWriteData> {
    const value = await readPayload(this.args.value);
    const requestId = this.flags['request-id'];
    const client = await this.connect(requestId === undefined ? {} : { clientId: requestId });
    const { index, term, version, duplicate } = await client.register.write(value);
    return { index, term, requestId: client.clientId, version, applied: true, duplicate };
  }

  protected override text(data: RegisterWriteData): string {
    return registerWriteText(data);
  }
}
