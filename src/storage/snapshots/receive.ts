import { RaftctlError } from '../../base/errors.js';
import type { SnapshotFileHeader } from '../../gen/raftctl/v1/storage.js';
import type { SnapshotSink } from '../../node/ports.js';
import type { KeyspaceLoader } from './loader.js';
import { SnapshotDecoder } from './snapshot-file.js';

/** The steps of receiving a snapshot that depend on the store. */
interface Staging {
  /** @throws RaftctlError if the snapshot is not the announced one, or not for this node */
  check(header: SnapshotFileHeader): void;
  /** Empties the idle keyspace. */
  clear(): Promise<KeyspaceLoader>;
  /** The records since `clear` will never be complete. */
  discard(): void;
  /** All records are verified and flushed. The snapshot may now be installed. */
  complete(header: SnapshotFileHeader): void;
}

/**
 * Loads a snapshot into the idle keyspace while it arrives. The records count only after the trailer is verified. The
 * file itself is not kept: a node that needs one writes its own.
 */
export class IncomingSnapshot implements SnapshotSink {
  readonly #decoder = new SnapshotDecoder((header) => this.staging.check(header));
  #isOpen = true;
  /** Calls run one after the other. After a failure, all later calls fail with the same error. */
  #lastStep = Promise.resolve();
  #loader: KeyspaceLoader | undefined;
  /** The idle keyspace may have a part of this snapshot, and nothing else. */
  #isPartial = false;

  constructor(
    private readonly index: number,
    private readonly staging: Staging,
  ) {}

  async write(bytes: Uint8Array): Promise<void> {
    await this.#step(async () => {
      for (const records of this.#decoder.push(bytes)) {
        const loader = this.#loader ?? (await this.#begin());
        this.#requireOpen();
        this.#loader = loader;
        await loader.add(records);
      }
    });
  }

  finish(): Promise<void> {
    return this.#step(async () => {
      const { header } = this.#decoder.end();
      await (this.#loader ?? (await this.#begin())).finish();
      this.#requireOpen();
      this.#close();
      this.#isPartial = false;
      this.staging.complete(header);
    });
  }

  async abort(): Promise<void> {
    this.#close();
    await this.#lastStep.catch(() => undefined);
    // Otherwise the part could fill the disk, and the node would refuse every later snapshot.
    if (this.#isPartial) this.staging.discard();
    this.#isPartial = false;
  }

  #begin(): Promise<KeyspaceLoader> {
    this.#isPartial = true;
    return this.staging.clear();
  }

  #step(work: () => Promise<void>): Promise<void> {
    this.#requireOpen();
    this.#lastStep = this.#lastStep.then(() => {
      this.#requireOpen();
      return work();
    });
    return this.#lastStep;
  }

  #close(): void {
    this.#isOpen = false;
    this.#loader = undefined;
  }

  #requireOpen(): void {
    if (this.#isOpen) return;
    throw new RaftctlError('E_CONFLICT', `the snapshot of index ${this.index} was abandoned: another took its place`);
  }
}
