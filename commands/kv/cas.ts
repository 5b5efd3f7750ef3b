import { Args, Flags } from '@oclif/core';
import { checkKey } from '../../src/base/kv-limits.js';
import { numberFlag, proposalIdFlag } from '../../src/cli/command/flags.js';
import { KeysCommand, kubernetesYesFlag } from '../../src/cli/kv/keys-command.js';
import { kvWriteOutput, notSwapped, toCondition } from '../../src/cli/kv/kv.js';
import { readValue, ttlFlag, valueArg } from '../../src/cli/kv/values.js';
import type { ChangeResult } from '../../src/cli/results.js';

export default class KvCas extends KeysCommand<typeof KvCas> {
  static override summary = 'write a key if it matches an expectation';
  static override description = 'Exits with 10 if it does not match. The output then shows the current version.';
  static override examples = [
    'raftctl kv cas lock me --expect-absent --ttl 30s',
    'raftctl kv cas counter 8 --expect-version 7',
    'raftctl kv cas counter 8 --expect-value 7',
  ];
  static override args = {
    key: Args.string({ description: 'the key', required: true }),
    value: valueArg,
  };
  static override flags = {
    'expect-absent': Flags.boolean({ description: 'only if the key does not exist' }),
    'expect-version': numberFlag({ description: 'only if it has this version; 0: it does not exist' }),
    'expect-value': Flags.string({ description: 'only if it has exactly this value', helpValue: 'VALUE' }),
    ttl: ttlFlag,
    'request-id': proposalIdFlag,
    yes: kubernetesYesFlag,
  };
  static override kind = 'KvWrite';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'KvWrite'>> {
    const condition = toCondition(this.flags);
    const { key } = this.args;
    checkKey(key);
    const value = await readValue(this.args.value);
    return this.withKeys(async (keys) => {
      await this.confirmKubernetes(keys, [{ key, value }]);
      const response = await keys.cas(key, condition, value, this.flags.ttl);
      if (!response.swapped) this.fail(notSwapped(`key "${key}"`, response.version));
      return kvWriteOutput(key, response, keys.requestId, response.swapped);
    });
  }
}
