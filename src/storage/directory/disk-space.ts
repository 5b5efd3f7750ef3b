import { statfs } from 'node:fs/promises';
import type { Logger } from '../../base/logger.js';

/** Free bytes of the file system that a folder is on. */
export type FreeBytes = (folder: string) => Promise<number>;

/** Asks the operating system. Space that is reserved for root does not count. */
export const freeOnFileSystem: FreeBytes = async (folder) => {
  // Blocks have `frsize` bytes. `bsize` may be far larger.
  const { bavail, frsize } = await statfs(folder);
  return bavail * frsize;
};

/** An answer is reused for this many calls, about a second, unless the node writes this share of the free space. */
const CALLS_PER_ANSWER_MAX = 10;
const WRITTEN_SHARE_MAX = 1 / 64;

/**
 * Free bytes of the data directory's file system. Measured in the background, so that a hung disk blocks no caller.
 *
 * Recently queued bytes count as used, so a burst is seen before it fills the disk. That includes pages that the
 * database reuses, which errs on the safe side.
 */
export class DiskSpace {
  #answered: number | undefined;
  #asking = false;
  /** Bytes queued since the last measurement, and in the interval before. The latter may have been in flight. */
  #queuedSince = 0;
  #queuedBefore = 0;
  #hasWarned = false;
  #callsSinceAnswer = 0;

  constructor(
    readonly dataDir: string,
    private readonly logger: Logger,
    private readonly ask: FreeBytes = freeOnFileSystem,
  ) {}

  /** The current estimate, or undefined before the first answer. Starts a new measurement if one is due. */
  freeBytes(): number | undefined {
    this.#callsSinceAnswer++;
    const answered = this.#answered;
    const queued = this.#queuedBefore + this.#queuedSince;
    const isStale = this.#callsSinceAnswer >= CALLS_PER_ANSWER_MAX;
    if (answered === undefined || isStale || queued > answered * WRITTEN_SHARE_MAX) void this.refresh();
    return answered === undefined ? undefined : Math.max(0, answered - queued);
  }

  /** Asks the file system now. Unknown space counts as enough. */
  measure(): Promise<number> {
    return this.ask(this.dataDir).catch(() => Number.POSITIVE_INFINITY);
  }

  onQueued(bytes: number): void {
    this.#queuedSince += bytes;
  }

  /** Measures now, unless a measurement is running. */
  async refresh(): Promise<void> {
    if (this.#asking) return;
    this.#asking = true;
    const queued = this.#queuedSince;
    try {
      this.#answered = await this.ask(this.dataDir);
      this.#callsSinceAnswer = 0;
      this.#queuedBefore = queued;
      this.#queuedSince -= queued;
      this.#hasWarned = false;
    } catch (thrown) {
      if (!this.#hasWarned) this.logger.warn('the free space of the disk is not known', { reason: String(thrown) });
      this.#hasWarned = true;
    } finally {
      this.#asking = false;
    }
  }
}
