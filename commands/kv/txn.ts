import { Flags } from '@oclif/core';
import { counted } from '../../src/base/words.js';
import { fileArg, proposalIdFlag } from '../../src/cli/command/flags.js';
import { KeysCommand } from '../../src/cli/kv/keys-command.js';
import { comparisonFailed, txnOutput } from '../../src/cli/kv/kv.js';
import { readTxn } from '../../src/cli/kv/txn-input.js';
import type { ChangeResult } from '../../src/cli/results.js';
import type { KvTxn as Txn } from '../../src/client/index.js';
import type { Keys } from '../../src/clusters/keys/keys.js';

export default class KvTxn extends KeysCommand<typeof KvTxn> {
  static override summary = 'compare and change several keys at once';
  static override description = [
    'Reads the format of etcdctl txn: comparisons, an empty line, operations for success, an empty line, operations for failure. Exits with 10 if a comparison fails.',
    'Compare value, mod, create, version or lease with =, !=, < or >. mod is the version that kv list shows, and 0 for a missing key; version counts the writes of a key.',
    'Operations are put KEY VALUE [--lease HEX], get KEY [--limit N] [--rev N], and del KEY. get and del also take an end key, --prefix or --from-key. Double quotes allow escapes for any byte, as in "a\\xff".',
  ].join('\n\n');
  static override examples = [
    String.raw`printf '\nput a 1\nput b 2\n' | raftctl kv txn`,
    String.raw`printf 'mod("c") = "0"\n\nput c 1\n\nget c\n' | raftctl kv txn`,
    'raftctl kv txn move.txt --request-id job-42',
  ];
  static override args = {
    file: fileArg({ description: 'the transaction, or - for standard input', default: '-' }),
  };
  static override flags = {
    yes: Flags.boolean({
      char: 'y',
      description: 'do not ask before keys of Kubernetes change, or etcd deletes a range',
    }),
    'request-id': proposalIdFlag,
  };
  static override kind = 'KvTxn';
  static override readonly mutating = true;

  async execute(): Promise<ChangeResult<'KvTxn'>> {
    const { file } = this.args;
    if (file === '-' && process.stdin.isTTY) this.progress('type the transaction, and end it with Ctrl-D');
    const txn = await readTxn(file);
    return this.withKeys(async (keys) => {
      await this.#confirmWrites(keys, txn);
      const result = await keys.txn(txn);
      if (!result.succeeded) this.answer(comparisonFailed(result));
      return txnOutput(result, keys.requestId);
    });
  }

  /** Only another product's endpoints may have been exported for another tool. Either branch may run, so both count. */
  async #confirmWrites(keys: Keys, { success = [], failure = [] }: Txn): Promise<void> {
    const writes = [...success, ...failure].filter((step) => step.op !== 'get');
    const ranges = writes.filter((step) => step.op === 'delete' && ('prefix' in step || step.end !== undefined));
    const id = ranges.length === 0 ? undefined : await keys.clusterId?.();
    if (id === undefined) return this.confirmKubernetes(keys, writes);
    await this.warnOfKubernetes(keys, writes);
    let count = 0;
    for (const range of ranges) count += await keys.count(range);
    const doomed = `up to ${counted(count, 'key')}`;
    this.progress(`the ranges delete ${doomed} of ${await this.clusterLine(id)}`);
    if (!this.flags.yes) await this.confirm(`Delete ${doomed}`, id);
  }
}
