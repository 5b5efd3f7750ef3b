import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { proposalIdFlag } from '../../src/cli/command/flags.js';
import { registerWriteOutput } from '../../src/cli/kv/kv.js';
import { readValue, valueArg } from '../../src/cli/kv/values.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class RegisterWrite extends ClusterCommand<typeof RegisterWrite> {
  static override summary = 'write the register';
  static override examples = [
    'raftctl register write "hello"',
    'raftctl register write @state.bin',
    'date | raftctl register write -',
  ];
  static override args = { value: valueArg };
  static override flags = { 'request-id': proposalIdFlag };
  static override kind = 'RegisterWrite';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'RegisterWrite'>> {
    const value = await readValue(this.args.value);
    const client = await this.nodes(this.session);
    return registerWriteOutput(await client.register.write(value), client.clientId, true);
  }
}
