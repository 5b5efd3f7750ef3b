import { Args } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { consistencyFlag } from '../../src/cli/command/flags.js';
import { noSuchKey, toKvValueData } from '../../src/cli/kv/kv.js';
import { fromJson, printable, rawFlag } from '../../src/cli/kv/values.js';

export default class KvGet extends ClusterCommand<typeof KvGet> {
  static override summary = 'read a key';
  static override description =
    'Prints text without quotes, and other JSON exactly as it was stored. Exits with 1 if the key does not exist.';
  static override examples = [
    'raftctl kv get greeting',
    'raftctl kv get greeting --consistency local --node 2',
    "raftctl kv get ships/1 | jq '.crew'",
  ];
  static override args = { key: Args.string({ description: 'the key', required: true }) };
  static override flags = { raw: rawFlag, consistency: consistencyFlag };
  static override kind = 'KvValue';

  async execute() {
    const { key } = this.args;
    const { pair } = await (await this.connect()).kv.get(key, this.flags.consistency);
    if (pair === undefined) this.fail(noSuchKey(key));
    const data = toKvValueData(key, pair);
    if (pair === undefined) return { data, text: '' };
    const value = fromJson(pair.value);
    return { data, text: '', content: this.flags.raw ? value : printable(value), names: [`key/${key}`] };
  }
}
