import { type Random, randomInt, seededRandom } from '../../../../src/base/random.js';
import {
  Compare,
  type DeleteRangeRequest,
  type PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
  type WatchCreateRequest,
} from '../../../../src/gen/etcdserverpb/etcd.js';

const bytes = (text: string) => Buffer.from(text, 'latin1');
const none = bytes('');
const [int64Min, int64Max] = [String(-(2n ** 63n)), String(2n ** 63n - 1n)];

/** Go's sort is stable only up to 12 items. With more keys, etcd's order of equal items would be arbitrary. */
const keys = [
  '\0',
  'a',
  'a\0',
  'a\0\0',
  'a\0\xff',
  'a/1',
  'a/2',
  'a\xff',
  'b',
  'b'.repeat(1000),
  '\xff',
  '\xff\xff',
].map(bytes);
/** Bounds that are never written. */
const gaps = ['\0\0', 'a\x01', 'a/', 'a0', 'b'.repeat(3000), 'c', '\xff\xff\xff'].map(bytes);
const values = ['', '\0', '1', '1.0', 'green', '{ "a": 1 }', '\xc3\x28', 'v'.repeat(5000)].map(bytes);
const leases = ['1', '2', '-7', '9007199254740993', int64Max, int64Min];

/** Seeded requests on a few keys, so that they often meet. A few are invalid or extreme. */
export class Requests {
  /** The revisions of the store. The caller keeps them current. */
  revision = 1;
  compacted = 0;
  readonly #random: Random;

  /** Before 3.6, etcd got some requests wrong. They are left out. */
  readonly isOld: boolean;

  /** @param minor the 6 of etcd 3.6 */
  constructor(
    seed: number,
    readonly minor: number,
  ) {
    this.isOld = minor < 6;
    this.#random = seededRandom(seed);
  }

  chance(probability: number): boolean {
    return this.#random() < probability;
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.#upTo(items.length - 1)] as Item;
  }

  lease(): string {
    return this.pick(leases);
  }

  /** No lease expires during a run. */
  ttl(): string {
    return this.chance(0.1) ? this.pick(['9000000001', int64Max]) : this.pick(['86400', '100000', '9000000000']);
  }

  /** Mostly a revision of the history, or one at its edges. */
  someRevision(): string {
    if (this.chance(0.05)) return this.pick(['0', '-1', '-2', int64Min, int64Max]);
    if (this.chance(0.3)) return String(this.pick([this.compacted, this.revision]) + this.pick([-1, 0, 0, 1]));
    return String(this.compacted + this.#upTo(this.revision - this.compacted));
  }

  range(): RangeRequest {
    const bound = () => (this.chance(0.08) ? this.someRevision() : '0');
    // An unknown sort target crashes the old etcd.
    const sort = (max: number) => (this.chance(0.01) && !this.isOld ? 9 : this.chance(0.5) ? this.#upTo(max) : 0);
    const sortTarget = sort(4);
    return {
      ...this.#span(0.8),
      limit: this.chance(0.4) ? this.pick(['1', '1', '2', '3', '5', '-1', int64Max]) : '0',
      revision: this.chance(0.3) ? this.someRevision() : '0',
      sortOrder: sort(2),
      sortTarget,
      serializable: this.chance(0.3),
      // etcd 3.7 leaves out the lease too, unless it sorts by value. raftctl answers as 3.6.
      keysOnly: this.chance(0.15) && (this.minor < 7 || sortTarget === 4),
      countOnly: this.chance(0.1),
      minModRevision: bound(),
      maxModRevision: bound(),
      minCreateRevision: bound(),
      maxCreateRevision: bound(),
    };
  }

  put(): PutRequest {
    const [ignoreValue, ignoreLease] = [this.chance(0.08), this.chance(0.08)];
    return {
      key: this.#key(),
      value: ignoreValue && this.chance(0.8) ? none : this.pick(values),
      lease: this.chance(0.25) ? this.lease() : '0',
      prevKv: this.chance(0.5),
      ignoreValue,
      ignoreLease,
    };
  }

  deleteRange(): DeleteRangeRequest {
    return { ...this.#span(0.3), prevKv: this.chance(0.5) };
  }

  txn(depth = 0): TxnRequest {
    if (this.chance(0.03)) return this.#longTxn();
    const some = <Item>(max: number, make: () => Item) => Array.from({ length: this.#upTo(max) }, make);
    const operations = () => some(4 - depth, () => this.#operation(depth));
    const txn = { compare: some(2, () => this.#compare()), success: operations(), failure: operations() };
    return misleadsEtcd(txn.success) || misleadsEtcd(txn.failure) ? this.txn(depth) : txn;
  }

  /** Its key is one that may be written. */
  watch(): WatchCreateRequest {
    const { revision, compacted } = this;
    const past = compacted + this.#upTo(revision - compacted);
    const start = this.pick([0, 0, past, past, compacted - 1, compacted, revision, revision + 1, revision + 5]);
    return {
      key: this.pick(keys),
      rangeEnd: this.#span(0.7).rangeEnd,
      // The old etcd loses a deletion at the compacted revision (etcd#18089), and accepts a negative start.
      startRevision: String((this.isOld && start === compacted) || (this.minor < 7 && start < 0) ? 0 : start),
      filters: this.pick([[], [], [0], [1]]),
      prevKv: this.chance(0.5),
      watchId: this.chance(0.2) ? this.pick(['3', '40', int64Max]) : '0',
      progressNotify: false,
      fragment: false,
    };
  }

  #operation(depth: number): RequestOp {
    if (this.chance(0.003)) return { request: undefined };
    if (depth < 3 && this.chance(0.15)) return { request: { $case: 'requestTxn', value: this.txn(depth + 1) } };
    if (this.chance(0.4)) return { request: { $case: 'requestRange', value: this.range() } };
    if (this.chance(0.7)) return { request: { $case: 'requestPut', value: this.put() } };
    return { request: { $case: 'requestDeleteRange', value: this.deleteRange() } };
  }

  /** Close to the limit of 128 operations, which nested transactions share. */
  #longTxn(): TxnRequest {
    const [length, key] = [124 + this.#upTo(5), this.pick(keys)];
    if (this.chance(0.3)) return TxnRequest.create({ compare: Array(length).fill(Compare.create({ key })) });
    const request = { $case: 'requestRange', value: RangeRequest.create({ key, countOnly: true }) };
    return TxnRequest.create({ [this.pick(['success', 'failure'])]: Array(length).fill({ request }) });
  }

  #compare(): Compare {
    const revision = this.chance(0.5) ? String(this.revision - this.#upTo(5)) : this.someRevision();
    const operands: Compare['targetUnion'][] = [
      { $case: 'version', value: this.pick(['0', '1', '2', '3', '-1', int64Max]) },
      { $case: 'createRevision', value: this.pick(['0', revision]) },
      { $case: 'modRevision', value: revision },
      { $case: 'value', value: this.pick(values) },
      { $case: 'lease', value: this.pick(['0', '9007199254740992', this.lease()]) },
    ];
    const target = this.chance(0.01) ? 9 : this.#upTo(4);
    const result = this.chance(0.01) ? 9 : this.#upTo(3);
    return { ...this.#span(0.2), result, target, targetUnion: operands[this.chance(0.05) ? this.#upTo(5) : target] };
  }

  #span(chanceOfRange: number) {
    const bound = () => (this.chance(0.2) ? this.pick(gaps) : this.#key());
    if (!this.chance(chanceOfRange)) return { key: bound(), rangeEnd: none };
    if (this.chance(0.3)) return { key: bound(), rangeEnd: bytes('\0') };
    const bounds = [bound(), bound()];
    const [key = none, rangeEnd = none] = this.chance(0.9) ? bounds.sort(Buffer.compare) : bounds;
    return { key, rangeEnd };
  }

  #key(): Buffer {
    return this.chance(0.005) ? none : this.pick(keys);
  }

  #upTo(max: number): number {
    return randomInt(this.#random, 0, max + 1);
  }
}

/**
 * A transaction must not put a key that it also deletes. etcd misjudges this if the range is open or empty, or if both
 * operations are in nested transactions. With `ignore_value` it can then crash. raftctl applies the rule in all cases.
 */
function misleadsEtcd(operations: readonly RequestOp[]): boolean {
  const leaves = ({ request }: RequestOp): RequestOp['request'][] =>
    request?.$case === 'requestTxn' ? [...request.value.success, ...request.value.failure].flatMap(leaves) : [request];
  const all = operations.flatMap((owner) => leaves(owner).map((leaf) => ({ owner, leaf })));
  return all.some(({ leaf: put, owner }) =>
    all.some(({ leaf: deletion, owner: other }) => {
      if (put?.$case !== 'requestPut' || deletion?.$case !== 'requestDeleteRange' || owner === other) return false;
      const { key, rangeEnd } = deletion.value;
      if (Buffer.compare(put.value.key, key) < 0) return false;
      const areNested = [owner, other].every(({ request }) => request?.$case === 'requestTxn');
      return areNested || (rangeEnd.length > 0 && Buffer.compare(rangeEnd, key) <= 0);
    }),
  );
}
