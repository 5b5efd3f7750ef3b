/** Private files for data that does not fit into memory. Their functions throw RaftctlError E_DISK. */
import { randomUUID } from 'node:crypto';
import { readSync } from 'node:fs';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert } from '../base/assert.js';
import { RaftctlError, reasonOf } from '../base/errors.js';

/** Without a name, the data is gone when the process ends, also after a kill. */
export async function namelessFile(): Promise<FileHandle> {
  const path = join(tmpdir(), `raftctl-${randomUUID()}`);
  const file = await open(path, 'wx+', 0o600);
  await rm(path);
  return file;
}

const BUFFER_BYTES = 4 * 1024 * 1024;

/** Bytes that are appended, and then read by position. The file is made only when they outgrow a buffer. */
export class Spill implements AsyncDisposable {
  readonly #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  #buffered = 0;
  #file: FileHandle | undefined;
  #written = 0;

  /** Returns the position of the bytes. */
  async append(bytes: Uint8Array): Promise<number> {
    const position = this.#written + this.#buffered;
    if (this.#buffered + bytes.length <= BUFFER_BYTES) {
      this.#buffer.set(bytes, this.#buffered);
      this.#buffered += bytes.length;
      return position;
    }
    try {
      this.#file ??= await namelessFile();
      await this.#file.appendFile(this.#buffer.subarray(0, this.#buffered));
      await this.#file.appendFile(bytes);
    } catch (cause) {
      cannotSpill(cause);
    }
    [this.#written, this.#buffered] = [position + bytes.length, 0];
    return position;
  }

  /** Returns a copy of the bytes of one `append`. */
  read(position: number, length: number): Buffer {
    const start = position - this.#written;
    if (start >= 0) return Buffer.from(this.#buffer.subarray(start, start + length));
    const bytes = Buffer.allocUnsafe(length);
    let bytesRead = 0;
    try {
      bytesRead = readSync(this.#file!.fd, bytes, 0, length, position);
    } catch (cause) {
      cannotSpill(cause);
    }
    assert(bytesRead === length, 'a temporary file has all that was written');
    return bytes;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#file?.close();
  }
}

function cannotSpill(cause: unknown): never {
  const message = `the keys cannot be sorted in ${tmpdir()}: ${reasonOf(cause)}`;
  throw new RaftctlError('E_DISK', message, { cause, hint: 'set TMPDIR to a folder with enough space' });
}
