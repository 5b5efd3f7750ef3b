import { RaftctlError } from '../../base/errors.js';
import type { SnapshotFileHeader, SnapshotRecord } from '../../gen/raftctl/v1/storage.js';
import type { SnapshotSink, StateRecord } from '../../node/ports.js';
import { CHECKSUM_BYTES, copyStored, recordChecksum } from '../database/sealed-record.js';
import type { Table } from '../database/table.js';
import type { CommitQueue } from '../journal/commit-queue.js';
import { STAGED_BYTES } from '../limits.js';
import { SnapshotDecoder } from './snapshot-file.js';

/** The steps of receiving a snapshot that depend on the store. */
interface Staging {
  /** @throws RaftctlError if the snapshot is not the announced one, or not for this node */
  check(header: SnapshotFileHeader): void;
  /** Empties the idle keyspace and returns it. */
  clear(): Promise<Table>;
  /** All records are verified and flushed. The snapshot may now be installed. */
  complete(header: SnapshotFileHeader): void;
}

/**
 * Loads a snapshot into the idle keyspace while it arrives. The records count only after the trailer is verified. The
 * file itself is not kept: a node that needs one writes its own.
 */
export class IncomingSnapshot implements SnapshotSink {
  readonly #decoder = new SnapshotDecoder((header) => this.staging.check(header));
  #isOpen = true;
  /** Calls run one after the other. After a failure, all later calls fail with the same error. */
  #lastStep = Promise.resolve();
  #table: Table | undefined;
  /** Sealed records for the next transaction. */
  #pending: { records: StateRecord[]; buffer: Buffer }[] = [];
  #pendingBytes = 0;
  /** Buffers of settled records. Reusing them saves a fifth of the CPU time, mostly garbage collection. */
  #spare: Buffer[] = [];
  #lastLoad = Promise.resolve();

  constructor(
    private readonly index: number,
    private readonly commits: CommitQueue,
    private readonly staging: Staging,
  ) {}

  async write(bytes: Uint8Array): Promise<void> {
    await this.#step(async () => {
      for (const records of this.#decoder.push(bytes)) {
        this.#table ??= await this.staging.clear();
        this.#add(records);
        if (this.#pendingBytes >= STAGED_BYTES) await this.#loadPending(this.#table);
      }
    });
  }

  finish(): Promise<void> {
    return this.#step(async () => {
      const { header } = this.#decoder.end();
      await this.#loadPending(this.#table ?? (await this.staging.clear()));
      await this.#lastLoad;
      this.#close();
      this.staging.complete(header);
    });
  }

  async abort(): Promise<void> {
    this.#close();
    await this.#lastStep.catch(() => undefined);
  }

  #step(work: () => Promise<void>): Promise<void> {
    this.#requireOpen();
    this.#lastStep = this.#lastStep.then(() => {
      this.#requireOpen();
      return work();
    });
    return this.#lastStep;
  }

  /** Copies the records of a chunk into one buffer, as the database stores them. */
  #add(chunk: readonly SnapshotRecord[]): void {
    const bytes = chunk.reduce((sum, { key, value }) => sum + key.length + CHECKSUM_BYTES + value.length, 0);
    const spare = this.#spare.pop();
    const buffer = spare !== undefined && spare.length >= bytes ? spare : Buffer.allocUnsafeSlow(bytes);
    let at = 0;
    const take = (length: number) => {
      at += length;
      return buffer.subarray(at - length, at);
    };
    const records = chunk.map((record) => {
      const key = take(record.key.length);
      key.set(record.key);
      const value = take(CHECKSUM_BYTES + record.value.length);
      copyStored({ value: record.value, checksum: record.checksum || recordChecksum(key, record.value) }, value, 0);
      return { key, value };
    });
    this.#pending.push({ records, buffer });
    this.#pendingBytes += bytes;
  }

  /** Waits for the previous transaction and starts the next. More records arrive while that one is flushed. */
  async #loadPending(table: Table): Promise<void> {
    await this.#lastLoad;
    this.#requireOpen();
    const chunks = this.#pending.splice(0);
    this.#pendingBytes = 0;
    this.#lastLoad = this.commits.load((batch) => {
      for (const { records } of chunks) for (const { key, value } of records) batch.put(table, key, value);
    });
    // The next load, or `finish`, reports a failure.
    this.#lastLoad.then(() => this.#spare.push(...chunks.map(({ buffer }) => buffer))).catch(() => undefined);
  }

  #close(): void {
    this.#isOpen = false;
    this.#pending = [];
    this.#spare = [];
  }

  #requireOpen(): void {
    if (this.#isOpen) return;
    throw new RaftctlError('E_CONFLICT', `the snapshot of index ${this.index} was abandoned: another took its place`);
  }
}
