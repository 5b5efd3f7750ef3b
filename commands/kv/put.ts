import { Args } from '@oclif/core';
import { checkKey } from '../../src/base/kv-limits.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { proposalIdFlag } from '../../src/cli/command/flags.js';
import { kvWriteOutput } from '../../src/cli/kv/kv.js';
import { readValue, stringFlag, valueArg } from '../../src/cli/kv/values.js';

export default class KvPut extends ClusterCommand<typeof KvPut> {
  static override summary = 'write a key';
  static override description =
    'Valid JSON is stored as JSON, with every digit. Other values are stored as text. A broken JSON document is refused. In a script, pass arbitrary text on standard input, with --string.';
  static override examples = [
    'raftctl kv put greeting hello',
    'raftctl kv put postcode 10115 --string',
    `raftctl kv put ships/1 '{"name":"Kon-Tiki","crew":6}'`,
    'raftctl kv put settings @settings.json',
  ];
  static override args = {
    key: Args.string({ description: 'the key', required: true }),
    value: valueArg,
  };
  static override flags = { string: stringFlag, 'request-id': proposalIdFlag };
  static override kind = 'KvWrite';
  static override mutating = true;

  async execute() {
    const { key } = this.args;
    checkKey(key);
    const value = await readValue(this.args.value, this.flags.string);
    const client = await this.session();
    return kvWriteOutput(key, await client.kv.put(key, value), client.clientId, true);
  }
}
