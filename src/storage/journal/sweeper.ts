import { setImmediate } from 'node:timers/promises';
import { messageOf } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { Table } from '../database/table.js';
import { SWEEP_KEYS_PER_TURN } from '../limits.js';
import type { CommitQueue } from './commit-queue.js';

/** Records to remove. */
interface Sweep {
  readonly table: Table;
  /** Keys in [start, end). Default: the whole table. */
  readonly start?: Uint8Array;
  readonly end?: Uint8Array;
  /** Protects a key. Called just before its removal is queued. */
  readonly isLive?: (key: Uint8Array) => boolean;
}

/**
 * Deletes obsolete records in the background, in small transactions that do not delay other writes. The next start
 * finds any records that are left.
 */
export class Sweeper {
  #last: Promise<void> = Promise.resolve();
  #closed = false;

  constructor(
    private readonly commits: CommitQueue,
    private readonly logger: Logger,
  ) {}

  /** Queues a sweep. Resolves when its records are gone or the sweeper is closed. Rejects if the disk fails. */
  sweep(sweep: Sweep): Promise<void> {
    const done = this.#last.then(() => this.#run(sweep));
    this.#last = done.catch(() => undefined);
    return done;
  }

  /** Like `sweep`, but only logs a failure. */
  sweepInBackground(sweep: Sweep): void {
    this.sweep(sweep).catch((thrown: unknown) => {
      this.logger.warn('obsolete records were not removed', { reason: messageOf(thrown) });
    });
  }

  /** Stops after the running transaction. */
  close(): Promise<void> {
    this.#closed = true;
    return this.#last;
  }

  async #run({ table, isLive, ...range }: Sweep): Promise<void> {
    while (!this.#closed) {
      // The scan sees only settled keys.
      await this.commits.settled();
      const keys = [...table.keys({ limit: SWEEP_KEYS_PER_TURN, ...range })];
      const dead = keys.filter((key) => !isLive?.(key));
      await this.commits.load((batch) => {
        for (const key of dead) batch.remove(table, key);
      });
      const last = keys[SWEEP_KEYS_PER_TURN - 1];
      if (last === undefined) return;
      range.start = last;
      await setImmediate();
    }
  }
}
