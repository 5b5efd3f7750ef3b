import { type CarriedRecord, recordChecksum } from '../database/sealed-record.js';
import type { Table } from '../database/table.js';
import type { CommitQueue } from '../journal/commit-queue.js';
import { STAGED_BYTES } from '../limits.js';

/** Fills an empty keyspace, for a transfer from a peer, a restore and an import. It skips the journal. */
export class KeyspaceLoader {
  #pending: (readonly CarriedRecord[])[] = [];
  #pendingBytes = 0;
  #lastLoad = Promise.resolve();

  constructor(
    private readonly commits: CommitQueue,
    private readonly table: Table,
  ) {}

  /** @param records the caller must not change them afterwards */
  async add(records: readonly CarriedRecord[]): Promise<void> {
    this.#pending.push(records);
    for (const { key, value } of records) this.#pendingBytes += key.length + value.length;
    if (this.#pendingBytes >= STAGED_BYTES) await this.#loadPending();
  }

  /** Resolves when all records are flushed. */
  async finish(): Promise<void> {
    await this.#loadPending();
    await this.#lastLoad;
  }

  /** Waits for the previous transaction and starts the next. More records arrive while that one is flushed. */
  async #loadPending(): Promise<void> {
    await this.#lastLoad;
    const chunks = this.#pending.splice(0);
    this.#pendingBytes = 0;
    this.#lastLoad = this.commits.load((batch) => {
      for (const records of chunks) {
        for (const { key, value, checksum } of records)
          batch.put(this.table, key, value, checksum || recordChecksum(key, value));
      }
    });
    // The next load, or `finish`, reports a failure.
    this.#lastLoad.catch(() => undefined);
  }
}
