import { codeOf, RaftctlError } from '../../base/errors.js';
import { diskError } from '../damage.js';

/** Whether a write failed because the disk or the user's quota is full, and changed nothing. */
export function isDiskFull(thrown: unknown): boolean {
  return isCausedBy(thrown, ['ENOSPC', 'EDQUOT']);
}

/** Whether a call of the system failed with one of these codes, and changed nothing. */
function isCausedBy(thrown: unknown, codes: readonly unknown[]): boolean {
  if (thrown instanceof RaftctlError) return thrown.changed === 'no' && isCausedBy(thrown.cause, codes);
  return codes.includes(codeOf(thrown));
}

/** The error that stops a node after a failed write or flush. */
export function writeFailed(cause: unknown): Error {
  return diskError('a write to the data directory failed', cause, {
    changed: 'unknown',
    facts: ['the content of the disk is unknown until the node starts again'],
  });
}

/** Reports the first failed write, or the first damage, anywhere in a data directory. The node then stops. */
export class DiskFailure {
  #reason: Error | undefined;
  #listener: (reason: Error) => void = () => {};

  /** Calls `listener` once; immediately if the failure has already happened. */
  onFailure(listener: (reason: Error) => void): void {
    this.#listener = listener;
    if (this.#reason !== undefined) listener(this.#reason);
  }

  report(reason: Error): void {
    if (this.#reason !== undefined) return;
    this.#reason = reason;
    this.#listener(reason);
  }

  /** Awaits work on files and reports its failure. A refusal, a full disk or too many open files fail only the caller. */
  async watch<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (thrown) {
      const isRefusal = thrown instanceof RaftctlError && thrown.code !== 'E_DISK' && thrown.code !== 'E_CORRUPT';
      const isShortage = isDiskFull(thrown) || isCausedBy(thrown, ['EMFILE', 'ENFILE']);
      if (!isRefusal && !isShortage) this.report(writeFailed(thrown));
      throw thrown;
    }
  }
}
