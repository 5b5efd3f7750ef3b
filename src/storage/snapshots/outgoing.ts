import { randomUUID } from 'node:crypto';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { RaftctlError } from '../../base/errors.js';
import type { SnapshotInfo } from '../../gen/raftctl/v1/cluster.js';
import type { RecordRun, SnapshotStream } from '../../node/ports.js';
import { diskError } from '../damage.js';
import type { HeldTransaction } from '../database/table.js';
import type { DiskFailure } from '../directory/disk-failure.js';
import { PARTIAL } from '../directory/small-files.js';
import { SNAPSHOT_CHUNK_BYTES } from '../limits.js';
import { type NewSnapshotHeader, SnapshotEncoder } from './snapshot-file.js';

/** A held state on its way into a snapshot. */
export interface HeldSnapshot {
  readonly header: NewSnapshotHeader;
  readonly held: HeldTransaction;
  /** Their end releases the hold. */
  readonly runs: AsyncIterable<RecordRun>;
}

/** A snapshot that is sent while it is read. `SnapshotStream` documents its members. */
export class OutgoingSnapshot implements SnapshotStream {
  readonly #encoder: SnapshotEncoder;
  readonly #held: HeldTransaction;
  #source: AsyncIterableIterator<Uint8Array>;
  #file: FileHandle | undefined;
  /** One step at a time uses the source. After a failure, all later steps fail with the same error. */
  #lastStep: Promise<unknown> = Promise.resolve();

  constructor(
    { header, held, runs }: HeldSnapshot,
    readonly estimatedBytes: number,
    private readonly folder: string,
    private readonly failure: DiskFailure,
  ) {
    this.#encoder = new SnapshotEncoder(header);
    this.#held = held;
    this.#source = this.#encoder.frames(runs);
  }

  get info(): SnapshotInfo {
    return this.#encoder.info;
  }

  get isHolding(): boolean {
    return !this.#held.isReleased;
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    const own = Buffer.allocUnsafeSlow(SNAPSHOT_CHUNK_BYTES);
    const next = async () => {
      const { done, value } = await this.#source.next();
      if (done) return undefined;
      // The source reuses its buffers, and `detach` may read on while the caller has this one.
      if (value.length > own.length) return Buffer.from(value);
      own.set(value);
      return own.subarray(0, value.length);
    };
    for (let bytes = await this.#step(next); bytes !== undefined; bytes = await this.#step(next)) {
      for (let at = 0; at < bytes.length; at += SNAPSHOT_CHUNK_BYTES)
        yield bytes.subarray(at, at + SNAPSHOT_CHUNK_BYTES);
    }
  }

  detach(requireSpace: (bytes: number) => void): void {
    const spill = async () => {
      // The next start removes a file that a crash has left.
      const path = join(this.folder, `${randomUUID()}${PARTIAL}`);
      const file = await open(path, 'wx+', 0o600);
      this.#file = file;
      await rm(path);
      for await (const bytes of this.#source) {
        requireSpace(bytes.length);
        await file.appendFile(bytes);
      }
      const rest = file.createReadStream({ start: 0, highWaterMark: SNAPSHOT_CHUNK_BYTES, autoClose: false });
      this.#source = rest[Symbol.asyncIterator]();
    };
    const failed = (cause: unknown) => Promise.reject(diskError('the snapshot cannot be written', cause));
    // The reader gets the error with its next chunk.
    this.#step(() => spill().catch(failed)).catch(() => this.#held.release());
  }

  abort(reason: RaftctlError): void {
    this.#held.release(reason);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#held.release();
    await this.#lastStep.catch(() => undefined);
    await this.#source.return?.();
    await this.#file?.close();
  }

  #step<Result>(work: () => Promise<Result>): Promise<Result> {
    const step = this.#lastStep.then(() => this.failure.watch(work()));
    this.#lastStep = step;
    return step;
  }
}
