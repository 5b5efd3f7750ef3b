import { Args } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { proposalIdFlag } from '../../src/cli/command/flags.js';
import { kvWriteOutput, readKeyAndValue } from '../../src/cli/kv/kv.js';

export default class KvPut extends ClusterCommand<typeof KvPut> {
  static override summary = 'write a key';
  static override examples = [
    `raftctl kv put greeting '"hello"'`,
    `raftctl kv put ships/1 '{"name":"Kon-Tiki","crew":6}'`,
    'raftctl kv put settings @settings.json',
  ];
  static override args = {
    key: Args.string({ description: 'the key', required: true }),
    value: Args.string({ description: 'JSON, @FILE, or - for standard input', required: true }),
  };
  static override flags = { 'request-id': proposalIdFlag };
  static override kind = 'KvWrite';
  static override mutating = true;

  async execute() {
    const { key, value } = await readKeyAndValue(this.args.key, this.args.value);
    const client = await this.session();
    return kvWriteOutput(key, await client.kv.put(key, value), client.clientId, true);
  }
}
