import { setImmediate as nextTurn } from 'node:timers/promises';
import { assert } from '../base/assert.js';
import { type Deferred, deferred } from '../base/deferred.js';
import { keyBytes, keyText } from './byte-order.js';
import { type CarriedRecord, checksumOf } from './database/sealed-record.js';
import type { Table } from './database/table.js';
import { EARLIER_BYTES_MAX, EARLIER_RECORDS_PER_TURN, OBJECTS_BYTES } from './limits.js';
import { SortedKeys } from './sorted-keys.js';
import { KeyspaceReader, unseal } from './state/keyspace-reader.js';

/**
 * A keyspace as it was when this was made, to be read once from its first key to its last while the database goes on: what is changed ahead of the reader is
 * kept as it was. A read transaction would do the same, but as long as one lasts LMDB can neither reuse a page nor let go of one.
 */
export class EarlierState {
  /** Records that were changed and are yet to be read, as they were, sealed; undefined: there was none. */
  readonly #kept = new Map<string, Uint8Array | undefined>();
  readonly #keys = new SortedKeys([]);
  #bytes = 0;
  #records = 0;
  /** Resolves when there is room for more. */
  #room: Deferred<void> | undefined;
  /** Key of the record that was read last. */
  #last: Uint8Array | undefined;
  readonly #reader: KeyspaceReader;
  readonly #beforeChange = (key: Uint8Array) => this.#keep(key);

  /**
   * Made between two transactions.
   * @param table what is changed
   * @param passing the same one, to be read without keeping anything
   * @param bytesMax what is kept at the most; a transaction that needs more waits until enough was read
   */
  constructor(
    private readonly table: Table,
    passing: Table,
    private readonly bytesMax = EARLIER_BYTES_MAX,
  ) {
    this.#reader = new KeyspaceReader(() => passing);
    assert(table.beforeChange === undefined, 'a state is kept for one reader at a time');
    table.beforeChange = this.#beforeChange;
  }

  /**
   * The records behind those that were read, each of which counts until the one behind it is asked for: then it is read. They are gone through at once, as far as
   * one likes.
   * @throws RaftctlError E_CORRUPT
   */
  *rest(): Generator<CarriedRecord> {
    for (const record of this.#reader.following(this.#last)) {
      if (this.#keys.first !== undefined) {
        const text = keyText(record.key);
        while (this.#keys.first !== undefined && this.#keys.first < text) yield* this.#take(this.#keys.first);
        if (this.#keys.first === text) {
          yield* this.#take(text);
          continue;
        }
      }
      yield record;
      this.#last = record.key;
    }
    while (this.#keys.first !== undefined) yield* this.#take(this.#keys.first);
  }

  /** Keeps nothing from now on. */
  close(): void {
    if (this.table.beforeChange === this.#beforeChange) this.table.beforeChange = undefined;
    this.#room?.resolve();
  }

  /** @returns what the change has to wait for */
  #keep(key: Uint8Array): Promise<void> | undefined {
    if (this.#last !== undefined && Buffer.compare(key, this.#last) <= 0) return undefined;
    const text = keyText(key);
    if (this.#kept.has(text)) return undefined;
    const record = this.table.get(key);
    this.#kept.set(text, record);
    this.#keys.add(text);
    this.#bytes += bytesOf(text, record);
    if (this.#bytes > this.bytesMax) {
      this.#room ??= deferred();
      return this.#room.promise;
    }
    return ++this.#records % EARLIER_RECORDS_PER_TURN === 0 ? nextTurn() : undefined;
  }

  /** The first that is kept. */
  *#take(text: string): Generator<CarriedRecord> {
    const key = keyBytes(text);
    const record = this.#kept.get(text);
    if (record !== undefined) yield { key, value: unseal(key, record), checksum: checksumOf(record) };
    this.#last = key;
    this.#kept.delete(text);
    this.#keys.removeFirst();
    this.#bytes -= bytesOf(text, record);
    if (this.#room === undefined || this.#bytes > this.bytesMax) return;
    this.#room.resolve();
    this.#room = undefined;
  }
}

/** Also of what was not there a key is kept. */
function bytesOf(text: string, record: Uint8Array | undefined): number {
  return text.length + (record?.length ?? 0) + OBJECTS_BYTES;
}
