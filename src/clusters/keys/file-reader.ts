/** Reads single keys and lists from a snapshot file, as from a cluster. */
import type { KvListOptions } from '../../client/index.js';
import { toPair } from '../../rpc/keys/messages.js';
import type { KeyFile } from '../../snapshots/key-file.js';
import { keyAfter, ListPage, listedRange } from './key-pager.js';
import type { KeyReader } from './keys.js';

export function readerOf(file: KeyFile): KeyReader {
  const listed = (options: KvListOptions) => {
    const { key: start, rangeEnd } = listedRange(options);
    return file.pairs({ start, end: options.prefix ? rangeEnd : undefined }, options.revision);
  };
  return {
    async get(key, { revision }) {
      for await (const pairs of file.pairs({ start: Buffer.from(key), end: keyAfter(key) }, revision)) {
        return pairs.map(toPair)[0];
      }
      return undefined;
    },
    async list(options) {
      const { limit, revision = file.revision } = options;
      const list = new ListPage(limit);
      for await (const pairs of listed(options))
        if (!list.add(pairs)) return { pairs: list.pairs, more: true, revision };
      return { pairs: list.pairs, more: false, revision };
    },
    async *listAll(options) {
      for await (const pairs of listed(options)) yield pairs.map(toPair);
    },
  };
}

/** The revision that has last deleted a key, if the file still has that record. */
export async function lastDeletion(file: KeyFile, key: string): Promise<number | undefined> {
  const wanted = Buffer.from(key);
  let revision: number | undefined;
  for await (const changes of file.changes()) {
    revision = changes.findLast((change) => change.version === 0 && wanted.equals(change.key))?.modRevision ?? revision;
  }
  return revision;
}
