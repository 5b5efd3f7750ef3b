import { crc32 } from 'node:zlib';
import { KV_ANSWER_BYTES_MAX } from '../../base/kv-limits.js';
import {
  type Compare,
  KeyValue,
  RangeRequest_SortOrder as Order,
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseHeader,
  type ResponseOp,
  RangeRequest_SortTarget as Target,
  type TxnRequest,
  type TxnResponse,
} from '../../gen/etcdserverpb/etcd.js';
import { KvRefusal, type KvTxnOutcome } from '../../gen/raftctl/v1/kv.js';
import type { KvPosition, KvRevisions } from '../../gen/raftctl/v1/store.js';
import type { StateView } from '../../node/ports.js';
import { encode } from '../../wire/index.js';
import {
  changesBetween,
  checkRevision,
  countLive,
  endOf,
  type Found,
  inRange,
  type KeyRange,
  keysBefore,
  keyValueOf,
} from './history.js';
import type { PageCounts } from './page-counts.js';
import { type Change, leaseKeys, NO_BYTES, readChange, readLeases, readRevisions } from './records.js';
import { KvError } from './refusals.js';
import { isOrphaned } from './ttl-leases.js';
import { checkTxnRevision, holdsFor, holdsForNoKey } from './txn.js';

/**
 * Work that pauses after each slice, and yields the bytes that it holds. No cursor is open during a pause, and the store
 * may change meanwhile.
 */
export type Sliced<Result> = Generator<number, Result>;

/** The work of one slice. Each record counts as `RECORD_WORK`, plus the bytes of its value. */
const SLICE_WORK = 2 * 1024 * 1024;
const RECORD_WORK = 2048;
/** The work of counting one key, and the keys in the first step of a count. Each step is four times the last. */
const COUNT_WORK = 64;
const COUNT_STEP_MIN = 128;
/** A count of the past reads at least this much of the later changes, before it tries the past of each key. */
const UNDO_WORK_MIN = 256 * RECORD_WORK;
/** Approximate memory of a pair in addition to its key and value. */
const PAIR_BYTES = 256;
const ZERO = Uint8Array.of(0);

/**
 * Reads a range that has passed `checkRange`.
 * @param bytesMax a range in key order ends with the pair that reaches this size, as if that were its limit
 * @throws KvError
 */
export function* answerRange(
  view: StateView,
  request: RangeRequest,
  pages?: PageCounts,
  bytesMax?: number,
): Sliced<RangeResponse> {
  const revisions = readRevisions(view);
  checkRevision(revisions, Number(request.revision));
  return yield* new Answer(view, revisions.revision, pages, revisions).range(request, bytesMax);
}

/** Runs a transaction without writes that has passed `checkTxn`. @throws KvError */
export function* answerReadOnlyTxn(view: StateView, request: TxnRequest): Sliced<TxnResponse> {
  const revisions = readRevisions(view);
  const succeeded = yield* new Answer(view, revisions.revision).decide(request, revisions);
  return yield* answerTxn(view, request, revisions.revision, { succeeded, changes: [] });
}

/**
 * Builds the response to an applied transaction from the history. So a retry gets the same response although its session
 * stores only the outcome, and only the node that responds reads the ranges.
 * @param revision of the store after the transaction
 * @throws KvError if the history is swept already, or the response is too large
 */
export function* answerTxn(
  view: StateView,
  request: TxnRequest,
  revision: number,
  outcome: KvTxnOutcome,
): Sliced<TxnResponse> {
  const before = outcome.changes.some((count) => count > 0) ? revision - 1 : revision;
  const path = { succeeded: outcome.succeeded.values(), changes: outcome.changes.values() };
  return yield* new Answer(view, before).txn(request, path, revision);
}

/** A CRC-32 of all pairs at a revision, 0 for the current one. It does not depend on compactions. @throws KvError */
export function* hashPairs(view: StateView, wanted: number): Sliced<Record<'hash' | 'revision' | 'compacted', number>> {
  const revisions = readRevisions(view);
  checkRevision(revisions, wanted);
  const revision = wanted > 0 ? wanted : revisions.revision;
  return { hash: yield* new Answer(view, revision).hash(), revision, compacted: revisions.compacted };
}

/** The keys of a lease, in order. Leases have no history, so changes between two slices may be included. */
export function* answerLeaseKeys(view: StateView, id: string): Sliced<{ keys: Uint8Array[] }> {
  const keys: Uint8Array[] = [];
  let bytes = 0;
  let next: Uint8Array | undefined = NO_BYTES;
  while (next !== undefined) {
    const from: Uint8Array = next;
    const goal = keys.length + SLICE_WORK / RECORD_WORK;
    next = undefined;
    for (const key of leaseKeys(view, id, from)) {
      if (keys.length === goal) {
        next = key;
        break;
      }
      keys.push(key);
      bytes += key.length + PAIR_BYTES;
    }
    if (next !== undefined) yield bytes;
  }
  return { keys };
}

/** The ids of the leases, oldest first. Leases that are granted after the first slice are left out. */
export function* answerLeases(view: StateView): Sliced<{ leases: { ID: string }[] }> {
  const { leaseChanges } = readRevisions(view);
  const leases: { ID: string }[] = [];
  for (let after = 0; ;) {
    let left = SLICE_WORK / RECORD_WORK;
    for (const lease of readLeases(view, after)) {
      after = lease.serial;
      if (after > leaseChanges) break;
      if (!isOrphaned(view, lease)) leases.push({ ID: lease.id });
      if (--left === 0) break;
    }
    if (left > 0) return { leases };
    yield leases.length * PAIR_BYTES;
  }
}

/** The rest of a `KvTxnOutcome`. */
interface Path {
  readonly succeeded: Iterator<boolean, undefined>;
  readonly changes: Iterator<number, undefined>;
}

type Pair = Found & { value: Uint8Array };
type Selected = { pairs: Pair[]; count: number; limit: number };

/** The reads for one response. They see the revision `before`, and the changes of the operations answered so far. */
class Answer {
  #changes = 0;
  #work = 0;
  #bytes = 0;

  /** @param revisions the store's counters in this slice, if they were read already */
  constructor(
    private readonly view: StateView,
    private readonly before: number,
    private readonly pages?: PageCounts,
    private revisions?: KvRevisions,
  ) {}

  /** Chooses the branches as `TxnPlan` does, but in slices: a reader's comparisons must not block the node. */
  *decide({ compare, success, failure }: TxnRequest, revisions: KvRevisions): Sliced<boolean[]> {
    let holds = true;
    for (const comparison of compare) holds &&= yield* this.#holds(comparison);
    const succeeded = [holds];
    for (const { request } of holds ? success : failure) {
      if (request?.$case === 'requestTxn') succeeded.push(...(yield* this.decide(request.value, revisions)));
      else if (request?.$case === 'requestRange') checkTxnRevision(revisions, request.value);
    }
    return succeeded;
  }

  *txn({ success, failure }: TxnRequest, path: Path, revision: number): Sliced<TxnResponse> {
    const succeeded = path.succeeded.next().value ?? false;
    const responses: ResponseOp[] = [];
    for (const operation of succeeded ? success : failure) {
      responses.push({ response: yield* this.#operation(operation, path) });
    }
    return { header: headerOf(revision), succeeded, responses };
  }

  *range(request: RangeRequest, bytesMax = Infinity): Sliced<RangeResponse> {
    const position = Number(request.revision) > 0 ? endOf(Number(request.revision)) : this.#position;
    if (request.countOnly)
      return { header: this.#header, kvs: [], more: false, count: yield* this.#count(request, position) };
    const { pairs, count, limit } = yield* this.#select(request, position, bytesMax);
    const kvs: KeyValue[] = [];
    for (const { key, at } of pairs.slice(0, limit)) {
      if (this.#work >= SLICE_WORK) yield* this.#pause(position);
      const pair = { key, at, value: request.keysOnly ? NO_BYTES : this.#read(at).value };
      kvs.push(keyValueOf(this.#hold(pair)));
    }
    return { header: this.#header, kvs, more: pairs.length > limit, count };
  }

  *hash(): Sliced<number> {
    let hash = 0;
    yield* this.#scan({ key: ZERO, rangeEnd: ZERO }, this.#position, ({ at }) => {
      hash = crc32(encode(KeyValue, keyValueOf(this.#read(at))), hash);
    });
    return hash;
  }

  get #present(): KvRevisions {
    this.revisions ??= readRevisions(this.view);
    return this.revisions;
  }

  get #position(): KvPosition {
    return { revision: this.before + 1, sub: this.#changes };
  }

  get #header(): ResponseHeader {
    return headerOf(this.before + Math.sign(this.#changes));
  }

  *#holds(compare: Compare): Sliced<boolean> {
    let holds: boolean | undefined;
    yield* this.#scan(compare, this.#position, ({ at }) => {
      if (holds !== false) holds = holdsFor(compare, at, () => this.#read(at).value);
    });
    return holds ?? holdsForNoKey(compare);
  }

  *#operation({ request }: RequestOp, path: Path): Sliced<ResponseOp['response']> {
    if (request === undefined) return undefined;
    // etcd leaves the header of a nested transaction empty.
    if (request.$case === 'requestTxn') return { $case: 'responseTxn', value: yield* this.txn(request.value, path, 0) };
    if (request.$case === 'requestRange') return { $case: 'responseRange', value: yield* this.range(request.value) };
    const count = path.changes.next().value ?? 0;
    const prevKvs = request.value.prevKv ? yield* this.#replaced(count) : [];
    this.#changes += count;
    return request.$case === 'requestPut'
      ? { $case: 'responsePut', value: { header: this.#header, prevKv: prevKvs[0] } }
      : { $case: 'responseDeleteRange', value: { header: this.#header, deleted: count, prevKvs } };
  }

  /** The pairs that the next `count` changes replaced. */
  *#replaced(count: number): Sliced<KeyValue[]> {
    const first = this.#position;
    this.#requireHistory(first);
    const kvs: KeyValue[] = [];
    for (let sub = first.sub; sub < first.sub + count; sub++) {
      if (this.#work >= SLICE_WORK) yield* this.#pause(first);
      const { prev } = this.#read({ ...first, sub });
      if (prev !== undefined) kvs.push(keyValueOf(this.#hold(this.#read(prev))));
    }
    return kvs;
  }

  /** Counts a range, and finds its first `limit + 1` pairs. It reads values only to sort by them. */
  *#select(request: RangeRequest, position: KvPosition, bytesMax: number): Sliced<Selected> {
    let limit = Number(request.limit) > 0 ? Number(request.limit) : Infinity;
    let bytesLeft = bytesMax;
    const order = orderOf(request);
    // Without an explicit order or a bound, etcd sorts only the first keys of the range.
    const takesFirst = order === undefined || (request.sortOrder === Order.NONE && !hasBounds(request));
    const isSelective = order !== undefined || hasBounds(request);
    const heldBefore = this.#bytes;
    const pairs: Pair[] = [];
    let count = 0;
    let first: Uint8Array | undefined;
    const isFull = () => takesFirst && pairs.length > limit;
    const visit = ({ key, at }: Found) => {
      count++;
      first ??= key;
      if (!passes(request, at)) return;
      const value = request.sortTarget === Target.VALUE ? unpooled(this.#read(at).value) : NO_BYTES;
      const isSparse = isSelective || position.revision <= this.#present.revision;
      pairs.push(this.#hold({ key: isSparse ? unpooled(key) : key, at, value }));
      bytesLeft -= PAIR_BYTES + key.length + (request.keysOnly ? 0 : at.valueBytes);
      if (bytesLeft <= 0) limit = Math.min(limit, pairs.length);
      if (pairs.length <= 2 * (limit + 1)) return;
      for (const dropped of pairs.sort(order).splice(limit + 1)) this.#bytes -= bytesOf(dropped);
    };
    yield* this.#scan(request, position, visit, isFull);
    const extra = isFull() ? pairs.at(-1) : undefined;
    if (first !== undefined && extra !== undefined) {
      const { rangeEnd } = request;
      const rest = { key: extra.key, rangeEnd };
      const onPage = count - 1;
      count = this.pages?.get({ key: first, rangeEnd }, position) ?? onPage + (yield* this.#count(rest, position));
      this.pages?.set(rest, position, count - onPage);
    }
    this.#bytes = heldBefore;
    return { pairs: order === undefined ? pairs : pairs.sort(order), count, limit };
  }

  /** The number of keys of a range just before a position. */
  *#count(range: KeyRange, position: KvPosition): Sliced<number> {
    const quick = range.rangeEnd.length === 0 ? undefined : yield* this.#countFromPresent(range, position);
    if (quick !== undefined) return quick;
    let count = 0;
    yield* this.#scan(range, position, () => count++);
    return count;
  }

  /**
   * Counts the keys that exist now, and undoes the creations and deletions since the position. Each part of the range
   * is counted at the revision of its slice, so a change is undone only in the parts that were counted after it.
   * @returns undefined if reading those changes takes longer than visiting each key
   */
  *#countFromPresent({ key: first, rangeEnd }: KeyRange, position: KvPosition): Sliced<number | undefined> {
    this.#requireHistory(position);
    const parts: { key: Uint8Array; counted: KvPosition }[] = [];
    let count = 0;
    let step = COUNT_STEP_MIN;
    for (let key: Uint8Array | undefined = first; key !== undefined;) {
      if (this.#work >= SLICE_WORK) yield* this.#pause(position);
      const counted = endOf(this.#present.revision);
      if (parts.at(-1)?.counted.revision !== counted.revision) parts.push({ key, counted });
      const part = countLive(this.view, { key, rangeEnd }, step);
      count += part.count;
      key = part.next;
      this.#work += step * COUNT_WORK;
      step = Math.min(4 * step, SLICE_WORK / COUNT_WORK);
    }
    let workLeft = UNDO_WORK_MIN + count * RECORD_WORK;
    let from = position;
    for (const { key: start, counted } of parts) {
      for (let isDone = false; !isDone;) {
        if (this.#work >= SLICE_WORK) yield* this.#pause(position);
        isDone = true;
        for (const { key, value, at, prev } of changesBetween(this.view, from, counted)) {
          if (inRange({ key: start, rangeEnd }, key)) count += Number(prev !== undefined) - Number(at.version > 0);
          from = { revision: at.revision, sub: at.sub + 1 };
          this.#work += RECORD_WORK + value.length;
          workLeft -= RECORD_WORK + value.length;
          if (workLeft < 0) return undefined;
          isDone = this.#work < SLICE_WORK;
          if (!isDone) break;
        }
      }
    }
    return count;
  }

  /** Visits the keys of a range in order, until `isDone`. */
  *#scan(
    { key: first, rangeEnd }: KeyRange,
    position: KvPosition,
    visit: (found: Found) => void,
    isDone = () => false,
  ): Sliced<void> {
    this.#requireHistory(position);
    for (let from: Uint8Array | undefined = first; from !== undefined;) {
      if (this.#work >= SLICE_WORK) yield* this.#pause(position);
      const keys = keysBefore(this.view, { key: from, rangeEnd }, position, (at) => this.#read(at), this.#present);
      from = undefined;
      // Finding the past of one key may take a whole slice. So each slice visits at least one.
      let isSliceOver = false;
      for (const { key, at } of keys) {
        if (isSliceOver) {
          from = key;
          break;
        }
        this.#work += RECORD_WORK;
        if (at !== undefined) visit({ key, at });
        if (isDone()) return;
        isSliceOver = this.#work >= SLICE_WORK;
      }
    }
  }

  *#pause(position: KvPosition): Sliced<void> {
    yield this.#bytes;
    this.#work = 0;
    this.revisions = undefined;
    this.#requireHistory(position);
  }

  /** A compaction alone does not end a read that has begun, because the records stay until they are swept. */
  #requireHistory({ revision }: KvPosition): void {
    if (revision <= this.#present.swept) throw new KvError(KvRefusal.COMPACTED);
  }

  #read(at: KvPosition): Change {
    const change = readChange(this.view, at);
    this.#work += RECORD_WORK + change.value.length;
    return change;
  }

  #hold(pair: Pair): Pair {
    this.#bytes += bytesOf(pair);
    if (this.#bytes > KV_ANSWER_BYTES_MAX) throw new KvError(KvRefusal.ANSWER_TOO_LARGE);
    return pair;
  }
}

/** A copy. Among records that are passed over, the few bytes that stay would keep a whole buffer of the pool alive. */
function unpooled(bytes: Uint8Array): Buffer {
  const copy = Buffer.alloc(bytes.length);
  copy.set(bytes);
  return copy;
}

function bytesOf({ key, value }: Pair): number {
  return PAIR_BYTES + key.length + value.length;
}

/** A header with only the revision. */
export function headerOf(revision: number): ResponseHeader {
  return { clusterId: '0', memberId: '0', revision, raftTerm: 0 };
}

/** Whether a range filters by revisions. */
export function hasBounds({
  minModRevision,
  maxModRevision,
  minCreateRevision,
  maxCreateRevision,
}: RangeRequest): boolean {
  return [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision].some((bound) => bound !== '0');
}

function passes(request: RangeRequest, { revision, createRevision }: Found['at']): boolean {
  const within = (value: number, min: string, max: string) =>
    value >= Number(min) && (max === '0' || value <= Number(max));
  return (
    within(revision, request.minModRevision, request.maxModRevision) &&
    within(createRevision, request.minCreateRevision, request.maxCreateRevision)
  );
}

type PairOrder = (a: Pair, b: Pair) => number;

const ascending: Record<Target, PairOrder> = {
  [Target.KEY]: (a, b) => Buffer.compare(a.key, b.key),
  [Target.VERSION]: (a, b) => a.at.version - b.at.version,
  [Target.CREATE]: (a, b) => a.at.createRevision - b.at.createRevision,
  [Target.MOD]: (a, b) => a.at.revision - b.at.revision,
  [Target.VALUE]: (a, b) => Buffer.compare(a.value, b.value),
};

/** Undefined for the order in which keys are stored. */
function orderOf({ sortOrder, sortTarget }: RangeRequest): PairOrder | undefined {
  if (sortOrder === Order.DESCEND) return (a, b) => ascending[sortTarget](b, a);
  return sortTarget === Target.KEY ? undefined : ascending[sortTarget];
}
