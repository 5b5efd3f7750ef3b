/** Bytes of recent entries that are cached. Unsettled entries stay in memory even above this limit. */
export const LOG_TAIL_BYTES_MAX = 16 * 1024 * 1024;

/** Approximate memory of a cached entry in addition to its data. */
export const ENTRY_OVERHEAD_BYTES = 512;

/** A journal file grows in steps of this size. A record within the allocated part costs only one flush. */
export const JOURNAL_GROWTH_BYTES = 256 * 1024;

/** If a journal file reaches this size, writes wait until the other file is settled. */
export const JOURNAL_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Journal records in flight at once, so that a write need not wait for the previous flush. With a database transaction
 * they use three of Node's four file threads: a hung disk must not block all four.
 */
export const JOURNAL_RECORDS_IN_FLIGHT_MAX = 2;

/** How long writes may stay unsettled. A longer delay puts more writes into one database transaction. */
export const SETTLE_DELAY_MS = 1000;

/**
 * Journal size at which writes are settled at once. lmdb checks its list of free pages in every commit. Large values
 * fragment that list, so they need few transactions.
 */
export const SETTLE_BYTES = 4 * 1024 * 1024;

/**
 * Changed keys of the state at which writes are settled at once. Scattered keys rewrite most leaves of the index in each
 * transaction, so fewer transactions write less. But handing a key to LMDB blocks the event loop.
 */
export const SETTLE_KEYS = 12_000;

/** The buffer for the values of a transaction is reused up to this size. Each value is in the log and in the state. */
export const VALUE_BUFFER_BYTES_MAX = 4 * SETTLE_BYTES;

/** Keys that the sweeper removes in one transaction. */
export const SWEEP_KEYS_PER_TURN = 1000;

/** Limits of the log tail that is verified at start. Older entries are verified when they are read. */
export const VERIFIED_ENTRIES_MAX = 1000;
export const VERIFIED_BYTES_MAX = 8 * 1024 * 1024;

/** Encoded bytes of the records in one frame of a snapshot file. A larger record gets its own frame. */
export const SNAPSHOT_CHUNK_BYTES = 256 * 1024;

/** The event loop reads a state of this size in less time than a thread takes to start. */
export const SCAN_ON_LOOP_BYTES_MAX = 2 * 1024 * 1024;

/** How long a snapshot or a state hash may hold a past state. Freed pages are not reused meanwhile. */
export const HOLD_MS_MAX = 3_600_000;

/** Bytes of a received snapshot that are written in one database transaction. */
export const STAGED_BYTES = 4 * 1024 * 1024;

/** A snapshot frame that claims to be longer is damaged. */
export const SNAPSHOT_FRAME_BYTES_MAX = 64 * 1024 * 1024;

/** Snapshot files kept; older ones are removed when a newer one is complete. */
export const SNAPSHOTS_KEPT = 2;

/** A node that is short of space keeps its snapshot files this long after their last use began. */
export const SNAPSHOT_IDLE_MS = 5000;

/** LMDB's key limit at a page size of 4096, less a margin for the extra byte of a range bound. */
export const STATE_KEY_BYTES_MAX = 1900;
