import { Args } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { proposalIdFlag } from '../../src/cli/command/flags.js';
import { registerWriteOutput } from '../../src/cli/kv/kv.js';
import { readPayload } from '../../src/cli/kv/payload.js';

export default class RegisterWrite extends ClusterCommand<typeof RegisterWrite> {
  static override summary = 'write the register';
  static override examples = [
    'raftctl register write "hello"',
    'raftctl register write @state.bin',
    'date | raftctl register write -',
  ];
  static override args = {
    value: Args.string({ description: 'text, @FILE, or - for standard input', required: true }),
  };
  static override flags = { 'request-id': proposalIdFlag };
  static override kind = 'RegisterWrite';
  static override mutating = true;

  async execute() {
    const value = await readPayload(this.args.value);
    const client = await this.session();
    return registerWriteOutput(await client.register.write(value), client.clientId, true);
  }
}
