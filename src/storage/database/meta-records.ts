import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import { RaftctlError } from '../../base/errors.js';
import { encode, type MessageCodec } from '../../wire/index.js';
import { REBUILD_HINT } from '../damage.js';
import type { WriteBatch } from '../write-batch.js';
import type { Environment } from './environment.js';
import { sealRecord, unsealRecord } from './sealed-record.js';
import type { ReadTransaction } from './table.js';

/** How a message of the meta table becomes bytes and back. */
export interface MetaCodec<T> extends MessageCodec<T> {
  decode(bytes: Uint8Array): T;
}

/** One record of the meta table: a name and a codec. */
export class MetaRecord<T> {
  readonly #key: Uint8Array;

  constructor(
    private readonly name: string,
    private readonly codec: MetaCodec<T>,
  ) {
    this.#key = Buffer.from(name);
  }

  /**
   * @returns undefined where it was never written
   * @throws RaftctlError E_CORRUPT
   */
  read(environment: Environment, transaction?: ReadTransaction): T | undefined {
    const sealed = environment.meta.get(this.#key, transaction);
    if (sealed === undefined) return undefined;
    const value = unsealRecord(this.#key, sealed);
    if (value === undefined) throw this.#damaged();
    try {
      return this.codec.decode(value);
    } catch {
      throw this.#damaged();
    }
  }

  write(batch: WriteBatch, environment: Environment, value: T): void {
    batch.put(environment.meta, this.#key, sealRecord(this.#key, encode(this.codec, value)));
  }

  #damaged(): RaftctlError {
    return new RaftctlError(
      'E_CORRUPT',
      `the record ${this.name} of the database is damaged: its checksum does not match`,
      { hint: REBUILD_HINT },
    );
  }
}

/** What the database says of its journal, in the same transaction as what it speaks of. */
export interface JournalMark {
  readonly id: number;
  /** Records that the database has: those before this place. */
  readonly settled: number;
}

/** Bytes of a mark. */
export const journalMarkCodec = {
  encode: ({ id, settled }: JournalMark, writer = new BinaryWriter()) => writer.fixed64(id).fixed64(settled),
  decode: (bytes: Uint8Array): JournalMark => {
    const reader = new BinaryReader(bytes);
    return { id: Number(reader.fixed64()), settled: Number(reader.fixed64()) };
  },
};
