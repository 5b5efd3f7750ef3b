import { KV_COMMAND_KEYS_BASIC_MAX } from '../../base/kv-limits.js';
import { Compare_CompareTarget, type PutRequest, TxnRequest } from '../../gen/etcdserverpb/etcd.js';
import { KvCommand } from '../../gen/raftctl/v1/kv.js';
import type { SizeEstimate, StateView } from '../../node/ports.js';
import { tryDecode } from '../../wire/index.js';
import { countLive, type KeyRange, liveKeys } from './history.js';
import { NO_BYTES, NO_LEASE, readLease } from './records.js';
import { COUNTED_PER_READ } from './slices.js';
import { keysOfValue } from './txn.js';

/** The first byte of a `KvCommand` with a transaction. Other commands have no limit of keys. */
export const TXN_TAG = KvCommand.encode({ op: { $case: 'txn', value: NO_BYTES } }).finish()[0];
/** The work of one turn, in keys to count. */
const EFFORT_MAX = 4 * KV_COMMAND_KEYS_BASIC_MAX;
/** The keys in the first step of a count. Each step is twice the last. */
const COUNT_STEP_MIN = 128;

/**
 * Predicts whether `TxnPlan` would refuse a transaction under the basic limit of keys. It counts both branches, and
 * assumes that each put that is not applied yet adds a key. If counting takes too long, the answer is yes.
 *
 * Only the leader asks. A wrong yes gives a command a limit that it does not need. A wrong no gets it refused.
 */
export class KeyEstimate implements SizeEstimate {
  #effortLeft = EFFORT_MAX;
  readonly #leaseKeys = new Map<string, number>();

  constructor(
    private readonly view: StateView,
    public puts: number,
  ) {}

  mayBeLarge(payload: Uint8Array): boolean {
    const op = payload[0] === TXN_TAG ? tryDecode(KvCommand, payload)?.op : undefined;
    const request = op?.$case === 'txn' ? tryDecode(TxnRequest, op.value) : undefined;
    if (request === undefined) {
      this.puts++;
      return false;
    }
    let keys = 0;
    let hasRange = false;
    let isLeaseFull = false;
    const cover = (range: KeyRange, readsValues: boolean) => {
      hasRange ||= range.rangeEnd.length > 0;
      if (keys <= KV_COMMAND_KEYS_BASIC_MAX) keys += readsValues ? this.#keysWithValues(range) : this.#keys(range);
    };
    const putsBefore = this.puts;
    // The request is not checked yet, and may be too deep for a recursion.
    const levels = [request];
    for (const { compare, success, failure } of levels) {
      for (const comparison of compare) cover(comparison, comparison.target === Compare_CompareTarget.VALUE);
      for (const { request } of success.concat(failure)) {
        if (request?.$case === 'requestTxn') levels.push(request.value);
        else if (request?.$case === 'requestDeleteRange') cover(request.value, false);
        else if (request?.$case === 'requestPut') {
          this.puts++;
          isLeaseFull ||= this.#mayOverfillLease(request.value);
          if (request.value.ignoreValue) cover({ key: request.value.key, rangeEnd: NO_BYTES }, true);
        }
      }
    }
    return isLeaseFull || keys + (hasRange ? putsBefore : 0) > KV_COMMAND_KEYS_BASIC_MAX;
  }

  #keys({ key: first, rangeEnd }: KeyRange): number {
    if (rangeEnd.length === 0) return 1;
    let keys = 0;
    let key: Uint8Array | undefined = first;
    for (let step = COUNT_STEP_MIN; key !== undefined && keys <= KV_COMMAND_KEYS_BASIC_MAX; step *= 2) {
      if (!this.#spend(step)) return Infinity;
      const { count, next } = countLive(this.view, { key, rangeEnd }, step);
      keys += count;
      key = next;
    }
    return keys;
  }

  #keysWithValues(range: KeyRange): number {
    if (!this.#spend(COUNTED_PER_READ)) return Infinity;
    let keys = 0;
    for (const { at } of liveKeys(this.view, range)) {
      if (!this.#spend(COUNTED_PER_READ)) return Infinity;
      keys += 1 + keysOfValue(at);
    }
    return keys;
  }

  #mayOverfillLease({ lease }: PutRequest): boolean {
    if (lease === NO_LEASE) return false;
    const read = () => (this.#spend(COUNTED_PER_READ) ? (readLease(this.view, lease)?.keys ?? 0) : Infinity);
    return this.#leaseKeys.getOrInsertComputed(lease, read) + this.puts > KV_COMMAND_KEYS_BASIC_MAX;
  }

  /** Returns false if the work of this turn is used up. */
  #spend(effort: number): boolean {
    this.#effortLeft -= effort;
    return this.#effortLeft >= 0;
  }
}
