import { Args } from '@oclif/core';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { consistencyFlag, numberFlag } from '../../src/cli/command/flags.js';
import { noSuchKey, toKvValueData } from '../../src/cli/kv/kv.js';
import { printable, rawFlag, storedText } from '../../src/cli/kv/values.js';

export default class KvGet extends ClusterCommand<typeof KvGet> {
  static override summary = 'read a key';
  static override description =
    'Prints the value as it was stored. Exits with 1 if the key does not exist, and with 9 if --rev is compacted or in the future. --json shows a JSON value parsed, and binary data in base64; valueEncoding says which.';
  static override examples = [
    'raftctl kv get greeting',
    'raftctl kv get greeting --consistency local --node 2',
    "raftctl kv get ships/1 | jq '.crew'",
  ];
  static override args = { key: Args.string({ description: 'the key', required: true }) };
  static override flags = {
    rev: numberFlag({ description: 'read the key as it was at this revision', min: 1 }),
    raw: rawFlag,
    consistency: consistencyFlag,
  };
  static override kind = 'KvValue';

  async execute() {
    const { key } = this.args;
    const { rev, consistency } = this.flags;
    const pair = await this.withKeys((keys) => keys.get(key, { revision: rev, consistency }));
    this.warnOfOldData();
    if (pair === undefined) this.fail(noSuchKey(key, rev));
    const data = toKvValueData(key, pair);
    if (pair === undefined) return { data, text: '' };
    const value = pair.rawValue ?? pair.value;
    return { data, text: '', content: this.flags.raw ? value : printable(value), names: [`key/${storedText(key)}`] };
  }
}
