import { KV_COMMAND_KEYS_MAX } from '../../base/kv-limits.js';
import {
  type Compare,
  Compare_CompareResult,
  Compare_CompareTarget,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from '../../gen/etcdserverpb/etcd.js';
import { KvRefusal, type KvTxnOutcome } from '../../gen/raftctl/v1/kv.js';
import { type KvRevisions, KvVersion } from '../../gen/raftctl/v1/store.js';
import type { StateView } from '../../node/ports.js';
import { checkRevision, type KeyRange, liveKeys } from './history.js';
import { NO_BYTES, NO_LEASE, readChange, readLease, readVersion } from './records.js';
import { KvError } from './refusals.js';
import type { Writer } from './writer.js';

/** A stored value that a command reads counts as one more key for each of these. */
const BYTES_PER_KEY = 4096;
const missing = KvVersion.create();

/**
 * Decides a transaction before its first write, so that a refusal changes nothing. The state before it is enough:
 * comparisons see that state, and `checkTxn` lets no other operation touch a key that is put. Ranges are not read here.
 */
export class TxnPlan {
  readonly outcome: KvTxnOutcome = { succeeded: [], changes: [] };
  readonly #writes: ((writer: Writer) => void)[] = [];
  #deleted: Set<string> | undefined;
  /** The number of keys of each lease, with those that this transaction adds. */
  #leaseKeys: Map<string, number> | undefined;
  #keys = 0;

  /** The request must have passed `checkTxn`. @throws KvError */
  constructor(
    private readonly view: StateView,
    private readonly revisions: KvRevisions,
    request: TxnRequest,
  ) {
    this.#txn(request);
  }

  run(writer: Writer): void {
    for (const write of this.#writes) write(writer);
  }

  #txn({ compare, success, failure }: TxnRequest): void {
    const succeeded = compare.every((comparison) => this.#holds(comparison));
    this.outcome.succeeded.push(succeeded);
    for (const { request } of succeeded ? success : failure) {
      if (request?.$case === 'requestTxn') this.#txn(request.value);
      else if (request?.$case === 'requestRange') checkTxnRevision(this.revisions, request.value);
      else if (request?.$case === 'requestPut') this.#put(request.value);
      else if (request?.$case === 'requestDeleteRange') this.#delete(request.value);
    }
  }

  #put({ key, value, lease, ignoreValue, ignoreLease }: PutRequest): void {
    const prev = readVersion(this.view, key);
    if (lease !== NO_LEASE && lease !== prev?.lease) {
      this.#leaseKeys ??= new Map();
      const keys = this.#leaseKeys.get(lease) ?? readLease(this.view, lease)?.keys;
      if (keys === undefined) throw new KvError(KvRefusal.LEASE_NOT_FOUND);
      // One command deletes all keys of a lease, and that command cannot be refused.
      if (keys >= KV_COMMAND_KEYS_MAX) throw new KvError(KvRefusal.TOO_MANY_KEYS);
      this.#leaseKeys.set(lease, keys + 1);
    }
    if (prev === undefined && (ignoreValue || ignoreLease)) throw new KvError(KvRefusal.KEY_NOT_FOUND);
    const stored = prev && ignoreValue ? this.#valueOf(prev) : value;
    this.#writes.push((writer) => writer.put(key, stored, prev && ignoreLease ? prev.lease : lease, prev));
    this.outcome.changes.push(1);
  }

  #delete(range: KeyRange): void {
    const before = this.#writes.length;
    this.#deleted ??= new Set();
    for (const { key, at } of liveKeys(this.view, range)) {
      this.#count(1);
      // The ranges of two deletions may overlap.
      const position = `${at.revision}.${at.sub}`;
      if (!this.#deleted.has(position)) this.#writes.push((writer) => writer.delete(key, at));
      this.#deleted.add(position);
    }
    this.outcome.changes.push(this.#writes.length - before);
  }

  /** A comparison must hold for every key of its range. */
  #holds(compare: Compare): boolean {
    let isEmpty = true;
    for (const { at } of liveKeys(this.view, compare)) {
      this.#count(1);
      if (!holdsFor(compare, at, () => this.#valueOf(at))) return false;
      isEmpty = false;
    }
    return !isEmpty || holdsForNoKey(compare);
  }

  #valueOf(at: KvVersion): Uint8Array {
    this.#count(Math.floor(at.valueBytes / BYTES_PER_KEY));
    return readChange(this.view, at).value;
  }

  #count(keys: number): void {
    this.#keys += keys;
    if (this.#keys > KV_COMMAND_KEYS_MAX) throw new KvError(KvRefusal.TOO_MANY_KEYS);
  }
}

/** The most bytes of stored values that the puts with `ignoreValue` would write again, in the present state. */
export function copiedBytes({ success, failure }: TxnRequest, viewOf: () => StateView): number {
  const add = (sum: number, { request }: RequestOp): number => {
    if (request?.$case === 'requestTxn') return sum + copiedBytes(request.value, viewOf);
    if (request?.$case !== 'requestPut' || !request.value.ignoreValue) return sum;
    return sum + (readVersion(viewOf(), request.value.key)?.valueBytes ?? 0);
  };
  return Math.max(success.reduce(add, 0), failure.reduce(add, 0));
}

/** Only in a transaction does etcd compare a negative revision with the compacted one, which starts at -1. */
export function checkTxnRevision(revisions: KvRevisions, range: RangeRequest): void {
  const revision = Number(range.revision);
  if (revision < 0 && revision < (revisions.compacted || -1)) throw new KvError(KvRefusal.COMPACTED);
  checkRevision(revisions, revision);
}

/** Whether a comparison holds for one key. */
export function holdsFor(compare: Compare, at: KvVersion, readValue: () => Uint8Array): boolean {
  return accepts(compare, orderOf(compare, at, readValue));
}

/** Whether a comparison holds if its range is empty. */
export function holdsForNoKey(compare: Compare): boolean {
  return compare.target !== Compare_CompareTarget.VALUE && holdsFor(compare, missing, () => NO_BYTES);
}

/** Below 0 if the key's side is less. As in etcd, an operand that does not fit the target counts as empty. */
function orderOf({ target, targetUnion: given }: Compare, at: KvVersion, readValue: () => Uint8Array): number {
  switch (target) {
    case Compare_CompareTarget.VERSION:
      return at.version - (given?.$case === 'version' ? Number(given.value) : 0);
    case Compare_CompareTarget.CREATE:
      return at.createRevision - (given?.$case === 'createRevision' ? Number(given.value) : 0);
    case Compare_CompareTarget.MOD:
      return at.revision - (given?.$case === 'modRevision' ? Number(given.value) : 0);
    case Compare_CompareTarget.VALUE:
      return Buffer.compare(readValue(), given?.$case === 'value' ? given.value : NO_BYTES);
    case Compare_CompareTarget.LEASE:
      return Number(BigInt(at.lease) - BigInt(given?.$case === 'lease' ? given.value : 0));
    default:
      return 0;
  }
}

function accepts({ result }: Compare, order: number): boolean {
  switch (result) {
    case Compare_CompareResult.EQUAL:
      return order === 0;
    case Compare_CompareResult.NOT_EQUAL:
      return order !== 0;
    case Compare_CompareResult.GREATER:
      return order > 0;
    case Compare_CompareResult.LESS:
      return order < 0;
    default:
      return true;
  }
}
