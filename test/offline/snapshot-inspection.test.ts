import { readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { DATA_FORMAT } from '../../src/base/peer-facts.js';
import { KvMachine } from '../../src/kv/machine/index.js';
import { applyWholeLog } from '../../src/node/loop/applier.js';
import { decodeSnapshot, diffSnapshots, inspectSnapshot } from '../../src/snapshots/raftctl/contents.js';
import { openStore } from '../../src/storage/index.js';
import { kvRecords } from '../kv/machine/kv-client.js';
import { canListOpenFiles, openFiles } from '../storage/open-files.js';
import { snapshotFile } from '../storage/store-fixture.js';
import { put, stoppedNode, temporaryFolder } from './offline-fixture.js';

/** A snapshot file of a cluster whose log holds these values for `key-2`, `key-3` and so on. */
async function snapshotOf(values: readonly (string | undefined)[]): Promise<string> {
  const more = values.map((value, at) => put(at + 2, 1, value));
  const dataDir = await stoppedNode(1, { terms: [], commit: 1, term: 1, more });
  const store = await openStore({ dataDir, nodeId: 1, stateMachine: 'kv', logger: silentLogger });
  await applyWholeLog(store, new KvMachine(), silentLogger);
  const { index, term } = await store.snapshots.create();
  await store.close();
  return join(dataDir, 'snapshots', `${index}-${term}.snap`);
}

/** A snapshot file of a hash table with these keys, in chunks of three. */
function fileOf(pairs: readonly (readonly [key: string, value: string])[]): string {
  const path = join(temporaryFolder(), 'made.snap');
  const records = kvRecords(pairs);
  const chunks = Array.from({ length: Math.ceil(records.length / 3) }, (_, at) => records.slice(3 * at, 3 * at + 3));
  writeFileSync(path, snapshotFile({ index: 5, term: 1 }, chunks));
  return path;
}

async function linesOf(path: string) {
  const lines = [];
  for await (const record of decodeSnapshot(path)) lines.push(record);
  return lines;
}

async function differencesOf(before: string, after: string): Promise<string[]> {
  const lines = [];
  for await (const { change, type, name } of diffSnapshots(before, after)) {
    if (type !== 'kv-revisions') lines.push(`${change} ${type} ${name}`);
  }
  return lines;
}

describe('inspecting a snapshot file', () => {
  test('shows its cluster, and counts its keys by type', async () => {
    const { header, info, groups } = await inspectSnapshot(await snapshotOf(['1', '2', '3']), 1);
    expect(header).toMatchObject({ stateMachine: 'kv', incarnation: 1, bootstrap: { name: 'prod' } });
    expect(info.index).toBe(4);
    const counts = Object.fromEntries(groups.map(({ type, keys }) => [type, keys]));
    expect(counts).toMatchObject({ kv: 3, member: 5, session: 1, 'session-result': 3, 'session-count': 1 });
    expect(groups.find(({ type }) => type === 'kv')).toMatchObject({ prefix: '' });
  });
});

describe('counting keys', () => {
  const prefixesAt = async (keys: readonly string[], depth: number) => {
    const { groups } = await inspectSnapshot(fileOf(keys.map((key) => [key, '1'])), depth);
    return Object.fromEntries(
      groups.filter(({ type }) => type === 'kv').map(({ prefix, keys: count }) => [prefix, count]),
    );
  };

  test('groups kv keys by prefixes of the given depth', async () => {
    const keys = ['a', 'app/1/x', 'app/1/y', 'app/2/x', 'app/z', 'b/c/d/e'];
    expect(await prefixesAt(keys, 0)).toEqual({ '': 6 });
    expect(await prefixesAt(keys, 1)).toEqual({ '': 1, 'app/': 4, 'b/': 1 });
    expect(await prefixesAt(keys, 2)).toEqual({ '': 1, 'app/': 1, 'app/1/': 2, 'app/2/': 1, 'b/c/': 1 });
  });

  test('counts keys past the limit of prefixes in one group', async () => {
    const keys = Array.from({ length: 1500 }, (_, at) => `${String(at).padStart(5, '0')}/x`);
    const counts = await prefixesAt(keys, 1);
    expect([Object.keys(counts).length, counts['null']]).toEqual([1001, 500]);
  });
});

describe('decoding a snapshot file', () => {
  test('gives each record in readable form', async () => {
    const lines = await linesOf(await snapshotOf(['{"a":1.000000000000000000001}', '"two"']));
    const contents = lines.map(({ content }) => content);
    expect(contents.find(({ type }) => type === 'kv')).toMatchObject({
      key: new TextEncoder().encode('key-2'),
      value: new TextEncoder().encode('{"a":1.000000000000000000001}'),
      at: { revision: 2, index: 2 },
    });
    expect(contents).toContainEqual({ type: 'session', clientId: 'writer', lastUsed: 2, lowestPending: 1, results: 2 });
    expect(contents.flatMap((content) => (content.type === 'member' ? [content.member.name] : []))).toEqual([
      'n1',
      'n2',
      'n3',
      'n4',
      'n5',
    ]);
    expect(contents.filter(({ type }) => type === 'unknown')).toEqual([]);
  });

  test('tells current values from earlier ones', async () => {
    const lines = await linesOf(fileOf([...'aba'].map((key) => [key, '1'])));
    expect(lines.slice(1).map(({ content, name }) => `${content.type} ${name}`)).toEqual([
      'kv-change a',
      'kv b',
      'kv a',
    ]);
  });

  test('gives no record of a damaged file', async () => {
    const path = await snapshotOf(['1']);
    truncateSync(path, readFileSync(path).length - 1);
    await expect(linesOf(path)).rejects.toMatchObject({ code: 'E_CORRUPT', exitCode: 14 });
  });
});

describe('comparing two snapshot files', () => {
  test('lists added, removed and changed keys in order', async () => {
    const [before, after] = [await snapshotOf(['1', '2', '3']), await snapshotOf(['1', '"two"'])];
    const between = await differencesOf(before, after);
    expect(between.slice(0, 2)).toEqual(['changed kv key-3', 'removed kv key-4']);
    expect(await differencesOf(after, before)).toEqual(between.map((line) => line.replace('removed', 'added')));
    expect(await differencesOf(before, before)).toEqual([]);
  });

  test('agrees with a comparison in memory', async () => {
    const state = fc.dictionary(fc.stringMatching(/^[a-f]{1,2}$/), fc.constantFrom('1', '2'), { maxKeys: 20 });
    const property = fc.property(state, state, async (before, after) => {
      const expected = [...new Set([...Object.keys(before), ...Object.keys(after)])].sort().flatMap((key) => {
        const isSameVersion = Object.keys(before).indexOf(key) === Object.keys(after).indexOf(key);
        if (before[key] === after[key] && isSameVersion) return [];
        const change = before[key] === undefined ? 'added' : after[key] === undefined ? 'removed' : 'changed';
        return [`${change} kv ${key}`];
      });
      const [left, right] = [fileOf(Object.entries(before)), fileOf(Object.entries(after))];
      expect((await differencesOf(left, right)).sort()).toEqual(expected.sort());
    });
    await fc.assert(property, { numRuns: 50 });
  });

  test.each([
    ['a newer', DATA_FORMAT + 1],
    ['an older', 0],
  ])('is refused if %s version wrote it', async (writer, formatVersion) => {
    const path = join(temporaryFolder(), 'other.snap');
    writeFileSync(path, snapshotFile({ index: 5, term: 1, formatVersion }, []));
    await expect(inspectSnapshot(path, 1)).rejects.toThrow(
      `written by ${writer} raftctl: its format is ${formatVersion}`,
    );
  });

  test('fails if one is damaged, truncated, of a newer format, or not a file', async () => {
    const good = await snapshotOf(['1']);
    const damaged = join(temporaryFolder(), 'damaged.snap');
    const bytes = readFileSync(good);
    bytes[bytes.length - 20] = (bytes[bytes.length - 20] ?? 0) ^ 1;
    writeFileSync(damaged, bytes);
    await expect(differencesOf(good, damaged)).rejects.toMatchObject({ code: 'E_CORRUPT' });
    writeFileSync(damaged, '');
    await expect(differencesOf(damaged, good)).rejects.toMatchObject({ code: 'E_CORRUPT' });
    for (const path of [temporaryFolder(), join(temporaryFolder(), 'nowhere.snap'), '/dev/zero']) {
      await expect(differencesOf(good, path)).rejects.toMatchObject({ code: 'E_USAGE', exitCode: 2 });
    }
  });

  test.skipIf(!canListOpenFiles)('closes both files, even after damage or if the caller stops early', async () => {
    const file = (value: string) => fileOf([...'abcdefg'].map((key) => [key, value]));
    const [before, after, damaged] = [file('1'), file('2'), join(temporaryFolder(), 'damaged.snap')];
    writeFileSync(damaged, '');
    await expect(differencesOf(before, damaged)).rejects.toThrow('damaged');
    for await (const _ of diffSnapshots(before, after)) {
      expect(openFiles()).toEqual(expect.arrayContaining([before, after]));
      break;
    }
    expect(openFiles()).not.toContain(before);
    expect(openFiles()).not.toContain(after);
  });
});
