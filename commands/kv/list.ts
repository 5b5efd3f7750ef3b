import { Flags } from '@oclif/core';
import { isDocument, RawJson } from '../../src/cli/command/documents.js';
import { consistencyFlag, identityFlags, numberFlag } from '../../src/cli/command/flags.js';
import { LongList } from '../../src/cli/command/long-list.js';
import { KeysCommand } from '../../src/cli/kv/keys-command.js';
import { toKvValueData } from '../../src/cli/kv/kv.js';
import { PairLines, pagesOf } from '../../src/cli/kv/listing.js';
import { manifestFlags, selectionFlags } from '../../src/cli/kv/object-flags.js';
import { afterFlagFor, hexFlag, keyText, pairsTable, snapshotFlag, storedText } from '../../src/cli/kv/values.js';
import type { Result } from '../../src/cli/results.js';
import type { KvListOptions, KvPage, KvPair } from '../../src/client/index.js';
import type { KeyReader } from '../../src/clusters/keys/keys.js';
import { LineWriter } from '../../src/output/interrupted.js';
import { fitMessage } from '../../src/output/table.js';

const moreText = (last: KvPair) => `there are more keys: ${afterFlagFor(last)}`;

export default class KvList extends KeysCommand<typeof KvList> {
  static override summary = 'list keys in order';
  static override description = [
    'Reads all keys at one revision, which --json shows. In a pipe, with -q and with --json, the list is complete unless you give --limit. A long list in JSON or YAML needs space in TMPDIR.',
    'On a terminal, the list stops after 1000 keys or 1 MiB of values, and says how to continue. Long values are cut there, unless you give -o wide.',
    '--manifest prints objects of Kubernetes for kubectl apply. Unless you name a resource, it leaves out Events, finished Jobs and the kinds that controllers create again, such as Pods. It exits with 12 if it cannot read some objects, and with 9 if it can read none.',
  ].join('\n\n');
  static override examples = [
    'raftctl kv list',
    'raftctl kv list --prefix ships/',
    'raftctl kv list --limit 100 --after ships/99',
    'raftctl kv list --snapshot prod.snap',
  ];
  static override flags = {
    prefix: Flags.string({ description: 'only keys with this prefix', default: '', helpValue: 'TEXT' }),
    limit: numberFlag({ description: 'show at most N keys [default: all; on a terminal, 1000]', min: 1 }),
    after: Flags.string({ description: 'start after this key', helpValue: 'KEY' }),
    'after-hex': hexFlag({ description: 'start after this binary key', exclusive: ['after'] }),
    rev: numberFlag({ description: 'list the keys as they were at this revision', min: 1 }),
    snapshot: snapshotFlag,
    consistency: consistencyFlag,
    ...identityFlags,
    ...manifestFlags('limit', 'after', 'after-hex'),
    ...selectionFlags('manifest'),
  };
  static override kind = 'KvList';

  async execute(): Promise<Result<'KvList' | 'KvManifests'> | undefined> {
    const { prefix, limit, 'after-hex': rawAfter, after = rawAfter ?? '', rev, consistency } = this.flags;
    const query = { prefix, after, revision: rev, consistency };
    if (this.flags.manifest) return this.#manifests(query);
    const isOnePage = limit === undefined && process.stdout.isTTY && (this.format === 'table' || this.wide);
    return this.#read(async (keys) => {
      const pages = pagesOf(keys, query, limit);
      const { value: first } = await pages.next();
      this.warnOfOldData();
      const isAll = isOnePage || !first.more || first.pairs.length === limit;
      return isAll ? this.#short(first) : this.#long(first, pages);
    });
  }

  #short({ pairs, more, revision }: KvPage) {
    const width = this.wide ? undefined : this.tableOptions.width;
    const last = more ? pairs.at(-1) : undefined;
    // A warning comes before the table, and would scroll away.
    const isBelow = process.stdout.isTTY && (this.format === 'table' || this.wide);
    if (!isBelow) this.#warnOfMore(more, last);
    const text = async () =>
      (await pairsTable(pairs, { ...this.tableOptions, width })) + (isBelow && last ? `\n\n${moreText(last)}` : '');
    return {
      data: { pairs: pairs.map(toData), more, revision },
      text,
      names: pairs.map((pair) => `key/${keyText(pair)}`),
    };
  }

  /** Holds one page in memory at a time. */
  async #long(first: KvPage, rest: AsyncIterable<KvPage>) {
    const { format } = this;
    if (isDocument(format)) this.longList = new LongList(format === 'ndjson' ? '' : '\n      ');
    const [lines, table] = [new LineWriter(), new PairLines(this.tableOptions.headers)];
    const namesOf = (pairs: readonly KvPair[]) =>
      pairs.map((pair) => (format === 'name' ? 'key/' : '') + keyText(pair)).join('\n');
    const textOf = format === 'quiet' || format === 'name' ? namesOf : (pairs: readonly KvPair[]) => table.of(pairs);
    let [more, last] = [false, first.pairs.at(-1)];
    const add = async (page: KvPage) => {
      [more, last] = [page.more, page.pairs.at(-1) ?? last];
      if (this.longList !== undefined) await this.longList.add(page.pairs.map(toData));
      else if (page.pairs.length > 0) await lines.write(textOf(page.pairs));
    };
    await add(first);
    for await (const page of rest) {
      if (lines.gone.aborted) return undefined;
      await add(page);
    }
    this.#warnOfMore(more, last);
    return this.longList && { data: { pairs: this.longList.placeholder, more, revision: first.revision }, text: '' };
  }

  async #manifests(query: KvListOptions) {
    this.kind = 'KvManifests';
    const { Manifests } = await import('../../src/cli/kv/manifests.js');
    const { inOrder, listManifests } = await import('../../src/cli/kv/manifest-list.js');
    const { format, flags } = this;
    const manifests = await Manifests.open(flags);
    if (isDocument(format)) this.longList = new LongList(format === 'ndjson' ? '' : '\n      ');
    const names: string[] = [];
    await this.#read(async (keys) => {
      const batches = listManifests(
        keys,
        { ...query, namespace: flags.namespace, resource: flags.resource },
        manifests,
      );
      if (format === 'table' || this.wide) {
        const lines = new LineWriter();
        for await (const yaml of inOrder(batches, ({ text }) => text())) await lines.write(yaml);
      } else if (this.longList !== undefined) {
        for await (const json of inOrder(batches, ({ data }) => data().text))
          await this.longList.add(json.split('\n').map((line) => new RawJson(line)));
      } else {
        for await (const batch of batches) for (const { key } of batch) names.push(`key/${storedText(key)}`);
      }
    });
    this.warnOfOldData();
    if (manifests.leftOutText !== '') this.progress(fitMessage(manifests.leftOutText, 2));
    for (const warning of manifests.warnings) this.caution(warning);
    this.fail(manifests.error);
    return { data: { objects: this.longList?.placeholder ?? [], ...manifests.data }, text: '', names };
  }

  #warnOfMore(more: boolean, last: KvPair | undefined): void {
    if (more && last) this.caution({ code: 'W_MORE', message: moreText(last) });
  }

  async #read<Result>(work: (keys: KeyReader) => Promise<Result>): Promise<Result> {
    const { snapshot } = this.flags;
    if (snapshot === undefined) return this.withKeys(work);
    return (await import('../../src/cli/kv/snapshot-file.js')).withFileReader(snapshot, this.ageIdentity, work);
  }
}

const toData = (pair: KvPair) => toKvValueData(pair.key, pair);
