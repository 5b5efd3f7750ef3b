/** Stores that are given as plain lists, and their files. */
import { writeFile } from 'node:fs/promises';
import { openSnapshot } from '../../../src/input/snapshot-input.js';
import { planEtcdSnapshot } from '../../../src/snapshots/etcd/snapshot-writer.js';
import type { KeyChange, KeyPair, StoredLease } from '../../../src/snapshots/key-file.js';
import { openKeyFile } from '../../../src/snapshots/readers.js';

export interface ListedStore {
  readonly revision: number;
  readonly leases: readonly StoredLease[];
  readonly changes: readonly KeyChange[];
}

/** A current key that was written once. */
export function written(key: string | Buffer, modRevision: number, more: Partial<KeyChange> = {}): KeyChange {
  const pair = { key: Buffer.from(key), value: Buffer.from('1'), createRevision: modRevision, modRevision };
  return { ...pair, version: 1, lease: '0', isCurrent: true, ...more };
}

export async function writeEtcdFile(path: string, { revision, leases, changes }: ListedStore): Promise<string> {
  async function* inBatches<Item>(items: readonly Item[]) {
    for (let at = 0; at < items.length; at += 100) yield items.slice(at, at + 100);
  }
  const content = { revision, leases: () => inBatches(leases), changes: () => inBatches(changes) };
  await writeFile(path, (await planEtcdSnapshot(content)).chunks());
  return path;
}

/** Verifies a snapshot of either format, and returns all of its store. */
export async function readStore(path: string) {
  await using file = await openKeyFile(await openSnapshot(path));
  const { revision, compactedRevision } = file;
  const leases = (await Array.fromAsync(file.leases())).flat();
  return {
    revision,
    compactedRevision,
    leases,
    changes: (await Array.fromAsync(file.changes())).flat().map(comparable),
  };
}

/** vitest compares text much faster than bytes. */
export function comparable<Pair extends KeyPair>(pair: Pair) {
  return { ...pair, key: Buffer.from(pair.key).toString('latin1'), value: Buffer.from(pair.value).toString('latin1') };
}
