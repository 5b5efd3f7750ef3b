import type { FreePages } from '../../node/ports.js';

/** The size of a database file, and the part of it that holds no free pages. */
export interface FileUse {
  readonly fileBytes: number;
  readonly usedBytes: number;
}

/** LMDB reuses the pages that a transaction has freed only after this many later ones. */
const REUSE_DELAY_COMMITS = 3;

/** If the file grows by this much although it has free pages, all of them count as too scattered. */
const GROWTH_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Estimates the free pages that LMDB can fill without growing its file.
 *
 * A large value needs consecutive pages, and LMDB does not say whether it has any. So growth of the file is the evidence
 * that the free pages are too scattered. They count again as the records between them are deleted.
 */
export class FreePageWatch {
  /** The free bytes after each of the last commits, the newest first. */
  #freeBytes: number[];
  #scatteredBytes = 0;
  /** Freed during the current hold. */
  #pinnedBytes = 0;

  constructor(private last: FileUse) {
    this.#freeBytes = [freeOf(last)];
  }

  /** @param isHeld a read transaction holds a past state */
  estimate(isHeld: boolean): FreePages {
    if (!isHeld) this.#pinnedBytes = 0;
    const unscattered = Math.floor(Math.max(0, freeOf(this.last) - this.#scatteredBytes));
    const pinnedBytes = Math.ceil(Math.min(unscattered, this.#pinnedBytes));
    return { reusableBytes: unscattered - pinnedBytes, pinnedBytes };
  }

  /** @param writtenBytes the size of the transaction's values */
  onCommit(now: FileUse, writtenBytes: number, isHeld: boolean): void {
    const { last } = this;
    const grownShare = (now.fileBytes - last.fileBytes) / GROWTH_BYTES_MAX;
    if (isHeld) {
      // Only the pages that were free before the hold can be filled, and each of them once.
      const leftBytes = freeOf(last) * (1 - grownShare) - this.#pinnedBytes - writtenBytes;
      this.#pinnedBytes = Math.max(0, freeOf(now) - Math.max(0, leftBytes));
    } else {
      this.#pinnedBytes = 0;
      const passedOverBytes = Math.min(...this.#freeBytes);
      this.#scatteredBytes = Math.min(passedOverBytes, this.#scatteredBytes + passedOverBytes * grownShare);
    }
    if (now.usedBytes < last.usedBytes) this.#scatteredBytes *= now.usedBytes / last.usedBytes;
    this.#freeBytes = [freeOf(now), ...this.#freeBytes.slice(0, REUSE_DELAY_COMMITS)];
    this.last = now;
  }
}

function freeOf({ fileBytes, usedBytes }: FileUse): number {
  return Math.max(0, fileBytes - usedBytes);
}
