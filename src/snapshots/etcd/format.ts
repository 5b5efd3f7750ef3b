/**
 * etcd's snapshot is a bbolt database followed by its SHA-256. A copy of `member/snap/db` is the database alone.
 *
 *     describe.ts ─► database.ts ─► bolt.ts      pages, trees and buckets, read by position
 *                         ├───────► records.ts   etcd's records in those buckets
 *                         └───────► key-set.ts   counts the current keys in little memory
 */
import { etcdSnapshot } from '../../input/formats.js';
import type { SnapshotFormat } from '../format.js';

export const etcdFormat: SnapshotFormat = {
  name: 'etcd',
  signature: etcdSnapshot,
  verify: async (input, revisions) => (await import('./describe.js')).verifyEtcdFile(input, revisions),
  describe: async (input, depth) => (await import('./describe.js')).inspectEtcdFile(input, depth),
  openKeys: async (input) => (await import('./describe.js')).openEtcdKeys(input),
};
