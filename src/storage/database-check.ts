import { setTimeout as pause } from 'node:timers/promises';
import { messageOf, type RaftctlError } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import type { Environment } from './database/environment.js';
import type { ReadTransaction } from './database/table.js';
import type { DiskFailure } from './directory/disk-failure.js';
import type { FoundPages } from './page-check/page-check.js';

/**
 * The check of a database that is open and in use already. What it holds is looked at in the background, as of the moment of the start: a held
 * view keeps those pages as they were. Until that is done, each page is looked at before LMDB reads or changes it, so that damage is never an answer.
 */
export class DatabaseCheck {
  readonly #transaction: ReadTransaction;
  /** Until it begins. Of a large database they take much, and are let go of once all is sound. */
  #pages: FoundPages | undefined;
  #done: Promise<void> | undefined;
  #damage: RaftctlError | undefined;
  #closed = false;

  /** @param pages of the environment's file, which nobody has written to since they were found */
  constructor(
    private readonly environment: Environment,
    pages: FoundPages,
    private readonly logger: Logger,
    private readonly failure: DiskFailure,
  ) {
    this.#pages = pages;
    this.#transaction = environment.hold();
    for (const table of environment.tables) table.guard = (key) => this.#checkAround(pages, table.name, key);
  }

  /** Begins to look at everything, a few pages at a time. */
  begin(): void {
    if (this.#pages !== undefined) this.#done = this.#run(this.#pages);
    this.#pages = undefined;
  }

  /** Ends it, whether it is done or not. */
  close(): Promise<void> {
    this.#closed = true;
    this.begin();
    return this.#done ?? Promise.resolve();
  }

  #checkAround({ leaves, refusal }: FoundPages, name: string, key: Uint8Array | undefined): void {
    if (this.#damage !== undefined) throw this.#damage;
    try {
      leaves.checkAround(name, key);
    } catch (thrown) {
      this.#damage = refusal(thrown);
      this.failure.report(this.#damage);
      throw this.#damage;
    }
  }

  async #run({ leaves, refusal, close }: FoundPages): Promise<void> {
    const pages = leaves.left;
    try {
      const isStopped = () => this.#closed || this.#damage !== undefined;
      // Half of the time is for whoever is served meanwhile; no more, for LMDB can reuse no page as long as the view is held.
      await leaves.checkAll(isStopped, (workedMs) => pause(workedMs));
      if (leaves.left === 0) this.logger.info('the database is verified', { pages });
    } catch (thrown) {
      this.#damage ??= refusal(thrown);
      this.failure.report(this.#damage);
      this.logger.error('the database is damaged', { reason: messageOf(this.#damage) });
    }
    // Damage stays in the way of who comes near it.
    if (this.#damage === undefined) for (const table of this.environment.tables) table.guard = undefined;
    this.#transaction.done();
    await close();
  }
}
