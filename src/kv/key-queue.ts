import { assert } from '../base/assert.js';
import { KV_KEY_BYTES_MAX } from '../base/kv-limits.js';
import {
  Compare,
  type KeyValue,
  RangeRequest_SortOrder as Order,
  PutRequest,
  RangeRequest,
  type RangeResponse,
  type RequestOp,
  Compare_CompareResult as Result,
  RangeRequest_SortTarget as SortTarget,
  Compare_CompareTarget as Target,
  type TxnRequest,
  type TxnResponse,
} from '../gen/etcdserverpb/etcd.js';
import { KvRefusal } from '../gen/raftctl/v1/kv.js';
import { KvError } from './machine/index.js';
import type { ReadCall } from './sliced-reads.js';
import type { KvStore } from './store.js';
import { keyText } from './watches/events.js';
import { nextChange } from './watches/next-change.js';
import type { WatchHub } from './watches/watch-hub.js';
import type { KeySpan } from './watches/watch-index.js';

/** The call that uses a queue. Its watches are charged to `owner`. */
export interface QueueCaller {
  readonly call: ReadCall & { readonly signal: AbortSignal };
  readonly owner: string;
}

/** A key of a queue, as one call has written it. */
export type Place = Pick<KeyValue, 'key' | 'createRevision' | 'modRevision'>;

/** The first key of a queue at a revision; undefined if the queue is empty. */
export interface Head {
  readonly kv: KeyValue | undefined;
  readonly revision: number;
}

/**
 * The queue of a lock or an election, as one call sees it. Each lease in the queue has the key `NAME/LEASE`, with the id
 * in hexadecimal. The key that was created first holds the lock, or leads. Source: etcd, `client/v3/concurrency`.
 *
 * All state is in the keys. So a client can repeat its call on any node, and keeps its place.
 */
export class KeyQueue {
  readonly #range: { readonly key: Buffer; readonly rangeEnd: Buffer };

  /** @throws KvError if no key can have this name */
  constructor(
    private readonly store: KvStore,
    private readonly hub: WatchHub,
    name: Uint8Array,
    private readonly caller: QueueCaller,
  ) {
    if (name.length >= KV_KEY_BYTES_MAX) throw new KvError(KvRefusal.KEY_TOO_LONG);
    const withSuffix = (suffix: string) => Buffer.concat([name, Buffer.from(suffix)]);
    this.#range = { key: withSuffix('/'), rangeEnd: withSuffix('0') };
  }

  /**
   * Adds a lease to the queue, unless it is there already. `isFirst` is as of `modRevision`.
   *
   * Unlike etcd, it also writes a key that exists, which `leave` relies on. An abort does not end the write, because
   * the caller must learn which key to remove.
   */
  async join(lease: string, value: Uint8Array): Promise<Place & { readonly isFirst: boolean }> {
    const key = Buffer.concat([this.#range.key, Buffer.from(BigInt(lease).toString(16))]);
    const reads = [{ key }, this.#first].map((range) => readKeys(range));
    const response = await this.store.txn(always(put({ key, value, lease }), ...reads));
    const [own, first] = pairsOf(response);
    assert(own !== undefined, 'a transaction reads its own write');
    const { createRevision, modRevision } = own;
    return { key, createRevision, modRevision, isFirst: first?.createRevision === createRevision };
  }

  /** Returns a revision at which the place is the first, or undefined as soon as its key is deleted. */
  async untilFirst({ key, createRevision }: Place): Promise<number | undefined> {
    const { call, owner } = this.caller;
    // Each place waits only for the one before it, so a deletion wakes one call.
    const before = { ...this.#first, sortOrder: Order.DESCEND, maxCreateRevision: String(createRevision - 1) };
    for (;;) {
      const response = await this.store.txn(always(readKeys({ key }), readKeys(before)), call);
      const [own, previous] = pairsOf(response);
      const after = revisionOf(response);
      if (own?.createRevision !== createRevision) return undefined;
      if (previous === undefined) return after;
      const spans = [key, previous.key].map(spanOfKey);
      await nextChange(this.hub, { spans, onlyDeletions: true, after }, { owner, signal: call.signal });
    }
  }

  /**
   * Removes the key of a call that has failed. The client may have repeated the call on another node, and may hold the
   * lock by now. So the key stays if a later call has written it, or if it is first and an earlier call created it.
   * @param isLate the call had ended before its write. Then the call that created the key may be the later one.
   */
  async leave({ key, createRevision, modRevision }: Place, isLate = false): Promise<void> {
    if (isLate && createRevision !== modRevision) return;
    const isFirst = Compare.create({
      ...this.#range,
      target: Target.CREATE,
      result: Result.GREATER,
      targetUnion: { $case: 'createRevision', value: String(createRevision - 1) },
    });
    const unlessFirst: RequestOp = {
      request: { $case: 'requestTxn', value: { compare: [isFirst], success: [], failure: [remove(key)] } },
    };
    const isUntouched = Compare.create({
      key,
      target: Target.MOD,
      targetUnion: { $case: 'modRevision', value: String(modRevision) },
    });
    const success = [createRevision === modRevision ? remove(key) : unlessFirst];
    await this.store.txn({ compare: [isUntouched], success, failure: [] });
  }

  /** A linearizable read. */
  head(): Promise<Head> {
    return this.#head({});
  }

  /** The current head, and then each new head and each new value. A reader that lags skips what is compacted. */
  async *heads(): AsyncGenerator<Head & { readonly kv: KeyValue }> {
    const { call, owner } = this.caller;
    const all = { start: keyText(this.#range.key), end: keyText(this.#range.rangeEnd) };
    let reported: number | undefined;
    for (let head = await this.head(); ;) {
      const { kv, revision: after } = head;
      if (kv !== undefined && kv.modRevision !== reported) yield { kv, revision: after };
      reported = kv?.modRevision;
      const spans = [kv === undefined ? all : spanOfKey(kv.key)];
      const changed = await nextChange(
        this.hub,
        { spans, onlyDeletions: false, after },
        { owner, signal: call.signal },
      );
      head = await this.#head({ serializable: true, revision: String(changed ?? 0) }).catch((thrown) => {
        if (thrown instanceof KvError && thrown.refusal === KvRefusal.COMPACTED)
          return this.#head({ serializable: true });
        throw thrown;
      });
    }
  }

  get #first(): Partial<RangeRequest> {
    return { ...this.#range, sortTarget: SortTarget.CREATE, sortOrder: Order.ASCEND, limit: '1' };
  }

  async #head(options: Partial<RangeRequest>): Promise<Head> {
    const response = await this.store.range(RangeRequest.create({ ...this.#first, ...options }), this.caller.call);
    return { kv: response.kvs[0], revision: Number(options.revision) || revisionOf(response) };
  }
}

/** A transaction that acts only while the key is the one that this revision has created. */
export function whileCreatedAt(key: Uint8Array, revision: string, operation: RequestOp): TxnRequest {
  const targetUnion = { $case: 'createRevision', value: revision } as const;
  return { compare: [Compare.create({ key, target: Target.CREATE, targetUnion })], success: [operation], failure: [] };
}

export function put(request: Partial<PutRequest>): RequestOp {
  return { request: { $case: 'requestPut', value: PutRequest.create(request) } };
}

export function remove(key: Uint8Array): RequestOp {
  return { request: { $case: 'requestDeleteRange', value: { key, rangeEnd: new Uint8Array(), prevKv: false } } };
}

function readKeys(request: Partial<RangeRequest>): RequestOp {
  return { request: { $case: 'requestRange', value: RangeRequest.create({ ...request, keysOnly: true }) } };
}

function always(...success: RequestOp[]): TxnRequest {
  return { compare: [], success, failure: [] };
}

/** The first pair of each range. */
function pairsOf({ responses }: TxnResponse): (KeyValue | undefined)[] {
  return responses.flatMap(({ response }) => (response?.$case === 'responseRange' ? [response.value.kvs[0]] : []));
}

function revisionOf({ header }: RangeResponse | TxnResponse): number {
  assert(header !== undefined, 'a response of the store has a header');
  return header.revision;
}

function spanOfKey(key: Uint8Array): KeySpan {
  const start = keyText(key);
  return { start, end: `${start}\0` };
}
