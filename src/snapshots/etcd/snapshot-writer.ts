/**
 * Writes etcd's snapshot file: a bbolt database, and then its SHA-256. The database is that of an etcd which has just
 * compacted its newest revision. It has no members and no version, so every release can restore it.
 */
import { createHash } from 'node:crypto';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { KeyValue } from '../../gen/etcdserverpb/etcd.js';
import { encodeSharing } from '../../wire/index.js';
import { type NewBucket, type NewRecord, planDatabase } from './bolt-writer.js';

const EMPTY_BUCKETS = ['alarm', 'auth', 'authRoles', 'authUsers', 'cluster', 'members', 'members_removed'];

/** A store at one revision. Its methods are called twice, and must give the same batches. */
export interface StoreContent {
  readonly revision: number;
  /** In the order of their ids, taken as unsigned numbers. */
  leases(): AsyncIterable<readonly { readonly id: string; readonly ttlSeconds: number }[]>;
  /** The stored versions, in the order of their revisions. Version 0 is a deletion. */
  changes(): AsyncIterable<readonly (KeyValue & { readonly isCurrent: boolean })[]>;
}

/** A snapshot whose size is known. */
export interface EtcdSnapshot {
  /** The size without the hash. */
  readonly databaseBytes: number;
  /** The last chunk is the hash. */
  chunks(): AsyncGenerator<Buffer>;
}

/** Reads the store once, to find the size of its snapshot. The chunks read it again. */
export async function planEtcdSnapshot(store: StoreContent): Promise<EtcdSnapshot> {
  const compacted = revisionKey(store.revision, 0);
  const settings = ['finishedCompactRev', 'scheduledCompactRev'].map((name) => ({
    key: Buffer.from(name),
    value: compacted,
  }));
  const buckets: NewBucket[] = [
    { name: 'key', records: () => keyRecords(store) },
    { name: 'lease', records: () => leaseRecords(store) },
    // A store without writes has no history that it could lack.
    { name: 'meta', records: () => (store.revision > 1 ? [settings] : []) },
    ...EMPTY_BUCKETS.map((name) => ({ name, records: () => [] })),
  ];
  const database = await planDatabase(buckets.toSorted((a, b) => (a.name < b.name ? -1 : 1)));
  async function* chunks() {
    const hash = createHash('sha256');
    for await (const chunk of database.chunks()) {
      hash.update(chunk);
      yield chunk;
    }
    yield hash.digest();
  }
  return { databaseBytes: database.bytes, chunks };
}

async function* keyRecords(store: StoreContent): AsyncGenerator<NewRecord[]> {
  let [revision, sub] = [1, 0];
  for await (const changes of store.changes()) {
    // A watch may start at the compacted revision, and must see its deletions.
    const kept = changes.filter(({ isCurrent, modRevision }) => isCurrent || modRevision === store.revision);
    yield kept.map((change) => {
      sub = change.modRevision === revision ? sub + 1 : 0;
      revision = change.modRevision;
      const key = revisionKey(revision, sub);
      if (change.version > 0) return { key, value: encodeSharing(KeyValue, change, change.value) };
      const deletion = KeyValue.encode(KeyValue.create({ key: change.key })).finish();
      return { key: Buffer.concat([key, Buffer.from('t')]), value: deletion };
    });
  }
  // etcdutl takes the last record for the revision of the store. Its own `--bump-revision` adds such an empty one.
  if (revision < store.revision) yield [{ key: revisionKey(store.revision, 0), value: new Uint8Array() }];
}

/** The main part, `_`, and the position within the transaction. */
function revisionKey(revision: number, sub: number): Buffer {
  const key = Buffer.allocUnsafe(17).fill('_');
  key.writeBigUInt64BE(BigInt(revision), 0);
  key.writeBigUInt64BE(BigInt(sub), 9);
  return key;
}

async function* leaseRecords(store: StoreContent): AsyncGenerator<NewRecord[]> {
  const writer = new BinaryWriter();
  for await (const leases of store.leases()) {
    yield leases.map(({ id, ttlSeconds }) => {
      const key = Buffer.allocUnsafe(8);
      key.writeBigInt64BE(BigInt(id));
      return {
        key,
        value: writer.tag(1, WireType.Varint).int64(id).tag(2, WireType.Varint).int64(ttlSeconds).finish(),
      };
    });
  }
}
