import { Args } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { consistencyFlag } from '../../src/cli/command/flags.js';
import { noSuchKey, toKvValueData } from '../../src/cli/kv/kv.js';

export default class KvGet extends ClusterCommand<typeof KvGet> {
  static override summary = 'read a key';
  static override description = 'Prints the JSON exactly as it was stored. Exits with 1 if the key does not exist.';
  static override examples = [
    'raftctl kv get greeting',
    'raftctl kv get greeting --consistency local --node 2',
    "raftctl kv get ships/1 | jq '.crew'",
  ];
  static override args = { key: Args.string({ description: 'the key', required: true }) };
  static override flags = { consistency: consistencyFlag };
  static override kind = 'KvValue';

  async execute() {
    const { key } = this.args;
    const { pair } = await (await this.connect()).kv.get(key, this.flags.consistency);
    if (pair === undefined) this.fail(noSuchKey(key));
    const data = toKvValueData(key, pair);
    return { data, text: data.value?.text ?? '' };
  }
}
