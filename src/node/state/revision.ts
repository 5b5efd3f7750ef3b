import { RaftctlError } from '../../base/errors.js';
import type { Bytes } from '../../wire/index.js';
import type { StateTxn, StateView } from '../ports.js';
import { KeyspacePrefix, readU64, ScopedTxn, u64Bytes } from './keyspace.js';

/** The only record under its prefix: the revision, then the latest time of a command and the old format, if any. */
const KEY = Uint8Array.of(KeyspacePrefix.revision);

/** The store's revision, initially 0. Each command that writes or is stamped with a time raises it by 1. */
export function readRevision(view: StateView): number {
  return readRecord(view).revision;
}

function readRecord(view: StateView): { revision: number; timeMs: number; oldFormat: number | undefined } {
  const bytes = view.get(KEY);
  if (bytes === undefined) return { revision: 0, timeMs: 0, oldFormat: undefined };
  const oldFormat = bytes.length > 16 ? readU64(bytes, 16) : undefined;
  return { revision: readU64(bytes, 0), timeMs: bytes.length > 8 ? readU64(bytes, 8) : 0, oldFormat };
}

function writeRecord(txn: StateTxn, revision: number, timeMs: number): void {
  txn.put(KEY, timeMs === 0 ? u64Bytes(revision) : u64Bytes(revision, timeMs));
}

/** The format whose rules apply, from an upgrade until the first command of this format (src/offline/upgrade). */
export function readOldFormat(view: StateView): number | undefined {
  return readRecord(view).oldFormat;
}

export function markOldFormat(txn: StateTxn, revision: number, oldFormat: number): void {
  txn.put(KEY, u64Bytes(revision, 0, oldFormat));
}

/** Skips revisions, so that a restored store reuses none. @throws RaftctlError E_REFUSED if too few would remain */
export function skipRevisions(txn: StateTxn, count: number): void {
  const { revision, timeMs } = readRecord(txn);
  if (revision + count > Number.MAX_SAFE_INTEGER / 2) {
    throw new RaftctlError('E_REFUSED', `the store is at revision ${revision}: ${count} more would exceed the limit`);
  }
  writeRecord(txn, revision + count, timeMs);
}

/** The state machine's keyspace while one entry is applied. Numbers the commands. */
export class MachineTxn extends ScopedTxn {
  /** The time of the entry's commands. It stands still while the cluster's time is behind an earlier stamp. */
  readonly timeMs: number;
  /** Set if the entry has the rules of an older format. */
  readonly oldFormat: number | undefined;
  readonly #before: number;
  #revision: number;
  #commandRevision = 0;

  /** @param format of the entry. The first entry that has one ends the old rules. */
  constructor(
    txn: StateTxn,
    private readonly stampMs?: number,
    format?: number,
  ) {
    super(txn, KeyspacePrefix.machine);
    const { revision, timeMs, oldFormat } = readRecord(txn);
    if (format === undefined) this.oldFormat = oldFormat;
    else if (oldFormat !== undefined) writeRecord(txn, revision, timeMs);
    this.#before = revision;
    this.#revision = revision;
    this.timeMs = Math.max(timeMs, stampMs ?? 0);
  }

  override put(key: Uint8Array, value: Bytes): void {
    this.#revision = this.#commandRevision;
    super.put(key, value);
  }

  override delete(key: Uint8Array): void {
    this.#revision = this.#commandRevision;
    super.delete(key);
  }

  /** The revision after the commands before the current one. */
  get revisionBefore(): number {
    return this.#commandRevision - 1;
  }

  /** Continues after the commands that an earlier process has applied. */
  resumeAt(revision: number): void {
    this.#revision = revision;
  }

  /** Starts the next command, and returns its revision. A command without a stamp keeps it only if it writes. */
  beginCommand(): number {
    this.#commandRevision = this.#revision + 1;
    if (this.stampMs !== undefined) this.#revision = this.#commandRevision;
    return this.#commandRevision;
  }

  /** Stores the revision, after the last command of the entry. */
  finish(): void {
    if (this.#revision === this.#before) return;
    if (this.oldFormat === undefined) writeRecord(this.txn, this.#revision, this.timeMs);
    // Format 1 did not count revisions.
    else if (this.oldFormat > 1) markOldFormat(this.txn, this.#revision, this.oldFormat);
  }
}
