import { assert } from '../../base/assert.js';
import { type KvGrant, KvRefusal, type KvRevoke } from '../../gen/raftctl/v1/kv.js';
import type { KvLease, KvRevisions, KvVersion } from '../../gen/raftctl/v1/store.js';
import type { Slice, StateTxn } from '../../node/ports.js';
import type { Found } from './history.js';
import { encodePosition, encodeVersion } from './record-codec.js';
import {
  endedKey,
  grantKey,
  leaseKey,
  leaseKeys,
  NO_BYTES,
  NO_LEASE,
  readLease,
  readRevisions,
  readVersion,
  recordKey,
  Table,
  writeLease,
  writeRevisions,
  writeVersion,
} from './records.js';
import { KvError } from './refusals.js';
import { type Paused, visitKeys, Work } from './slices.js';
import { ttlLeaseId } from './ttl-leases.js';

/** A read of the past follows at most this many links of a key. An entry point for each put would slow writes down. */
const LINKS_MAX = 32;
/** etcd's limit. */
export const LEASE_TTL_SECONDS_MAX = 9_000_000_000;

/** Whether a change that makes this version gets a record in `Table.ended`. A deletion makes version 0. */
export function isEntryPoint({ version }: KvVersion): boolean {
  return version % LINKS_MAX === 0;
}

/** The writes of one command. They share one revision, and change each key at most once. */
export class Writer {
  /** The counters before the command. */
  readonly before: KvRevisions;
  #changes: number;
  #leaseChanges: number;
  /** The lease that this command ends. Its keys need no count. */
  #revoked: string | undefined;

  /**
   * @param index of the log entry
   * @param changes that an earlier process has made for this command
   */
  constructor(
    readonly txn: StateTxn,
    private readonly index: number,
    changes = 0,
  ) {
    this.#changes = changes;
    this.before = readRevisions(txn);
    this.#leaseChanges = this.before.leaseChanges;
  }

  /** The revision of the store, with the writes so far. */
  get revision(): number {
    return this.before.revision + Math.sign(this.#changes);
  }

  /** The lease must exist. @param prev the key's current version */
  put(key: Uint8Array, value: Uint8Array, lease: string, prev: KvVersion | undefined): void {
    const at = this.#next();
    at.createRevision = prev?.createRevision ?? at.revision;
    at.version = (prev?.version ?? 0) + 1;
    at.lease = lease;
    at.valueBytes = value.length;
    this.#write(key, value, at, prev);
  }

  /** @param prev the key's current version */
  delete(key: Uint8Array, prev: KvVersion): void {
    const at = this.#next();
    this.#write(key, NO_BYTES, at, prev);
    this.txn.put(recordKey(Table.deleted, key), encodePosition(at));
  }

  /** Deletes keys in slices, and counts them in the last element of `changes`. Other parameters as for `visitKeys`. */
  *deleteAll(
    keysFrom: (key: Uint8Array) => Iterable<Found>,
    first: Uint8Array,
    slice: Slice,
    changes: number[],
  ): Paused {
    // Writes under an open cursor cost more, so each slice first finds its keys.
    const found: Found[] = [];
    const search = visitKeys(keysFrom, first, slice, (one) => {
      slice.workLeft -= Work.write;
      found.push(one);
      return true;
    });
    for (;;) {
      const { done } = search.next();
      changes.push((changes.pop() ?? 0) + found.length);
      for (const { key, at } of found.splice(0)) this.delete(key, at);
      if (done) return;
      yield;
    }
  }

  /** @throws KvError before any write */
  grant({ id, ttlSeconds }: KvGrant): void {
    if (id === NO_LEASE || ttlSeconds <= 0) throw new KvError(KvRefusal.MALFORMED);
    if (ttlSeconds > LEASE_TTL_SECONDS_MAX) throw new KvError(KvRefusal.LEASE_TTL_TOO_LARGE);
    if (readLease(this.txn, id) !== undefined) throw new KvError(KvRefusal.LEASE_EXISTS);
    const serial = ++this.#leaseChanges;
    writeLease(this.txn, { id, ttlSeconds, serial, keys: 0 });
    this.txn.put(grantKey(serial), Buffer.from(id));
  }

  /** Grants a lease for the put that follows, under an unused id, and returns the id. */
  grantUnused(ttlSeconds: number): string {
    let id = ttlLeaseId(this.revision + 1);
    while (readLease(this.txn, String(id)) !== undefined) id++;
    this.grant({ id: String(id), ttlSeconds });
    return String(id);
  }

  /** The lease that a command revokes. @throws KvError */
  leaseOf({ id, serial }: KvRevoke): KvLease {
    const lease = readLease(this.txn, id);
    if (lease === undefined || (serial !== 0 && serial !== lease.serial)) throw new KvError(KvRefusal.LEASE_NOT_FOUND);
    return lease;
  }

  /** Deletes the keys that a lease has left, and then the lease. Other parameters as for `deleteAll`. */
  *revoke({ id, serial }: KvLease, slice: Slice, changes: number[]): Paused {
    const { txn } = this;
    this.#revoked = id;
    yield* this.deleteAll((key) => versionsOfLease(txn, id, key), NO_BYTES, slice, changes);
    this.#leaseChanges++;
    txn.delete(leaseKey(Table.leases, id));
    txn.delete(grantKey(serial));
  }

  /** Stores the counters, after the last write. */
  finish(): void {
    if (this.#changes === 0 && this.#leaseChanges === this.before.leaseChanges) return;
    writeRevisions(this.txn, { ...this.before, revision: this.revision, leaseChanges: this.#leaseChanges });
  }

  #next(): KvVersion {
    const sub = this.#changes++;
    const { revision, index } = this;
    return { revision, sub, createRevision: 0, version: 0, lease: NO_LEASE, index, valueBytes: 0 };
  }

  #write(key: Uint8Array, value: Uint8Array, at: KvVersion, prev: KvVersion | undefined): void {
    writeVersion(this.txn, key, value, at, prev);
    if (prev !== undefined && isEntryPoint(at)) this.txn.put(endedKey(key, at), encodeVersion(prev));
    const oldLease = prev?.lease ?? NO_LEASE;
    if (oldLease === at.lease) return;
    if (oldLease !== NO_LEASE) {
      this.txn.delete(leaseKey(Table.leased, oldLease, key));
      this.#countKeys(oldLease, -1);
    }
    if (at.lease !== NO_LEASE) {
      this.txn.put(leaseKey(Table.leased, at.lease, key), NO_BYTES);
      this.#countKeys(at.lease, 1);
    }
  }

  #countKeys(id: string, added: number): void {
    const lease = id === this.#revoked ? undefined : readLease(this.txn, id);
    if (lease !== undefined) writeLease(this.txn, { ...lease, keys: lease.keys + added });
  }
}

function* versionsOfLease(txn: StateTxn, id: string, from: Uint8Array): Generator<Found> {
  for (const key of leaseKeys(txn, id, from)) {
    const at = readVersion(txn, key);
    assert(at !== undefined, 'the keys of a lease exist');
    yield { key, at };
  }
}
