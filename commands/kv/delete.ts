import { Args, Flags } from '@oclif/core';
import { RaftctlError, usageError } from '../../src/base/errors.js';
import { KV_COMMAND_KEYS_MAX } from '../../src/base/kv-limits.js';
import { counted } from '../../src/base/words.js';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { proposalIdFlag } from '../../src/cli/command/flags.js';
import { kvWriteOutput, noSuchKey, prefixDeletedOutput } from '../../src/cli/kv/kv.js';
import { confirm } from '../../src/cli/terminal/confirm.js';
import { escapeControl } from '../../src/cli/terminal/style.js';

export default class KvDelete extends ClusterCommand<typeof KvDelete> {
  static override summary = 'delete a key, or all keys with a prefix';
  static override description =
    'Exits with 1 if the key does not exist. --prefix asks first, deletes up to 1,000,000 keys in one revision, and succeeds even if no key matches.';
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
    const response = await client.kv.delete(key, { withPrevious: true });
    if (!response.deleted) this.fail(noSuchKey(key));
    return { ...kvWriteOutput(key, { ...response, version: 0 }, client.clientId, response.deleted), names: [] };
  }

  async #deletePrefix(prefix: string) {
    this.kind = 'KvPrefixDeletion';
    // An unset shell variable must not empty the store.
    if (prefix === '') throw usageError('the prefix is empty', 'to delete all keys, use del "" --prefix in kv txn');
    const client = await this.session();
    const count = await client.kv.count({ prefix });
    const keys = `${counted(count, 'key')} with the prefix "${prefix}"`;
    // The cluster would refuse too, but only after other writes have waited for its count.
    if (count > KV_COMMAND_KEYS_MAX) {
      const hint = `one command deletes at most ${KV_COMMAND_KEYS_MAX} keys: use longer prefixes`;
      throw new RaftctlError('E_TOO_LARGE', `there are ${keys}`, { hint });
    }
    if (!this.flags.yes) await confirm(escapeControl(`Delete ${keys} from ${this.context?.name ?? 'this cluster'}?`));
    return prefixDeletedOutput(prefix, await client.kv.deletePrefix(prefix), client.clientId);
  }
}
