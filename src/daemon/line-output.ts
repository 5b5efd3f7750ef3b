import { constants, fstatSync, openSync, write, writeSync } from 'node:fs';
import { messageOf } from '../base/errors.js';

/** Writes up to this size are atomic on a pipe, so lines of several processes do not mix: PIPE_BUF in pipe(7). */
const chunkBytesMax = 4096;
const retryMs = 100;
/** A write that takes longer is considered stuck. */
const stuckMs = 1000;

/**
 * Writes lines to a file descriptor without blocking the event loop. If writes fail (full disk, unread pipe, lost
 * terminal), lines are buffered and retried. Lines that do not fit in the buffer are dropped.
 */
export class LineOutput {
  /** The last write error. */
  problem: string | undefined;
  /** Lines that wait, joined to chunks. */
  #waiting: string[] = [];
  #lastChunkBytes = 0;
  /** The chunk that is being written or retried. */
  #chunk: Buffer = Buffer.alloc(0);
  /** Size of `#waiting` and `#chunk`. */
  #bytes = 0;
  #writingSinceMs: number | undefined;
  #retry: NodeJS.Timeout | undefined;
  #onSettled = () => {};

  /**
   * @param fd non-blocking: see `unblocked`
   * @param onWritten called whenever the buffer becomes empty
   */
  constructor(
    private readonly fd: number,
    private readonly waitingBytesMax: number,
    private readonly onWritten: () => void = () => {},
  ) {}

  /** @returns false if the line was dropped */
  write(line: string): boolean {
    const lineBytes = Buffer.byteLength(line);
    if (this.#bytes + lineBytes > this.waitingBytesMax) return false;
    this.#bytes += lineBytes;
    const last = this.#waiting.length - 1;
    if (last >= 0 && this.#lastChunkBytes + lineBytes <= chunkBytesMax) {
      this.#waiting[last] += line;
      this.#lastChunkBytes += lineBytes;
    } else {
      this.#waiting.push(line);
      this.#lastChunkBytes = lineBytes;
    }
    if (this.#writingSinceMs === undefined && this.#retry === undefined) this.#writeNext();
    return true;
  }

  /** Resolves when all lines are written or a write fails. There are no retries after that. */
  async close(): Promise<void> {
    if (this.#writingSinceMs !== undefined) {
      await new Promise<void>((resolve) => {
        this.#onSettled = resolve;
      });
    }
    clearTimeout(this.#retry);
  }

  /** Writes as much as possible without waiting. For process exit. */
  flushSync(): void {
    const isWriting = this.#writingSinceMs !== undefined;
    // Node would wait for that write, and never end.
    if (isWriting && performance.now() - (this.#writingSinceMs ?? 0) > stuckMs) process.kill(process.pid, 'SIGKILL');
    try {
      if (!isWriting) writeSync(this.fd, this.#chunk);
      for (const text of this.#waiting) writeSync(this.fd, text);
    } catch {
      // There is no other place for these lines.
    }
  }

  #writeNext(): void {
    if (this.#chunk.length === 0) this.#chunk = Buffer.from(this.#waiting.shift() ?? '');
    this.#writingSinceMs = performance.now();
    write(this.fd, this.#chunk, (error, written) => {
      this.#writingSinceMs = undefined;
      if (error === null) this.#onWrite(written);
      else this.#onError(error);
    });
  }

  #onWrite(written: number): void {
    this.#chunk = this.#chunk.subarray(written);
    this.#bytes -= written;
    if (this.#bytes > 0) {
      this.#writeNext();
      return;
    }
    this.#onSettled();
    this.onWritten();
  }

  #onError(error: Error): void {
    this.problem = messageOf(error);
    this.#retry = setTimeout(() => {
      this.#retry = undefined;
      this.#writeNext();
    }, retryMs).unref();
    this.#onSettled();
  }
}

/** Returns a non-blocking descriptor for stdout or stderr. */
export function unblocked({ fd }: { readonly fd: number }): number {
  if (fstatSync(fd).isFile()) return fd;
  try {
    // Reopen it, because other processes that share the descriptor may need it to block.
    return openSync(`/proc/self/fd/${fd}`, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
  } catch {
    // A socket, or a pipe of another user. Node has already made it non-blocking.
    return fd;
  }
}
