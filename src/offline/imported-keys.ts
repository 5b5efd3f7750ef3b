/**
 * Turns the current keys of etcd's snapshot into the records of the key-value store. Keys take bounded memory. Leases
 * take a few bytes each, as they do on the leader.
 */
import { isUtf8 } from 'node:buffer';
import { KV_KEY_BYTES_MAX, KV_REQUEST_BYTES_DEFAULT } from '../base/kv-limits.js';
import { ConfState } from '../gen/raft/v1/raft.js';
import { KvChange, KvLease, KvRevisions, KvVersion } from '../gen/raftctl/v1/store.js';
import type { SnapshotInput } from '../input/snapshot-input.js';
import { NeededKeys } from '../kubernetes/encryption.js';
import { changeKey, grantKey, leaseKey, NO_BYTES, NO_LEASE, recordKey, Table } from '../kv/machine/records.js';
import { LEASE_TTL_SECONDS_MAX } from '../kv/machine/writer.js';
import type { StateRecord } from '../node/ports.js';
import { KeyspacePrefix, prefixed } from '../node/state/keyspace.js';
import type { KeySample, SnapshotFacts } from '../planning/recovery/index.js';
import { openEtcdKeys } from '../snapshots/etcd/describe.js';
import { etcdFormat } from '../snapshots/etcd/format.js';
import { type KeyFile, type KeyPair, keyFileOf } from '../snapshots/key-file.js';
import { type ItemCodec, lastOfEachKey } from '../snapshots/sort.js';
import { encode } from '../wire/index.js';

const NAMED_KEYS_MAX = 20;
const NAME_BYTES_MAX = 100;
const BATCH_LEASES = 1000;

/** Verifies the file. @throws RaftctlError E_CORRUPT, E_USAGE */
export async function openImport(input: SnapshotInput): Promise<KeyFile> {
  return keyFileOf(etcdFormat.name, await openEtcdKeys(input));
}

/** The facts for a restore plan. The file does not describe a cluster of raftctl's nodes. */
export async function importFacts(file: KeyFile): Promise<SnapshotFacts> {
  const leases = await readLeases(file);
  const [oversized, detached] = [new Sample(), new Sample()];
  const needed = new NeededKeys();
  let keys = 0;
  for await (const changes of file.changes()) {
    for (const pair of changes.filter(({ isCurrent }) => isCurrent)) {
      const excess = excessOf(pair);
      if (excess !== undefined) oversized.add(pair.key, excess);
      else if (pair.lease !== NO_LEASE && !leases.has(pair.lease)) detached.add(pair.key, `lease ${pair.lease}`);
      if (excess === undefined) keys++;
      needed.add(pair);
    }
  }
  const { format, sha256, bytes, revision } = file;
  return {
    ...{ sha256, bytes, index: 0, term: 0, createdAt: null, incarnation: null },
    ...{ clusterId: '', clusterName: '', stateMachine: 'kv', members: [] },
    configuration: { index: 0, confState: ConfState.create() },
    encryptionKeys: needed.labels(),
    imported: { format, revision, keys, leases: leases.size, oversized, detached },
  };
}

/** Why a pair does not fit into the store; undefined if it does. */
function excessOf({ key, value, version, modRevision }: KeyPair): string | undefined {
  if (key.length > KV_KEY_BYTES_MAX) return `the key has ${key.length} bytes, more than ${KV_KEY_BYTES_MAX}`;
  const bytes = key.length + value.length;
  if (bytes > KV_REQUEST_BYTES_DEFAULT)
    return `key and value have ${bytes} bytes, more than ${KV_REQUEST_BYTES_DEFAULT}`;
  return version > modRevision ? 'its version is higher than its revision' : undefined;
}

class Sample implements KeySample {
  count = 0;
  readonly first: { key: string; reason: string }[] = [];

  add(key: Uint8Array, reason: string): void {
    if (this.count++ >= NAMED_KEYS_MAX) return;
    const start = Buffer.from(key.subarray(0, NAME_BYTES_MAX));
    const name = isUtf8(key) ? start.toString() : `0x${start.toString('hex')}`;
    this.first.push({ key: key.length > start.length ? `${name}...` : name, reason });
  }
}

/** By id, and without their keys yet. */
async function readLeases(file: KeyFile): Promise<Map<string, KvLease>> {
  const leases = new Map<string, KvLease>();
  for await (const batch of file.leases()) {
    for (const { id, ttlSeconds: granted } of batch) {
      // etcd raises a short time too, and its old releases had no upper limit.
      const ttlSeconds = Math.max(1, Math.min(granted, LEASE_TTL_SECONDS_MAX));
      if (id !== NO_LEASE) leases.set(id, { id, ttlSeconds, serial: leases.size + 1, keys: 0 });
    }
  }
  return leases;
}

/**
 * Yields the records of a store with the keys that fit, in key order, as the chunks of a snapshot. Each key has one
 * change, and the history is compacted. The same file always gives the same chunks.
 * @param index the log entry that counts as the keys' last write
 */
export async function* importedChunks(file: KeyFile, index: number): AsyncGenerator<StateRecord[]> {
  const leases = await readLeases(file);
  yield* lastOfEachKey(indexRecords(file, leases, index), recordCodec);
  // The changes are the last table, and have the order of the file. So the values need no sorting.
  for await (const changes of changesOf(file, leases, index)) {
    yield changes.map((change) => record(changeKey(change.at), encode(KvChange, change)));
  }
}

/** The records of all tables but the changes, in any order. Counts the keys of the leases. */
async function* indexRecords(file: KeyFile, leases: Map<string, KvLease>, index: number) {
  const { revision } = file;
  const revisions = { revision, compacted: revision, swept: revision, leaseChanges: leases.size };
  yield [record(Buffer.of(Table.revisions), encode(KvRevisions, revisions))];
  for await (const changes of changesOf(file, leases, index)) {
    yield changes.flatMap(({ key, at }) => {
      const live = record(recordKey(Table.live, key), encode(KvVersion, at));
      const lease = leases.get(at.lease);
      if (lease === undefined) return live;
      lease.keys++;
      return [live, record(leaseKey(Table.leased, lease.id, key), NO_BYTES)];
    });
  }
  for (const rest = [...leases.values()]; rest.length > 0;) {
    yield rest
      .splice(-BATCH_LEASES)
      .flatMap((lease) => [
        record(leaseKey(Table.leases, lease.id), encode(KvLease, lease)),
        record(grantKey(lease.serial), Buffer.from(lease.id)),
      ]);
  }
}

/** A key whose lease is missing never expires in etcd. It loses the id, which a client could grant again. */
async function* changesOf(file: KeyFile, leases: ReadonlyMap<string, KvLease>, index: number) {
  let [revision, sub] = [0, 0];
  for await (const changes of file.changes()) {
    const pairs = changes.filter((change) => change.isCurrent && excessOf(change) === undefined);
    yield pairs.map(({ key, value, createRevision, modRevision, version, lease: id }) => {
      sub = modRevision === revision ? sub + 1 : 0;
      revision = modRevision;
      const lease = leases.has(id) ? id : NO_LEASE;
      return { key, value, at: { revision, sub, createRevision, version, lease, index, valueBytes: value.length } };
    });
  }
}

function record(key: Uint8Array, value: Uint8Array): StateRecord {
  return { key: prefixed(KeyspacePrefix.machine, key), value };
}

const recordCodec: ItemCodec<StateRecord, StateRecord> = {
  bytesOf: ({ value }) => 4 + value.length,
  write: ({ value }, into, at) => into.set(value, into.writeUInt32LE(value.length, at)),
  read: (key, from, at) => ({ key, value: from.subarray(at + 4, at + 4 + from.readUInt32LE(at)) }),
};
