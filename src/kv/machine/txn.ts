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
import type { Slice, StateCount, StateView } from '../../node/ports.js';
import { checkRevision, countLive, type KeyRange, liveKeys } from './history.js';
import { NO_BYTES, NO_LEASE, readChange, readLease, readVersion } from './records.js';
import { KvError } from './refusals.js';
import { COUNTED_PER_READ, type Paused, visitKeys, Work } from './slices.js';
import type { Writer } from './writer.js';

/** A stored value that a command reads counts as one more key for each of these. */
const BYTES_PER_KEY = 4096;
/** The work of one step of a count, even if the slice is endless. */
const COUNT_WORK_MAX = 1024;
const missing = KvVersion.create();

/** A put with the key's current version, or a deletion. */
type Write = { readonly put: PutRequest; readonly prev: KvVersion | undefined } | { readonly range: KeyRange };

/**
 * Decides a transaction before its first write, so that a refusal changes nothing. The state before it is enough:
 * comparisons see that state, and `checkTxn` lets no other operation touch a key that is put. Ranges are not read here.
 * The request must have passed `checkTxn`.
 */
export class TxnPlan {
  /** `write` keeps `changes` up to date, so this also says how far it has come. */
  readonly outcome: KvTxnOutcome = { succeeded: [], changes: [] };
  /** The most that `write` charges its slices. */
  work = 0;
  readonly #writes: Write[] = [];
  /** The number of keys of each lease, with those that this transaction adds. */
  #leaseKeys: Map<string, number> | undefined;
  #keys = 0;

  constructor(
    private readonly writer: Writer,
    private readonly slice: Slice,
    private readonly keysMax: number,
  ) {}

  /** Chooses the branches, and checks their operations. It writes nothing. @throws KvError */
  *decide({ compare, success, failure }: TxnRequest): Paused {
    let succeeded = true;
    for (const comparison of compare) succeeded &&= yield* this.#holds(comparison);
    this.outcome.succeeded.push(succeeded);
    for (const { request } of succeeded ? success : failure) {
      if (request?.$case === 'requestTxn') yield* this.decide(request.value);
      else if (request?.$case === 'requestRange') checkTxnRevision(this.writer.before, request.value);
      else if (request?.$case === 'requestPut') this.#put(request.value);
      else if (request?.$case === 'requestDeleteRange') yield* this.#delete(request.value);
    }
  }

  /** Replaces `decide` if an earlier process has begun to write, and has left this outcome. */
  resume(request: TxnRequest, begun: KvTxnOutcome): void {
    const path = begun.succeeded.values();
    const follow = ({ success, failure }: TxnRequest) => {
      for (const { request } of path.next().value ? success : failure) {
        if (request?.$case === 'requestTxn') follow(request.value);
        else if (request?.$case === 'requestDeleteRange') this.#writes.push({ range: request.value });
        else if (request?.$case === 'requestPut') {
          this.#writes.push({ put: request.value, prev: readVersion(this.writer.txn, request.value.key) });
        }
      }
    };
    follow(request);
    Object.assign(this.outcome, begun);
  }

  /** Continues with the last write that has begun. A deletion takes the keys that are left, so ranges may overlap. */
  *write(): Paused {
    const { writer, slice } = this;
    const { changes } = this.outcome;
    const first = Math.max(0, changes.length - 1);
    for (const [at, write] of this.#writes.entries()) {
      if (at < first) continue;
      changes[at] ??= 0;
      if ('range' in write) {
        yield* writer.deleteAll(this.#keysOf(write.range), write.range.key, slice, changes);
        continue;
      }
      const { put, prev } = write;
      const work = copiedKeys(put, prev);
      if (work > 0 && slice.workLeft <= 0) yield;
      slice.workLeft -= work;
      const value = prev && put.ignoreValue ? readChange(writer.txn, prev).value : put.value;
      writer.put(put.key, value, prev && put.ignoreLease ? prev.lease : put.lease, prev);
      changes[at] = 1;
    }
  }

  #put(put: PutRequest): void {
    const { key, lease, ignoreValue, ignoreLease } = put;
    const prev = readVersion(this.writer.txn, key);
    if (lease !== NO_LEASE && lease !== prev?.lease) {
      this.#leaseKeys ??= new Map();
      const keys = this.#leaseKeys.get(lease) ?? readLease(this.writer.txn, lease)?.keys;
      if (keys === undefined) throw new KvError(KvRefusal.LEASE_NOT_FOUND);
      // One command deletes all keys of a lease, and that command cannot be refused.
      if (keys >= this.keysMax) throw new KvError(KvRefusal.TOO_MANY_KEYS);
      this.#leaseKeys.set(lease, keys + 1);
    }
    if (prev === undefined && (ignoreValue || ignoreLease)) throw new KvError(KvRefusal.KEY_NOT_FOUND);
    this.#count(copiedKeys(put, prev));
    this.work += copiedKeys(put, prev);
    this.#writes.push({ put, prev });
  }

  /** Only counts the keys. `write` reads and verifies them. */
  *#delete(range: KeyRange): Paused {
    const { slice, writer } = this;
    for (let key: Uint8Array | undefined = range.key; key !== undefined;) {
      if (slice.workLeft <= 0) yield;
      const effort = Math.min(slice.workLeft, COUNT_WORK_MAX) * COUNTED_PER_READ;
      const { count, next }: StateCount =
        range.rangeEnd.length === 0
          ? { count: Number(readVersion(writer.txn, key) !== undefined) }
          : countLive(writer.txn, { key, rangeEnd: range.rangeEnd }, effort);
      this.#count(count);
      this.work += count * Work.write;
      slice.workLeft -= Math.ceil((next === undefined ? count : effort) / COUNTED_PER_READ);
      key = next;
    }
    this.#writes.push({ range });
  }

  /** A comparison must hold for every key of its range. */
  *#holds(compare: Compare): Paused<boolean> {
    let holds: boolean | undefined;
    yield* visitKeys(this.#keysOf(compare), compare.key, this.slice, ({ at }) => {
      this.#read(1);
      holds = holdsFor(compare, at, () => {
        this.#read(keysOfValue(at));
        return readChange(this.writer.txn, at).value;
      });
      return holds;
    });
    return holds ?? holdsForNoKey(compare);
  }

  #keysOf({ rangeEnd }: KeyRange) {
    return (key: Uint8Array) => liveKeys(this.writer.txn, { key, rangeEnd });
  }

  #read(keys: number): void {
    this.#count(keys);
    this.slice.workLeft -= keys * Work.read;
  }

  #count(keys: number): void {
    this.#keys += keys;
    if (this.#keys > this.keysMax) throw new KvError(KvRefusal.TOO_MANY_KEYS);
  }
}

/** The further keys that a stored value counts as, if a command reads it. */
export function keysOfValue({ valueBytes }: KvVersion): number {
  return Math.floor(valueBytes / BYTES_PER_KEY);
}

/** The keys that the stored value of a put with `ignoreValue` counts as. */
function copiedKeys({ ignoreValue }: PutRequest, prev: KvVersion | undefined): number {
  return prev && ignoreValue ? keysOfValue(prev) : 0;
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
