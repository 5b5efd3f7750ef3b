import { messageOf } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { storeClosed } from '../damage.js';
import { type Environment, WriteBatch } from '../database/environment.js';
import { journalMark } from '../database/meta-records.js';
import type { Write } from '../database/table.js';
import { type DiskFailure, writeFailed } from '../directory/disk-failure.js';
import { JOURNAL_BYTES_MAX, SETTLE_BYTES, SETTLE_DELAY_MS, SETTLE_KEYS } from '../limits.js';
import type { Journal } from './journal.js';

/** Calls `run` after a delay. */
export type Later = (run: () => void, delayMs: number) => void;

const timer: Later = (run, delayMs) => void setTimeout(run, delayMs).unref();

/** Adds the last writes to a database transaction. Returns a function to call when the database has them. */
type LastWrites = (batch: WriteBatch) => () => void;

interface Queued {
  readonly writes: readonly Write[];
  readonly isJournaled: boolean;
  readonly onSettled: (() => void) | undefined;
}

/** The batches that will become the next journal record. */
interface Pending {
  readonly batches: Queued[];
  readonly flushed: PromiseWithResolvers<void>;
}

/**
 * All writes pass through this queue, in order: first to the journal, then to the database.
 *
 * A write starts at once if the journal is idle. Writes that arrive while it is busy share the next record. They are
 * *durable* when that record and all earlier ones are flushed. The database takes many records in one later
 * transaction. The writes are then *settled*, and can be read from it.
 *
 * After a failed write or flush, the content of the disk is unknown and nothing more is written.
 */
export class CommitQueue {
  /** Set once new writes are refused: after `close` or a failure. */
  #refusal: Error | undefined;
  /** Set once queued writes are dropped too. */
  #failure: Error | undefined;
  #pending: Pending | undefined;
  /** Resolves when the newest started record is flushed. */
  #flushed: Promise<void> = Promise.resolve();
  /** Batches that were given to the journal, but not yet to the database. */
  #unsettled: Queued[] = [];
  #lastWrites: LastWrites | undefined;
  /** The running database transaction, and the next one. */
  #settling: Promise<void> | undefined;
  #next = newWait();
  #isSettleDue = false;
  #isTimerSet = false;

  constructor(
    private readonly environment: Environment,
    readonly journal: Journal,
    private readonly logger: Logger,
    private readonly later = timer,
    private readonly diskFailure?: DiskFailure,
  ) {}

  /** Calls `fill` at once and queues its writes. Resolves when they and all earlier writes are durable. */
  commit(fill: (batch: WriteBatch) => void, onSettled?: () => void): Promise<void> {
    return this.#queue(fill, true, onSettled);
  }

  /** Like `commit`, but skips the journal and resolves when settled. For bulk writes that a crash may lose. */
  load(fill: (batch: WriteBatch) => void): Promise<void> {
    // `settled` reports the same failure.
    this.#queue(fill, false).catch(() => undefined);
    return this.settled();
  }

  /**
   * Calls `lastWrites` when the next transaction begins. It includes all writes that are queued by then.
   * @param keys how many keys `lastWrites` would write now
   */
  addOnSettle(lastWrites: LastWrites, keys: number): void {
    if (this.#refusal !== undefined) return;
    this.#lastWrites = lastWrites;
    if (keys >= SETTLE_KEYS) this.#isSettleDue = true;
    this.#advance();
  }

  /** Settles all queued writes without the usual delay. Rejects if the queue has failed or is closed. */
  settled(): Promise<void> {
    if (this.#refusal !== undefined) return Promise.reject(this.#refusal);
    if (this.#pending === undefined && !this.#hasUnsettled()) return this.#settling ?? Promise.resolve();
    const { promise } = this.#next;
    this.#isSettleDue = true;
    this.#advance();
    return promise;
  }

  /** Refuses new writes and settles the queued ones. */
  close(): Promise<void> {
    const settled = this.settled();
    this.#refusal ??= storeClosed();
    return settled;
  }

  #queue(fill: (batch: WriteBatch) => void, isJournaled: boolean, onSettled?: () => void): Promise<void> {
    if (this.#refusal !== undefined) return Promise.reject(this.#refusal);
    const batch = new WriteBatch();
    try {
      fill(batch);
    } catch (thrown) {
      // `fill` may have changed the state in memory, which now differs from the disk.
      return Promise.reject(this.#fail(thrown));
    }
    if (batch.writes.length === 0) return this.#pending?.flushed.promise ?? this.#flushed;
    this.#pending ??= { batches: [], flushed: newWait() };
    const { batches, flushed } = this.#pending;
    batches.push({ writes: batch.writes, isJournaled, onSettled });
    this.#advance();
    return flushed.promise;
  }

  /** Starts the next journal record and the next database transaction, if they can start now. */
  #advance(): void {
    if (this.#failure !== undefined) return;
    const isFull = this.#settling !== undefined && this.journal.bytes >= JOURNAL_BYTES_MAX;
    if (this.#pending !== undefined && !this.journal.isBusy && !isFull) this.#record(this.#pending);
    if (this.journal.bytes >= SETTLE_BYTES) this.#isSettleDue = true;
    if (!this.#hasUnsettled() || this.#pending !== undefined || this.#settling !== undefined) return;
    if (this.#isSettleDue) this.#settle();
    else this.#settleLater();
  }

  #hasUnsettled(): boolean {
    return this.#unsettled.length > 0 || this.#lastWrites !== undefined;
  }

  #settleLater(): void {
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    this.later(() => {
      this.#isTimerSet = false;
      this.#isSettleDue = true;
      this.#advance();
    }, SETTLE_DELAY_MS);
  }

  #record({ batches, flushed }: Pending): void {
    this.#pending = undefined;
    this.#unsettled.push(...batches);
    const writes: Write[] = [];
    for (const batch of batches) if (batch.isJournaled) for (const write of batch.writes) writes.push(write);
    if (writes.length === 0) {
      // Earlier records may still be in flight.
      this.#flushed.then(flushed.resolve, flushed.reject);
      return;
    }
    this.#flushed = flushed.promise;
    this.journal.append(writes).then(
      () => {
        if (this.#failure === undefined) flushed.resolve();
        else flushed.reject(this.#failure);
        this.#advance();
      },
      (thrown: unknown) => flushed.reject(this.#fail(thrown)),
    );
  }

  /** Writes one transaction: all started records, the last writes, and the journal mark that covers them. */
  #settle(): void {
    const batches = this.#unsettled;
    const wait = this.#next;
    const last = new WriteBatch();
    const onLastSettled = this.#lastWrites?.(last);
    this.#unsettled = [];
    this.#lastWrites = undefined;
    this.#next = newWait();
    this.#isSettleDue = false;
    journalMark.write(last, this.environment, { id: this.journal.id, settled: this.journal.rotate(), hasFiles: true });
    this.#settling = wait.promise;
    // After the next transaction begins, the file of these records is overwritten. None may be in flight by then.
    const flushed = this.#flushed;
    const settled = this.environment.write([...batches, last].flatMap(({ writes }) => writes)).then(() => flushed);
    settled.then(
      () => {
        this.#settling = undefined;
        for (const { onSettled } of batches) onSettled?.();
        onLastSettled?.();
        wait.resolve();
        this.#advance();
      },
      (thrown: unknown) => wait.reject(this.#fail(thrown)),
    );
  }

  #fail(thrown: unknown): Error {
    if (this.#failure === undefined) {
      this.#failure = writeFailed(thrown);
      this.logger.error('the store accepts no more writes', { reason: messageOf(thrown) });
    }
    this.#refusal = this.#failure;
    this.#pending?.flushed.reject(this.#failure);
    this.#next.reject(this.#failure);
    this.diskFailure?.report(this.#failure);
    return this.#failure;
  }
}

/** A promise that may be rejected while no caller waits for it. */
function newWait(): PromiseWithResolvers<void> {
  const wait = Promise.withResolvers<void>();
  wait.promise.catch(() => undefined);
  return wait;
}
