import { RaftctlError } from '../../base/errors.js';
import type { StateTxn, StateView } from '../ports.js';
import { KeyspacePrefix, readU64, ScopedTxn, u64Bytes } from './keyspace.js';

/** The only record under its prefix: the revision of the store, as 8 bytes. */
const KEY = Uint8Array.of(KeyspacePrefix.revision);

/** The store's revision, initially 0. Each command that writes raises it by 1, however many keys it writes. */
export function readRevision(view: StateView): number {
  const bytes = view.get(KEY);
  return bytes === undefined ? 0 : readU64(bytes, 0);
}

/** Skips revisions, so that a restored store reuses none. @throws RaftctlError E_REFUSED if too few would remain */
export function skipRevisions(txn: StateTxn, count: number): void {
  const revision = readRevision(txn);
  if (revision + count > Number.MAX_SAFE_INTEGER / 2) {
    throw new RaftctlError('E_REFUSED', `the store is at revision ${revision}: ${count} more would exceed the limit`);
  }
  txn.put(KEY, u64Bytes(revision + count));
}

/** The state machine's keyspace while one entry is applied. Counts the commands that write. */
export class MachineTxn extends ScopedTxn {
  readonly #before: number;
  #revision: number;
  #commandRevision = 0;

  constructor(txn: StateTxn) {
    super(txn, KeyspacePrefix.machine);
    this.#before = readRevision(txn);
    this.#revision = this.#before;
  }

  override put(key: Uint8Array, value: Uint8Array): void {
    this.#revision = this.#commandRevision;
    super.put(key, value);
  }

  override delete(key: Uint8Array): void {
    this.#revision = this.#commandRevision;
    super.delete(key);
  }

  /** Starts the next command, and returns the revision that it gets if it writes. */
  beginCommand(): number {
    this.#commandRevision = this.#revision + 1;
    return this.#commandRevision;
  }

  /** Stores the revision, after the last command of the entry. */
  finish(): void {
    if (this.#revision !== this.#before) this.txn.put(KEY, u64Bytes(this.#revision));
  }
}
