import { Args, Flags } from '@oclif/core';
import { RaftctlError, usageError } from '../../src/base/errors.js';
import { KV_COMMAND_KEYS_MAX } from '../../src/base/kv-limits.js';
import { counted } from '../../src/base/words.js';
import { proposalIdFlag } from '../../src/cli/command/flags.js';
import { KeysCommand } from '../../src/cli/kv/keys-command.js';
import { kvWriteOutput, noSuchKey, prefixDeletedOutput } from '../../src/cli/kv/kv.js';
import type { ChangeResult } from '../../src/cli/results.js';
import type { Keys } from '../../src/clusters/keys/keys.js';
import { escapeControl } from '../../src/output/style.js';

export default class KvDelete extends KeysCommand<typeof KvDelete> {
  static override summary = 'delete a key, or all keys with a prefix';
  static override description =
    'Exits with 1 if the key does not exist, unless you add --ignore-missing. --prefix asks first, deletes up to 1,000,000 keys in one revision, and succeeds even if no key matches.';
  static override examples = [
    'raftctl kv delete greeting',
    'raftctl kv delete --prefix ships/ --yes',
    'raftctl kv delete ships/1 --request-id job-42',
  ];
  static override args = { key: Args.string({ description: 'the key', required: true }) };
  static override flags = {
    prefix: Flags.boolean({ description: 'delete all keys that begin with KEY' }),
    'ignore-missing': Flags.boolean({ description: 'succeed if the key does not exist' }),
    yes: Flags.boolean({ char: 'y', description: 'do not ask for confirmation' }),
    'request-id': proposalIdFlag,
  };
  static override kind = 'KvWrite';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'KvWrite' | 'KvPrefixDeletion'>> {
    const { key } = this.args;
    if (!this.flags.prefix) return this.withKeys((keys) => this.#deleteKey(keys, key));
    this.kind = 'KvPrefixDeletion';
    // An unset shell variable must not empty the store.
    if (key === '') throw usageError('the prefix is empty', 'to delete all keys, use del "" --prefix in kv txn');
    return this.withKeys((keys) => this.#deletePrefix(keys, key));
  }

  async #deleteKey(keys: Keys, key: string) {
    await this.confirmKubernetes(keys, [{ key }]);
    const response = await keys.delete(key);
    if (!response.deleted && !this.flags['ignore-missing']) this.fail(noSuchKey(key));
    return { ...kvWriteOutput(key, { ...response, version: 0 }, keys.requestId, response.deleted), names: [] };
  }

  async #deletePrefix(keys: Keys, prefix: string) {
    const count = await keys.count({ prefix });
    const doomed = `${counted(count, 'key')} with the prefix "${prefix}"`;
    // Other writes would wait for the deletion, or on raftctl's own nodes for the count before their refusal.
    if (count > KV_COMMAND_KEYS_MAX) {
      const hint = `one command deletes at most ${KV_COMMAND_KEYS_MAX} keys: use longer prefixes`;
      throw new RaftctlError('E_TOO_LARGE', `there are ${doomed}`, { hint });
    }
    const id = await keys.clusterId?.();
    if (id !== undefined) this.progress(`${await this.clusterLine(id)} has ${escapeControl(doomed)}`);
    await this.warnOfKubernetes(keys, [{ prefix }]);
    if (!this.flags.yes) await this.confirm(`Delete ${doomed}`, id);
    return prefixDeletedOutput(prefix, await keys.deletePrefix(prefix), keys.requestId);
  }
}
