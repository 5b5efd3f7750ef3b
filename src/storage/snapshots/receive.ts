import { assert } from '../../base/assert.js';
import { type Deferred, deferred } from '../../base/deferred.js';
import { RaftctlError } from '../../base/errors.js';
import type { SnapshotMetadata } from '../../gen/raft/v1/raft.js';
import type { SnapshotFileHeader, SnapshotRecord } from '../../gen/raftctl/v1/storage.js';
import type { SnapshotSink } from '../../node/ports.js';
import type { SnapshotBytes } from './frames.js';
import { visitSnapshot } from './snapshot-file.js';

/** What happens to what a received file holds. */
export interface SnapshotStaging {
  /** @throws RaftctlError where the snapshot is not the one that was announced, or not for this node */
  check(header: SnapshotFileHeader): void;
  /** Empties the keyspace that is not live. */
  clear(): Promise<void>;
  /** Loads records into it, which are overwritten once this resolves: it may take more then. */
  load(records: readonly SnapshotRecord[]): Promise<void>;
  /** All of it is given, and verified: has it flushed, and makes the snapshot one that a turn may install. */
  complete(header: SnapshotFileHeader): Promise<void>;
}

/**
 * A snapshot being received, and loaded while it comes. What is loaded is worth nothing until the trailer has been verified. The file itself is not
 * kept: a node that is asked for a snapshot writes one of its own.
 */
export class IncomingSnapshot implements SnapshotSink {
  #state: 'open' | 'finishing' | 'done' | 'failed' | 'aborted' = 'open';
  /** Rejects with what is wrong with the snapshot. */
  #staged: Promise<void> | undefined;
  readonly #bytes = new ArrivingBytes();

  constructor(
    readonly metadata: SnapshotMetadata,
    private readonly staging: SnapshotStaging,
  ) {}

  async write(chunk: Uint8Array): Promise<void> {
    if (this.#state === 'failed') return this.#staged;
    if (this.#state !== 'open') throw this.#replaced();
    void this.#begin();
    await this.#bytes.append(chunk);
  }

  finish(): Promise<void> {
    if (this.#state === 'open') this.#state = 'finishing';
    else if (this.#state !== 'failed') throw this.#replaced();
    this.#bytes.end();
    return this.#begin();
  }

  async abort(): Promise<void> {
    if (this.#state === 'open' || this.#state === 'finishing') {
      this.#state = 'aborted';
      this.#bytes.fail(this.#replaced());
    }
    await this.#staged?.catch(() => undefined);
  }

  #begin(): Promise<void> {
    if (this.#staged === undefined) {
      this.#staged = this.#stage();
      // Whoever writes or finishes hears of it.
      this.#staged.catch(() => undefined);
    }
    return this.#staged;
  }

  async #stage(): Promise<void> {
    const { staging } = this;
    try {
      let prepared = false;
      const { header } = await visitSnapshot(this.#bytes, {
        onHeader: (read) => staging.check(read),
        onChunk: async (records) => {
          this.#expectLive();
          if (!prepared) await staging.clear();
          prepared = true;
          await staging.load(records);
        },
      });
      this.#expectLive();
      if (!prepared) await staging.clear();
      await staging.complete(header);
      this.#state = 'done';
    } catch (thrown) {
      if (this.#state !== 'aborted') this.#state = 'failed';
      this.#bytes.fail(thrown);
      throw thrown;
    }
  }

  #expectLive(): void {
    if (this.#state !== 'open' && this.#state !== 'finishing') throw this.#replaced();
  }

  #replaced(): RaftctlError {
    return new RaftctlError(
      'E_CONFLICT',
      `the snapshot of index ${this.metadata.index} is no longer received: another took its place`,
    );
  }
}

/** A file that is read from its beginning while it comes, and kept nowhere. */
export class ArrivingBytes implements SnapshotBytes {
  readonly isPassing = true;
  /** What came and is not read yet. */
  #pieces: Uint8Array[] = [];
  /** Where in the file the first of them begins. */
  #start = 0;
  /** Of all that came. */
  #size = 0;
  #isWhole = false;
  #failure: unknown;
  #more: Deferred<void> | undefined;
  #wanted: Deferred<void> | undefined;

  /** Takes bytes over. Resolves when whoever reads them wants more, and is called again then. @throws what `fail` was told */
  append(bytes: Uint8Array): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (bytes.length === 0) return Promise.resolve();
    this.#pieces.push(bytes);
    this.#size += bytes.length;
    this.#wanted = deferred();
    this.#wake();
    return this.#wanted.promise;
  }

  /** No more comes. */
  end(): void {
    this.#isWhole = true;
    this.#wake();
  }

  /** Whoever waits, or will, gets this instead. */
  fail(failure: unknown): void {
    this.#failure ??= failure;
    this.#wanted?.reject(this.#failure);
    this.#wake();
  }

  async sizeBeyond(bytes: number): Promise<number> {
    while (this.#size <= bytes && !this.#isWhole && this.#failure === undefined) {
      this.#wanted?.resolve();
      this.#more ??= deferred();
      await this.#more.promise;
    }
    if (this.#failure !== undefined) throw this.#failure;
    return this.#size;
  }

  read(into: Uint8Array, at: number): void {
    assert(
      at === this.#start && at + into.length <= this.#size,
      `${into.length} bytes at ${at} are not what comes next`,
    );
    for (let filled = 0; filled < into.length; ) {
      const [piece] = this.#pieces;
      assert(piece !== undefined, 'the pieces are as long as the size says');
      const part = piece.subarray(0, into.length - filled);
      into.set(part, filled);
      filled += part.length;
      if (part.length === piece.length) this.#pieces.shift();
      else this.#pieces[0] = piece.subarray(part.length);
    }
    this.#start += into.length;
  }

  #wake(): void {
    this.#more?.resolve();
    this.#more = undefined;
  }
}
