import { AssertionError } from '../../base/assert.js';
import { type Deferred, deferred } from '../../base/deferred.js';
import { messageOf, RaftctlError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { type Environment, WriteBatch, writeToDatabase } from '../database/environment.js';
import { journalMark } from '../database/meta-records.js';
import type { Write } from '../database/table.js';
import { JOURNAL_BYTES_MAX, SETTLE_BYTES, SETTLE_DELAY_MS } from '../limits.js';
import type { Journal } from './journal.js';

/** Runs something in so many milliseconds. */
export type Later = (run: () => void, delayMs: number) => void;

/** Keeps no process alive. */
const timer: Later = (run, delayMs) => void setTimeout(run, delayMs).unref();

/**
 * Puts into a transaction, as its last writes, what is to be in the database besides: what follows from what is durable, as of that moment.
 * @returns called when the database has it
 */
export type Follower = (batch: WriteBatch) => () => void;

/** What goes to the journal as one record. */
interface Gathering {
  readonly batches: WriteBatch[];
  readonly flushed: Deferred<void>;
}

/**
 * The one way to disk. What is queued begins at once where the journal is not busy; whatever is queued while it is becomes one record of it. When
 * that is flushed, and all before it, the writes are durable. The database follows in transactions of its own, each with all that
 * has come together meanwhile: the writes are *settled*, and can be read from it. Both see them in the order in which they were queued.
 *
 * After the first write or flush that fails nothing is written any more: what it has left on disk nobody knows.
 */
export class CommitQueue {
  /** Why nothing more is taken. */
  #refusal: Error | undefined;
  /** Why nothing more is written. */
  #failure: Error | undefined;
  #gathering: Gathering | undefined;
  /** Of the newest record that was begun. */
  #flushed: Promise<void> = Promise.resolve();
  /** In the journal, or on their way there, and not handed to the database. */
  #unsettled: WriteBatch[] = [];
  #follower: Follower | undefined;
  /** Of the transaction that runs, and of the next one. */
  #settling: Promise<void> | undefined;
  #next = newWait();
  #isSettleDue = false;
  #isTimerSet = false;

  constructor(
    private readonly environment: Environment,
    private readonly journal: Journal,
    private readonly logger: Logger,
    private readonly later = timer,
    private readonly onFailure: (reason: Error) => void = () => {},
  ) {}

  /**
   * Queues what `queue` puts and removes, synchronously. Resolves when it, and all that was queued before, is durable.
   * @param onSettled called when the database has it
   */
  commit(queue: (batch: WriteBatch) => void, onSettled?: () => void): Promise<void> {
    return this.#queue(queue, new WriteBatch(true, onSettled));
  }

  /**
   * The same for much that can be had again: it goes to the database alone. Resolves when it is there; a crash before that may
   * leave nothing of it.
   */
  load(queue: (batch: WriteBatch) => void): Promise<void> {
    // Where it was not taken, nothing more is: whoever waits hears of it below.
    this.#queue(queue, new WriteBatch(false)).catch(() => undefined);
    return this.settled();
  }

  /** Asks `follower` for what it has when the next transaction begins, soon. What was queued by now is in that transaction or before it. */
  follow(follower: Follower): void {
    if (this.#refusal !== undefined) return;
    this.#follower = follower;
    this.#advance();
  }

  /** Resolves when the database has everything that was queued so far, without waiting for company; rejects once the queue has failed. */
  settled(): Promise<void> {
    if (this.#refusal !== undefined) return Promise.reject(this.#refusal);
    if (this.#gathering === undefined && !this.#hasUnsettled()) return this.#settling ?? Promise.resolve();
    const { promise } = this.#next;
    this.#isSettleDue = true;
    this.#advance();
    return promise;
  }

  /** Refuses everything from now on. What was queued is settled: resolves, or rejects where that fails. */
  close(reason: RaftctlError): Promise<void> {
    const settled = this.settled();
    this.#refusal ??= reason;
    return settled;
  }

  #queue(queue: (batch: WriteBatch) => void, batch: WriteBatch): Promise<void> {
    if (this.#refusal !== undefined) return Promise.reject(this.#refusal);
    try {
      queue(batch);
    } catch (thrown) {
      // What was to be written with it is in memory already.
      return Promise.reject(this.#fail(thrown));
    }
    if (batch.writes.length === 0) return this.#gathering?.flushed.promise ?? this.#flushed;
    this.#gathering ??= { batches: [], flushed: newWait() };
    const { batches, flushed } = this.#gathering;
    batches.push(batch);
    this.#advance();
    return flushed.promise;
  }

  /** Does what can be done now: the next record, and the next transaction behind all records that were begun. */
  #advance(): void {
    if (this.#failure !== undefined) return;
    const isFull = this.#settling !== undefined && this.journal.bytes >= JOURNAL_BYTES_MAX;
    if (this.#gathering !== undefined && !this.journal.isBusy && !isFull) this.#record(this.#gathering);
    if (this.journal.bytes >= SETTLE_BYTES) this.#isSettleDue = true;
    if (!this.#hasUnsettled() || this.#gathering !== undefined || this.#settling !== undefined) return;
    if (this.#isSettleDue) this.#settle();
    else this.#settleLater();
  }

  #hasUnsettled(): boolean {
    return this.#unsettled.length > 0 || this.#follower !== undefined;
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

  #record({ batches, flushed }: Gathering): void {
    this.#gathering = undefined;
    this.#unsettled.push(...batches);
    const writes: Write[] = [];
    for (const batch of batches) if (batch.isJournaled) for (const write of batch.writes) writes.push(write);
    if (writes.length === 0) {
      // What was queued before may be under way.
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

  /** The writes of all records that were begun are in one transaction with what follows from them, and the mark that says so. */
  #settle(): void {
    const batches = this.#unsettled;
    const wait = this.#next;
    const last = new WriteBatch();
    const onFollowed = this.#follower?.(last);
    this.#unsettled = [];
    this.#follower = undefined;
    this.#next = newWait();
    this.#isSettleDue = false;
    journalMark.write(last, this.environment, { id: this.journal.id, settled: this.journal.turnOver() });
    this.#settling = wait.promise;
    // The next transaction lets the file of these records be written over: none of them may be under way to it by then.
    const flushed = this.#flushed;
    const settled = writeToDatabase(this.environment, [...batches, last]).then(() => flushed);
    settled.then(
      () => {
        this.#settling = undefined;
        for (const { onSettled } of batches) onSettled?.();
        onFollowed?.();
        wait.resolve();
        this.#advance();
      },
      (thrown: unknown) => wait.reject(this.#fail(thrown)),
    );
  }

  #fail(thrown: unknown): Error {
    this.#observe(thrown);
    if (thrown instanceof RaftctlError || thrown instanceof AssertionError) this.#failure ??= thrown;
    if (this.#failure === undefined) {
      const reason = messageOf(thrown);
      this.#failure = new RaftctlError('E_DISK', `a write to the data directory failed: ${reason}`, {
        changed: 'unknown',
        cause: thrown,
        facts: ['what is on disk after a failed write is unknown until the node starts again'],
      });
      this.logger.error('the disk cannot be trusted any more', { reason });
    }
    this.#refusal = this.#failure;
    this.#gathering?.flushed.reject(this.#failure);
    this.#next.reject(this.#failure);
    // Those who wait hear of it; but nobody may be waiting.
    this.onFailure(this.#failure);
    return this.#failure;
  }

  /** lmdb keeps the cause of a rejected write in a promise of its own, which ends the process where nobody looks at it. */
  #observe(thrown: unknown): void {
    if (!(thrown instanceof Error && 'commitError' in thrown && thrown.commitError instanceof Promise)) return;
    thrown.commitError.catch((cause: unknown) =>
      this.logger.error('why the write failed', { reason: messageOf(cause) }),
    );
  }
}

/** Who waits sees a failure; nobody may be waiting. */
function newWait(): Deferred<void> {
  const wait = deferred<void>();
  wait.promise.catch(() => undefined);
  return wait;
}
