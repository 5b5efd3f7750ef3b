import { Flags } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { numberFlag, proposalIdFlag } from '../../src/cli/command/flags.js';
import { notSwapped, registerWriteOutput, toRegisterCondition } from '../../src/cli/kv/kv.js';
import { readValue, valueArg } from '../../src/cli/kv/values.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class RegisterCas extends ClusterCommand<typeof RegisterCas> {
  static override summary = 'write the register if it matches an expectation';
  static override description = 'Exits with 10 if it does not match.';
  static override examples = [
    'raftctl register cas "new" --expect-version 7',
    'raftctl register cas "new" --expect-value "old"',
    'raftctl register cas @new.bin --expect-value @old.bin',
  ];
  static override args = { value: valueArg };
  static override flags = {
    'expect-version': numberFlag({ description: 'only if it has this version; 0: it was never written' }),
    'expect-value': Flags.string({ description: 'only if it has this value: text or @FILE', helpValue: 'DATA' }),
    'request-id': proposalIdFlag,
  };
  static override kind = 'RegisterWrite';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'RegisterWrite'>> {
    const condition = await toRegisterCondition(this.flags['expect-version'], this.flags['expect-value']);
    const value = await readValue(this.args.value);
    const client = await this.nodes(this.session);
    const response = await client.register.cas(condition, value);
    if (!response.swapped) this.fail(notSwapped('the register', response.version));
    return registerWriteOutput(response, client.clientId, response.swapped);
  }
}
