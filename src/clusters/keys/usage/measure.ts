/** Feeds a tally from a snapshot file, from the keys of a live cluster, or from its writes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Subcode } from '../../../base/error-codes.js';
import { orError, RaftctlError } from '../../../base/errors.js';
import type { ReadOptions } from '../../../client/index.js';
import { Census, type CensusResult } from '../../../kubernetes/census.js';
import { plainRemains, type Remains } from '../../../kubernetes/remains.js';
import { toRange } from '../../../rpc/keys/messages.js';
import type { KeyFile, KeyPair, OnProgress } from '../../../snapshots/key-file.js';
import { bytesOf, KeyPager, keyAfter } from '../key-pager.js';
import type { Keys, RangeQuery } from '../keys.js';
import type { Figures } from './figures.js';
import { Tally, type TallyOptions, type Usage } from './tally.js';

/** Usage, and the revisions that it covers. */
export interface StoredUsage extends Usage {
  readonly revision: number;
  /** The oldest revision that can be read. */
  readonly oldestRevision: number;
  /** Null if no key holds an object of Kubernetes. */
  readonly kubernetes: CensusResult | null;
  /** The plain Secrets in the free pages of a file. Absent if there are no such pages, or no search was asked for. */
  readonly remains?: Remains | undefined;
}

/** How often one page may find that the history has been compacted again. */
const compactionsMax = 5;

/**
 * All figures are exact. A file with too many names for one pass is read twice.
 * @param searchesAll whether to search the free pages too
 */
export async function measureFile(file: KeyFile, options: TallyOptions, searchesAll = false): Promise<StoredUsage> {
  const remains = searchesAll && file.unusedPages ? await plainRemains(file.unusedPages(), options.prefix) : undefined;
  const tally = new Tally(options);
  const prefix = Buffer.from(options.prefix);
  for (;;) {
    const census = new Census();
    for await (const changes of file.changes()) {
      for (const change of changes) {
        if (prefix.length > 0 && !prefix.equals(change.key.subarray(0, prefix.length))) continue;
        const bytes = bytesOf(change);
        const figures = change.isCurrent ? current(bytes, 0) : old(bytes);
        tally.add(change.key, figures, change.isCurrent ? change.lease : undefined);
        census.add(change, figures);
      }
    }
    const oldestRevision = Math.max(1, file.compactedRevision);
    if (!tally.isPartial)
      return { ...tally.usage(), revision: file.revision, oldestRevision, kubernetes: census.result(), remains };
    tally.restart();
  }
}

/**
 * Reads each key once, and rests after each page for as long as that took. Old revisions are counted, and taken to be
 * as large as the current one. Replaying them would give their sizes, but makes etcd load its whole history at once.
 * The pages have no common revision, so a compaction cannot end a long scan.
 */
export async function measureCluster(
  keys: Pick<Keys, 'range'>,
  options: TallyOptions & Pick<ReadOptions, 'consistency'>,
  onProgress?: OnProgress,
): Promise<StoredUsage> {
  const tally = new Tally({ ...options, isSorted: true });
  const query = { ...toRange({ prefix: options.prefix }), consistency: options.consistency };
  const history = new History(keys, query);
  const census = new Census();
  let total: number | undefined;
  let [done, revision, startMs] = [0, 0, performance.now()];
  for await (const { kvs, count, more, header } of new KeyPager((...page) => keys.range(...page)).pages(query)) {
    revision = header?.revision ?? 0;
    const oldRevisionsOf = await history.counter(kvs, revision);
    const busyMs = performance.now() - startMs;
    const rest = more && sleep(busyMs);
    for (const pair of kvs) {
      const figures = current(bytesOf(pair), oldRevisionsOf(pair));
      tally.add(pair.key, figures, pair.lease);
      census.add(pair, figures);
    }
    done += kvs.length;
    total ??= count;
    onProgress?.(done, total);
    await rest;
    startMs = performance.now();
  }
  return { ...tally.usage(), revision, oldestRevision: history.oldest, kubernetes: census.result() };
}

/** Counts the writes of a period as old revisions. The period begins when the cluster has accepted the watch. */
export async function measureWrites(
  keys: Pick<Keys, 'watch'>,
  options: TallyOptions,
  periodMs: number,
  { onStart, onLoss }: { onStart(): void; onLoss(reason: RaftctlError): void },
): Promise<Usage> {
  const tally = new Tally(options);
  const stop = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  const begin = () => {
    if (timer === undefined) onStart();
    timer ??= setTimeout(() => stop.abort(), periodMs);
  };
  try {
    for await (const event of keys.watch({ prefix: options.prefix }, { onStart: begin, onLoss, signal: stop.signal })) {
      const key = event.rawKey ?? Buffer.from(event.key);
      tally.add(key, old(key.length + Buffer.byteLength(event.rawValue ?? event.value)));
    }
  } catch (thrown) {
    if (thrown !== stop.signal.reason) throw thrown;
  } finally {
    clearTimeout(timer);
  }
  return tally.usage();
}

function current(bytes: number, oldRevisions: number): Figures {
  return { keys: 1, liveBytes: bytes, oldRevisions, historyBytes: oldRevisions * bytes };
}

function old(bytes: number): Figures {
  return { keys: 0, liveBytes: 0, oldRevisions: 1, historyBytes: bytes };
}

/** A key's version counts all its writes. Those that are still stored came after its version at the oldest revision. */
class History {
  /** 0 before the first search. */
  oldest = 0;
  readonly #pager = new KeyPager((...page) => this.keys.range(...page));

  constructor(
    private readonly keys: Pick<Keys, 'range'>,
    private readonly query: RangeQuery,
  ) {}

  /** Returns a function that gives the old revisions of each of these pairs. @param newest a revision that was read */
  async counter(pairs: readonly KeyPair[], newest: number): Promise<(pair: KeyPair) => number> {
    if (this.oldest === 0) await this.#findOldest(newest);
    for (let compactions = 0; ; compactions++) {
      const versions = await orError(this.#oldestVersions(pairs));
      if (!(versions instanceof RaftctlError)) {
        return (pair) => (pair.modRevision > this.oldest ? pair.version - (versions.get(idOf(pair)) ?? 1) : 0);
      }
      if (versions.subcode !== Subcode.compacted || compactions === compactionsMax) throw versions;
      await this.#findOldest(newest);
    }
  }

  /** The versions at the oldest revision, of the keys that existed then and have changed since. */
  async #oldestVersions(pairs: readonly KeyPair[]): Promise<Map<string, number>> {
    const { oldest: revision } = this;
    const changed = pairs.filter((pair) => pair.createRevision <= revision && pair.modRevision > revision);
    const versions = new Map(changed.map((pair) => [idOf(pair), 1]));
    if (changed.length === 0) return versions;
    const range = { key: changed[0]!.key, rangeEnd: keyAfter(changed.at(-1)!.key) };
    for await (const { kvs } of this.#pager.pages({ ...this.query, ...range, revision, keysOnly: true })) {
      for (const pair of kvs) if (versions.has(idOf(pair))) versions.set(idOf(pair), pair.version);
    }
    return versions;
  }

  /** No cheap call tells the revision of the last compaction, so it is found by bisection. */
  async #findOldest(newest: number): Promise<void> {
    let [low, high] = [this.oldest + 1, newest];
    for (let revision = low; low < high; revision = low + Math.floor((high - low) / 2)) {
      const query = { ...this.query, rangeEnd: new Uint8Array(), revision, keysOnly: true };
      const page = await orError(this.keys.range(query, 1));
      if (!(page instanceof RaftctlError)) high = revision;
      else if (page.subcode === Subcode.compacted) low = revision + 1;
      else throw page;
    }
    this.oldest = high;
  }
}

function idOf({ key }: KeyPair): string {
  return Buffer.from(key).toString('latin1');
}
