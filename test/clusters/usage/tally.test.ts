import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { type Figures, figuresOf, totalBytes } from '../../../src/clusters/keys/usage/figures.js';
import type { PrefixRow } from '../../../src/clusters/keys/usage/prefix-tree.js';
import { Tally, type TallyOptions } from '../../../src/clusters/keys/usage/tally.js';

/** `name` has one character for each byte. */
interface Key extends Figures {
  readonly name: string;
  readonly lease?: string;
}

const runs = { numRuns: 100 };
const live = (name: string, liveBytes = 100): Key => ({ name, keys: 1, liveBytes, oldRevisions: 0, historyBytes: 0 });
const many = (count: number, nameOf: (at: number) => string, bytes?: number) =>
  Array.from({ length: count }, (_, at) => live(nameOf(at), bytes));

const names = fc.string({ unit: fc.constantFrom(...'ab1//:-.\0\xff'), minLength: 1, maxLength: 12 });
const keyLists = fc.uniqueArray(
  fc
    .tuple(names, fc.integer({ min: 1, max: 5000 }), fc.nat(3), fc.constantFrom('0', '1', '2', '3', '-4'))
    .map(([name, bytes, oldRevisions, lease]) => ({
      ...live(name, bytes),
      oldRevisions,
      historyBytes: 7 * oldRevisions,
      lease,
    })),
  { selector: ({ name }) => name, maxLength: 80, size: 'max' },
);
const depths = fc.option(fc.integer({ min: 1, max: 4 }), { nil: undefined });

function tallyOf(
  keys: readonly Key[],
  options: Partial<TallyOptions> = {},
  tally = new Tally({ prefix: '', top: 3, ...options }),
) {
  for (const key of keys) tally.add(Buffer.from(key.name, 'latin1'), figuresOf(key), key.lease);
  return tally;
}

function sumOf(keys: readonly Figures[]): Figures {
  const sum = (field: keyof Figures) => keys.reduce((total, key) => total + key[field], 0);
  return {
    keys: sum('keys'),
    liveBytes: sum('liveBytes'),
    oldRevisions: sum('oldRevisions'),
    historyBytes: sum('historyBytes'),
  };
}

/** Each prefix has the figures of exactly its keys, and the rows below it add up to it. */
function expectExact(rows: readonly PrefixRow[], keys: readonly Key[]): void {
  expect(sumOf(rows.filter(({ level }) => level === 0))).toEqual(sumOf(keys));
  for (const [at, row] of rows.entries()) {
    if (row.isRest) continue;
    expect(figuresOf(row)).toEqual(sumOf(keys.filter(({ name }) => name.startsWith(row.name))));
    const end = rows.findIndex(({ level }, later) => later > at && level <= row.level);
    const children = rows.slice(at + 1, end < 0 ? undefined : end).filter(({ level }) => level === row.level + 1);
    if (children.length > 0) expect(sumOf(children)).toEqual(figuresOf(row));
  }
}

describe('for any keys', () => {
  test('all figures are exact, in any order', async () => {
    const property = fc.property(keyLists, depths, (keys, depth) => {
      const usage = tallyOf(keys, { depth }).usage();
      expectExact(usage.prefixes, keys);
      expect(usage).toMatchObject({ total: sumOf(keys), leased: sumOf(keys.filter(({ lease }) => lease !== '0')) });
      const sizes = keys.map(({ liveBytes }) => liveBytes).sort((a, b) => b - a);
      expect(usage.largest.map(({ liveBytes }) => liveBytes)).toEqual(sizes.slice(0, 3));
      for (const lease of usage.leases)
        expect(lease).toMatchObject(sumOf(keys.filter((key) => key.lease === lease.name)));
      expect(tallyOf(keys.toReversed(), { depth }).usage()).toEqual(usage);
    });
    await fc.assert(property, runs);
  });

  test('small tables stay exact if the keys come in order, or come twice', async () => {
    const property = fc.property(keyLists, depths, fc.integer({ min: 1, max: 20 }), (keys, depth, namesMax) => {
      const sorted = keys.toSorted((a, b) => (a.name < b.name ? -1 : 1));
      expectExact(tallyOf(sorted, { depth, namesMax, isSorted: true }).usage().prefixes, keys);
      const tally = tallyOf(keys, { depth, namesMax });
      tally.restart();
      const usage = tallyOf(keys, {}, tally).usage();
      expectExact(usage.prefixes, keys);
      expect(usage.isPartial).toBe(false);
    });
    await fc.assert(property, runs);
  });

  test('small tables never count too much, and keep a key with a large share', async () => {
    const property = fc.property(keyLists, fc.nat(80), (others, place) => {
      const hot = { ...live('hot/key'), oldRevisions: 9, historyBytes: 1_000_000 };
      const keys = [...others.slice(0, place), hot, ...others.slice(place)];
      const { prefixes, rewritten } = tallyOf(keys, { namesMax: 16 }).usage();
      expect([prefixes[0]?.name, rewritten[0]?.name]).toEqual(['hot/', 'hot/key']);
      for (const row of prefixes.filter(({ isRest }) => !isRest)) {
        expect(totalBytes(row)).toBeLessThanOrEqual(
          totalBytes(sumOf(keys.filter(({ name }) => name.startsWith(row.name)))),
        );
      }
    });
    await fc.assert(property, runs);
  });
});

describe('the depth', () => {
  const treeOf = (keys: Key[], options?: Partial<TallyOptions>) =>
    tallyOf(keys, options)
      .usage()
      .prefixes.map(({ name, level, isRest }) => `${' '.repeat(level)}${isRest ? '…' : name}`);
  const kubernetes = [
    ...many(50, (at) => `/registry/pods/${at % 5 ? 'default' : 'kube-system'}/web-${at}`),
    ...many(20, (at) => `/registry/events/default/e${at}`),
    ...many(15, (at) => `/registry/apiextensions.k8s.io/customresourcedefinitions/c${at}.example.com`),
    ...many(10, (at) => `/registry/cert-manager.io/${at < 7 ? 'certificates' : 'issuers'}/default/c${at}`),
    ...many(5, (at) => `/registry/clusterroles/system:role${at}`),
    live('compact_rev_key', 20),
  ];

  test('groups Kubernetes by resource, and a large resource by namespace', () => {
    expect(treeOf(kubernetes)).toEqual([
      '/registry/',
      ' /registry/pods/',
      '  /registry/pods/default/',
      '  /registry/pods/kube-system/',
      ' /registry/events/',
      ' /registry/apiextensions.k8s.io/customresourcedefinitions/',
      ' /registry/cert-manager.io/',
      '  /registry/cert-manager.io/certificates/',
      '  /registry/cert-manager.io/issuers/',
      ' /registry/clusterroles/',
      'compact_rev_key',
    ]);
  });

  test('can be chosen, and counts from the prefix', () => {
    expect(treeOf(kubernetes, { depth: 1 })).toEqual(['/registry/', 'compact_rev_key']);
    const pods = kubernetes.slice(0, 50);
    expect(treeOf(pods, { prefix: '/registry/', depth: 1 })).toEqual(['/registry/pods/']);
  });

  test('skips the parts that all keys share', () => {
    const keys = many(30, (at) => `/company/shop/${at < 20 ? 'carts' : 'orders'}/${at}`);
    expect(treeOf(keys)).toEqual(['/company/shop/', ' /company/shop/carts/', ' /company/shop/orders/']);
  });

  test('groups flat and binary keys by what they share', () => {
    const keys = [
      ...many(400, (at) => `user${at}`),
      ...many(300, (at) => `session:${at}`),
      ...many(200, (at) => `job-${at}`),
      ...many(100, (at) => `\x01\xff${String.fromCharCode(at)}`),
    ];
    expect(treeOf(keys)).toEqual(['user', 'session:', 'job-', '\x01\xff']);
  });

  test('shows no row for each of very many small prefixes, and finds a large one after them', () => {
    const keys = [...many(50_000, (at) => `tenants/${at}/config`), ...many(100, (at) => `tenants/z/${at}`, 20_000)];
    expect(treeOf(keys, { namesMax: 100 })).toEqual(['tenants/', ' tenants/z/', ' …']);
  });
});

test('a small key with many old revisions is listed after the keys with the most history', () => {
  const rewritten = (name: string, oldRevisions: number, historyBytes: number) => ({
    ...live(name),
    oldRevisions,
    historyBytes,
  });
  const keys = [
    rewritten('often', 900, 9000),
    rewritten('large', 2, 50_000),
    rewritten('rare', 1, 10_000),
    live('never'),
  ];
  expect(
    tallyOf(keys, { top: 1 })
      .usage()
      .rewritten.map(({ name }) => name),
  ).toEqual(['large', 'often']);
});
