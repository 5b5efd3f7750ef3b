/**
 * The disk of a node.
 *
 *     data directory                     content                                  source
 *     ├─ LOCK.1, or a higher number      allows one process at a time             directory/lock
 *     ├─ identity.json, settings.json    owner of the directory, its settings     directory/identity
 *     ├─ journal-a, journal-b            writes that the database lacks           journal/
 *     ├─ data.mdb, lock.mdb              one LMDB environment                     database/, page-check/
 *     │    log                           index → entry, with chained checksums    log/
 *     │    meta                          hard state, log bounds, applied index    database/meta-records
 *     │    state-a, state-b              the live keyspace and the idle one       state/
 *     └─ snapshots/<index>-<term>.snap   complete snapshot files                  snapshots/
 *
 * A write is *durable* once the journal has flushed it (`journal/commit-queue.ts`). It is *settled* once the database
 * has it too, up to half a second later. Until then, reads come from memory.
 *
 * The log bounds say which entries count, and the applied state says which keyspace is live. The sweeper deletes the
 * rest later. Truncating the log or installing a snapshot therefore changes only a few small records, atomically.
 *
 * Every record has a checksum that is verified on every read. Damaged data is reported, never served.
 *
 * This folder must never: start a synchronous write transaction once the store is open; write after a failed write;
 * keep data in LMDB's unnamed root; import `lmdb` outside `database/`.
 *
 * Read next: `open-store.ts` for the start, `lmdb-store.ts` for one write.
 */
export { LmdbStore } from './lmdb-store.js';
export { openStore, type StoreOptions } from './open-store.js';
