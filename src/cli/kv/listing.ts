import { KV_LIST_LIMIT_MAX } from '../../base/kv-limits.js';
import type { KvListOptions, KvPage, KvPair } from '../../client/index.js';
import type { KeyReader } from '../../clusters/keys/keys.js';
import { keyText, valueText } from './values.js';

/** The pages of a list, all at one revision. The last one has `more` if the limit has cut the list. */
export async function* pagesOf(kv: KeyReader, query: KvListOptions, limit = Infinity): AsyncGenerator<KvPage> {
  let left = limit;
  for (let next = query; ;) {
    const page = await kv.list({ ...next, limit: Math.min(left, KV_LIST_LIMIT_MAX) });
    yield page;
    left -= page.pairs.length;
    const last = page.pairs.at(-1);
    if (!page.more || last === undefined || left === 0) return;
    next = { ...query, after: last.rawKey ?? last.key, revision: page.revision };
    if (kv.listAll === undefined) continue;
    for await (const pairs of kv.listAll(next)) {
      const more = pairs.length > left;
      yield { pairs: pairs.slice(0, left), more, revision: page.revision };
      if (more) return;
      left -= pairs.length;
    }
    return;
  }
}

/** Prints the table of a list page by page. The later keys are not known, so a column may grow. */
export class PairLines {
  #keyWidth = 'KEY'.length;
  #versionWidth = 'VERSION'.length;

  constructor(private hasHeads: boolean) {}

  of(pairs: readonly KvPair[]): string {
    const rows = pairs.map((pair) => [keyText(pair), String(pair.version), valueText(pair)] as const);
    if (this.hasHeads) rows.unshift(['KEY', 'VERSION', 'VALUE']);
    this.hasHeads = false;
    for (const [key, version] of rows) {
      this.#keyWidth = Math.max(this.#keyWidth, key.length);
      this.#versionWidth = Math.max(this.#versionWidth, version.length);
    }
    const lineOf = ([key, version, value]: (typeof rows)[number]) =>
      `${key.padEnd(this.#keyWidth)}  ${value === '' ? version : `${version.padEnd(this.#versionWidth)}  ${value}`}`;
    return rows.map(lineOf).join('\n');
  }
}
