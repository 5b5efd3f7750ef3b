/** Reads whole tables of a held state, in batches that each take little time. No cursor stays open between two. */
import type { KeyValue } from '../../gen/etcdserverpb/etcd.js';
import { KvLease } from '../../gen/raftctl/v1/store.js';
import type { StateView } from '../../node/ports.js';
import { keyValueOf } from './history.js';
import { decodeChange, readVersion, restOfTable, Table } from './records.js';
import { isOrphaned } from './ttl-leases.js';

const BATCH_RECORDS_MAX = 256;
const BATCH_BYTES_MAX = 256 * 1024;

/** The leases, in the order of their ids taken as unsigned numbers. */
export function* scanLeases(view: StateView): Generator<KvLease[]> {
  for (const values of batchesOf(view, Table.leases)) {
    yield values.map((value) => KvLease.decode(value)).filter((lease) => !isOrphaned(view, lease));
  }
}

/** The stored changes, in the order of their revisions. */
export function* scanChanges(view: StateView): Generator<(KeyValue & { isCurrent: boolean })[]> {
  for (const values of batchesOf(view, Table.changes)) {
    yield values.map(decodeChange).map((change) => {
      const isCurrent = readVersion(view, change.key)?.revision === change.at.revision;
      return Object.assign(keyValueOf(change), { isCurrent });
    });
  }
}

function* batchesOf(view: StateView, table: number): Generator<Uint8Array[]> {
  let next: Buffer | undefined = Buffer.of(table);
  while (next !== undefined) {
    const range = restOfTable(next);
    const values: Uint8Array[] = [];
    let bytes = 0;
    next = undefined;
    for (const { key, value } of view.range(range)) {
      bytes += value.length;
      if (values.push(value) < BATCH_RECORDS_MAX && bytes < BATCH_BYTES_MAX) continue;
      next = Buffer.concat([key, Buffer.of(0)]);
      break;
    }
    yield values;
  }
}
