import { RaftctlError } from '../../base/errors.js';
import type { StateRecord, StateTxn, StateView } from '../ports.js';
import { KeyspacePrefix, readU64, ScopedTxn, u64Bytes } from './keyspace.js';

/** The only record under its prefix: the revision of the store, as 8 bytes. */
const KEY = Uint8Array.of(KeyspacePrefix.revision);

/**
 * The store's revision: the number of its newest write, 0 before the first one. A command that writes raises it by 1, however many keys it writes.
 * @param view the node's whole keyspace
 */
export function readRevision(view: StateView): number {
  const bytes = view.get(KEY);
  return bytes === undefined ? 0 : readU64(bytes, 0);
}

/**
 * Skips numbers, so that a restored store gives none that clients know from the time after its snapshot.
 * @param txn the node's whole keyspace
 * @throws RaftctlError E_REFUSED if the store could not count on from there
 */
export function skipRevisions(txn: StateTxn, count: number): void {
  const revision = readRevision(txn);
  if (revision + count > Number.MAX_SAFE_INTEGER / 2) {
    throw new RaftctlError('E_REFUSED', `the store is at revision ${revision}: ${count} more would leave it no room`);
  }
  txn.put(KEY, u64Bytes(revision + count));
}

/** The state machine's keyspace while one entry is applied. Counts the commands that write. */
export class MachineTxn extends ScopedTxn {
  readonly #before: number;
  #revision: number;
  #hasWritten = false;

  /** @param txn the node's whole keyspace */
  constructor(txn: StateTxn) {
    super(txn, KeyspacePrefix.machine);
    this.#before = readRevision(txn);
    this.#revision = this.#before;
  }

  override put(key: Uint8Array, value: Uint8Array): void {
    this.#hasWritten = true;
    super.put(key, value);
  }

  override delete(key: Uint8Array): void {
    this.#hasWritten = true;
    super.delete(key);
  }

  /** Runs a command. @param command is given the revision that its writes will have */
  run(command: (revision: number) => Uint8Array): Uint8Array {
    this.#hasWritten = false;
    const result = command(this.#revision + 1);
    if (this.#hasWritten) this.#revision++;
    return result;
  }

  /** Writes the revision down, once all commands of the entry have run. */
  finish(): void {
    if (this.#revision !== this.#before) this.txn.put(KEY, u64Bytes(this.#revision));
  }
}

/** The record, for people to read. */
export interface StoredRevision {
  readonly type: 'revision';
  readonly revision: number;
}

/** Takes the record apart. @throws RangeError if it is cut short */
export function decodeRevision({ value }: StateRecord): StoredRevision {
  return { type: 'revision', revision: readU64(value, 0) };
}
