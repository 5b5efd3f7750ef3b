import { Args } from '@oclif/core';
import { checkKey } from '../../src/base/kv-limits.js';
import { proposalIdFlag } from '../../src/cli/command/flags.js';
import { KeysCommand, kubernetesYesFlag } from '../../src/cli/kv/keys-command.js';
import { kvWriteOutput } from '../../src/cli/kv/kv.js';
import { readValue, ttlFlag, valueArg } from '../../src/cli/kv/values.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class KvPut extends KeysCommand<typeof KvPut> {
  static override summary = 'write a key';
  static override description =
    'Stores the value byte for byte. In a script, pass arbitrary text on standard input, because an argument may begin with @ or -. Each write replaces the time of --ttl, and a write without it makes the key permanent. A new leader starts the time again.';
  static override examples = [
    'raftctl kv put greeting hello',
    'raftctl kv put workers/7 alive --ttl 30s',
    `raftctl kv put ships/1 '{"name":"Kon-Tiki","crew":6}'`,
    'raftctl kv put settings @settings.json',
  ];
  static override args = {
    key: Args.string({ description: 'the key', required: true }),
    value: valueArg,
  };
  static override flags = { ttl: ttlFlag, 'request-id': proposalIdFlag, yes: kubernetesYesFlag };
  static override kind = 'KvWrite';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'KvWrite'>> {
    const { key } = this.args;
    checkKey(key);
    const value = await readValue(this.args.value);
    return this.withKeys(async (keys) => {
      await this.confirmKubernetes(keys, [{ key, value }]);
      const response = await keys.put(key, value, this.flags.ttl);
      return kvWriteOutput(key, response, keys.requestId, true);
    });
  }
}
