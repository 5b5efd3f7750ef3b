import { Flags } from '@oclif/core';
import { consistencyFlag, numberFlag } from '../../src/cli/command/flags.js';
import { KeysCommand } from '../../src/cli/kv/keys-command.js';
import { toKvValueData } from '../../src/cli/kv/kv.js';
import { afterFlagFor, hexFlag, keyNames, pairsTable, snapshotFlag } from '../../src/cli/kv/values.js';
import type { KeyReader } from '../../src/clusters/keys/keys.js';

export default class KvList extends KeysCommand<typeof KvList> {
  static override summary = 'list keys in order';
  static override description =
    'On a terminal, long values are cut unless you give -o wide. A list ends after 1 MiB of values, and says how to continue. -q prints all keys, as they were at one revision. --json also shows the revision of the list.';
  static override examples = [
    'raftctl kv list',
    'raftctl kv list --prefix ships/',
    'raftctl kv list --limit 100 --after ships/99',
    'raftctl kv list --snapshot prod.snap',
  ];
  static override flags = {
    prefix: Flags.string({ description: 'only keys with this prefix', default: '', helpValue: 'TEXT' }),
    limit: numberFlag({ description: 'show at most N keys [default: 1000, or all with -q]', min: 1, max: 1000 }),
    after: Flags.string({ description: 'start after this key', helpValue: 'KEY' }),
    'after-hex': hexFlag({ description: 'start after this binary key', exclusive: ['after'] }),
    rev: numberFlag({ description: 'list the keys as they were at this revision', min: 1 }),
    snapshot: snapshotFlag,
    consistency: consistencyFlag,
  };
  static override kind = 'KvList';

  async execute() {
    const { prefix, limit, 'after-hex': rawAfter, after = rawAfter ?? '', rev, consistency } = this.flags;
    const query = { prefix, after, revision: rev, consistency };
    if (this.format === 'quiet' || this.format === 'name') {
      const names = await this.#read((keys) => keyNames(keys, query, limit));
      this.warnOfOldData();
      return { data: null, text: '', names };
    }
    const { pairs, more, revision } = await this.#read((keys) => keys.list({ ...query, limit }));
    this.warnOfOldData();
    const last = pairs.at(-1);
    if (more && last) this.caution({ code: 'W_MORE', message: `there are more keys: ${afterFlagFor(last)}` });
    const data = { pairs: pairs.map((pair) => toKvValueData(pair.key, pair)), more, revision };
    const width = this.format === 'wide' ? undefined : this.tableOptions.width;
    const text = () => pairsTable(pairs, { ...this.tableOptions, width });
    return { data, text };
  }

  async #read<Result>(work: (keys: KeyReader) => Promise<Result>): Promise<Result> {
    const { snapshot } = this.flags;
    if (snapshot === undefined) return this.withKeys(work);
    return (await import('../../src/cli/kv/snapshot-file.js')).withFileReader(snapshot, work);
  }
}
