/**
 * etcd's snapshot is a bbolt database followed by its SHA-256. A copy of `member/snap/db` is the database alone.
 *
 *     describe.ts ─► bolt.ts      pages, trees and buckets, read by position
 *          ├───────► records.ts   etcd's records in those buckets
 *          └───────► key-set.ts   counts the current keys in little memory
 */
import { etcdSnapshot } from '../../../input/formats.js';
import type { SnapshotInput } from '../../../input/snapshot-input.js';
import type { SnapshotFormat } from '../../snapshots.js';

const describe = async (input: SnapshotInput) => (await import('./describe.js')).describeEtcdFile(input);

export const etcdFormat: SnapshotFormat = { name: 'etcd', signature: etcdSnapshot, verify: describe, describe };
