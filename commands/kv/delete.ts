import { Args, Flags } from '@oclif/core';
import { usageError } from '../../src/base/errors.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { proposalIdFlag } from '../../src/cli/command/flags.js';
import { keyCount, kvWriteOutput, noSuchKey, prefixDeletedOutput } from '../../src/cli/kv/kv.js';
import { confirm } from '../../src/cli/terminal/confirm.js';
import { escapeControl } from '../../src/cli/terminal/style.js';

export default class KvDelete extends ClusterCommand<typeof KvDelete> {
  static override summary = 'delete a key, or all keys with a prefix';
  static override description =
    'Exits with 1 if the key does not exist. --prefix asks first, deletes up to 100,000 keys in one revision, and succeeds even if no key matches.';
  static override examples = [
    'raftctl kv delete greeting',
    'raftctl kv delete --prefix ships/ --yes',
    'raftctl kv delete ships/1 --request-id job-42',
  ];
  static override args = { key: Args.string({ description: 'the key', required: true }) };
  static override flags = {
    prefix: Flags.boolean({ description: 'delete all keys that begin with KEY' }),
    yes: Flags.boolean({ char: 'y', description: 'do not ask for confirmation' }),
    'request-id': proposalIdFlag,
  };
  static override kind = 'KvWrite';
  static override mutating = true;

  async execute() {
    const { key } = this.args;
    if (this.flags.prefix) return this.#deletePrefix(key);
    const client = await this.session();
    const response = await client.kv.delete(key);
    if (!response.deleted) this.fail(noSuchKey(key));
    return { ...kvWriteOutput(key, { ...response, version: 0 }, client.clientId, response.deleted), names: [] };
  }

  async #deletePrefix(prefix: string) {
    this.kind = 'KvPrefixDeletion';
    // An unset shell variable must not empty the store.
    if (prefix === '') throw usageError('the prefix is empty', 'to delete all keys, use del "" --prefix in kv txn');
    const client = await this.session();
    const store = await client.store();
    if (!this.flags.yes) {
      const keys = `${keyCount(await store.count({ prefix }))} with the prefix "${prefix}"`;
      await confirm(escapeControl(`Delete ${keys} from ${this.context?.name ?? 'this cluster'}?`));
    }
    return prefixDeletedOutput(prefix, await store.deletePrefix(prefix), client.clientId);
  }
}
