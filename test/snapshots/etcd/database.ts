/** A small snapshot of a real etcd, and the means to change it. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';

export const PAGE = 4096;

/** Saved by etcdctl from etcd 3.7. It has history, deletions, a lease, a value of three pages, a learner and users. */
export const etcdSnapshot: Buffer = gunzipSync(readFileSync('test/snapshots/etcd/etcd-3.7.db.gz'));

/** A new copy of its database. */
export const etcdDatabase = (): Buffer => Buffer.from(etcdSnapshot.subarray(0, -32));

/** The file of a member with the same data. bbolt keeps spare pages there. */
export const memberDatabase = (): Buffer => Buffer.concat([etcdDatabase(), Buffer.alloc(PAGE)]);

/** As etcd sends a database, however damaged it is. */
export function withHash(database: Buffer): Buffer {
  return Buffer.concat([database, createHash('sha256').update(database).digest()]);
}

/** Recomputes the checksums of both meta pages. */
export function sealMeta(database: Buffer, write: 'writeBigUInt64LE' | 'writeBigUInt64BE' = 'writeBigUInt64LE'): void {
  for (const at of [0, PAGE]) {
    let sum = 0xcbf29ce484222325n;
    for (const byte of database.subarray(at + 16, at + 72)) sum = ((sum ^ BigInt(byte)) * 0x100000001b3n) % 2n ** 64n;
    database[write](sum, at + 72);
  }
}

/** The offsets of the elements of the node at an offset. */
export function elementsAt(database: Buffer, node: number): number[] {
  return Array.from({ length: database.readUInt16LE(node + 10) }, (_, at) => node + 16 + at * 16);
}

/** The offsets of the key and the value of a leaf's element. */
export function recordAt(database: Buffer, element: number) {
  const key = element + database.readUInt32LE(element + 4);
  return { key, value: key + database.readUInt32LE(element + 8) };
}

/** The offsets of the structures in use. Only the bucket `key` has a branch. */
export function layoutOf(database: Buffer) {
  const pageAt = (at: number) => database.readUInt32LE(at) * PAGE;
  const root = pageAt(32);
  const buckets = new Map<string, { header: number; node: number }>();
  for (const element of elementsAt(database, root)) {
    const { key, value } = recordAt(database, element);
    buckets.set(database.toString('latin1', key, value), { header: value, node: pageAt(value) || value + 16 });
  }
  const branch = buckets.get('key')!.node;
  return { root, buckets, branch, leaves: elementsAt(database, branch).map((element) => pageAt(element + 8)) };
}
