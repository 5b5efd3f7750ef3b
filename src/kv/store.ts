import { assert } from '../base/assert.js';
import { overloaded, RaftctlError, usageError } from '../base/errors.js';
import {
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  TxnRequest,
  type TxnResponse,
} from '../gen/etcdserverpb/etcd.js';
import { KvAnswer, KvCommand, KvQuery, KvResult, type KvTxnOutcome } from '../gen/raftctl/v1/kv.js';
import { Consistency, type Session } from '../gen/raftctl/v1/proposal.js';
import { type NodeApi, type ProposalResult, type QueryResult, turnOf } from '../node/api.js';
import type { StateView } from '../node/ports.js';
import { encode } from '../wire/index.js';
import type { KeyWrite } from '../wire/key-writes.js';
import {
  answerLeaseKeys,
  answerLeases,
  answerRange,
  answerReadOnlyTxn,
  answerTxn,
  checkRange,
  checkTxn,
  copiedBytes,
  hashPairs,
  hasOperation,
  headerOf,
  KvError,
  PageCounts,
  type Sliced,
} from './machine/index.js';
import { type ReadCall, readIfSmall, SlicedReads } from './sliced-reads.js';

/** `timeoutMs` is for the route. */
type StoreCall = ReadCall & { readonly timeoutMs?: number | undefined };

/** Takes commands to the leader, and queries to this node. */
export interface Route {
  /** @param session the caller's, if it retries. A route that retries has its own. */
  propose(payload: Uint8Array, call?: StoreCall, session?: Session): Promise<ProposalResult>;
  query(query: Uint8Array, consistency: Consistency, call?: StoreCall): Promise<QueryResult>;
}

/** A command that this node has applied. */
type Written = Omit<ProposalResult, 'result'> & { readonly result: KvResult; readonly revision: number };

/** A put with `ignore_value` is small, but writes the stored value again. The limits on requests do not count that. */
export const COPIED_BYTES_MAX = 16 * 1024 * 1024;

/** A chunk of a streamed range ends with the pair that reaches this size. */
export const RANGE_CHUNK_BYTES = 256 * 1024;

/** A node has several stores, with different routes. They share these limits and this cache. */
interface Shared {
  readonly reads: SlicedReads;
  readonly pages: PageCounts;
  /** The bytes that the writes in flight copy. */
  copiedBytes: number;
}

const sharedOfNode = new WeakMap<object, Shared>();

const barrier = KvQuery.encode({ op: { $case: 'barrier', value: true } }).finish();

/**
 * The key-value store, for both services. A write resolves after this node has applied it, so the node never reports a lower
 * revision afterwards. Headers have only the revision. All calls throw `KvError`, and the errors of the route.
 */
export class KvStore {
  readonly #shared: Shared;
  #hasCaughtUp = false;

  constructor(
    private readonly node: Pick<NodeApi, 'machineView' | 'untilApplied'>,
    private readonly route: Route,
  ) {
    this.#shared = sharedOfNode.get(node) ?? {
      reads: new SlicedReads(() => node.machineView()),
      pages: new PageCounts(),
      copiedBytes: 0,
    };
    sharedOfNode.set(node, this.#shared);
  }

  /** Waits until this node has every write that was acknowledged before the call. */
  async sync(call?: StoreCall): Promise<void> {
    await this.route.query(barrier, Consistency.LINEARIZABLE, call);
  }

  /** Like `sync`, but only once. Until then, a node that crashed may lack revisions that it has reported. */
  async catchUp(call?: StoreCall): Promise<void> {
    if (!this.#hasCaughtUp) await this.sync(call);
    this.#hasCaughtUp = true;
  }

  async range(request: RangeRequest, call?: StoreCall): Promise<RangeResponse> {
    checkRange(request);
    await this.#beforeRead(request.serializable, call);
    return this.#read((view) => answerRange(view, request, this.#shared.pages), call);
  }

  /**
   * Like `range`, in chunks of one revision. Only the last has the header, `more` and `count`. The request must be in
   * key order. Nothing is held between two chunks, so a compaction of the revision fails the next one.
   */
  async *rangeChunks(request: RangeRequest, call?: StoreCall): AsyncGenerator<RangeResponse> {
    checkRange(request);
    await this.#beforeRead(request.serializable, call);
    const read = (rest: RangeRequest) =>
      this.#read((view) => answerRange(view, rest, this.#shared.pages, RANGE_CHUNK_BYTES), call);
    let { header, count, kvs, more } = await read(request);
    const revision = Number(request.revision) > 0 ? request.revision : String(header?.revision);
    let left = Number(request.limit) > 0 ? Number(request.limit) : Infinity;
    for (let last = kvs.at(-1); last !== undefined && more && kvs.length < left; last = kvs.at(-1)) {
      left -= kvs.length;
      yield { kvs, more: false, count: 0 };
      // Appending a zero byte gives the next possible key.
      const key = Buffer.concat([last.key, Uint8Array.of(0)]);
      ({ kvs, more } = await read({ ...request, key, revision, limit: String(left) }));
    }
    yield { header, kvs, more, count };
  }

  async put(value: PutRequest, call?: StoreCall): Promise<PutResponse> {
    const request = single({ $case: 'requestPut', value });
    if (!value.prevKv) {
      checkTxn(request);
      return { header: headerOf((await this.#write(request, call)).revision) };
    }
    const response = (await this.txn(request, call)).responses[0]?.response;
    assert(response?.$case === 'responsePut', 'a response fits its request');
    return response.value;
  }

  async deleteRange(value: DeleteRangeRequest, call?: StoreCall): Promise<DeleteRangeResponse> {
    const response = (await this.txn(single({ $case: 'requestDeleteRange', value }), call)).responses[0]?.response;
    assert(response?.$case === 'responseDeleteRange', 'a response fits its request');
    return response.value;
  }

  /** A transaction without writes does not enter the log. */
  async txn(request: TxnRequest, call?: StoreCall): Promise<TxnResponse> {
    checkTxn(request);
    if (isReadOnly(request)) {
      await this.#beforeRead(isSerializable(request), call);
      return this.#read((view) => answerReadOnlyTxn(view, request), call);
    }
    return this.#answer(request, await this.#write(request, call), call);
  }

  /** Like `txn`, with the caller's session. It must have a write: a read would not open the session. */
  async txnOnce(request: TxnRequest, session: Session | undefined, call?: StoreCall) {
    checkTxn(request);
    if (isReadOnly(request)) throw usageError('request: must have a put or a deletion');
    const written = await this.#write(request, call, session);
    return { answer: await this.#answer(request, written, call), duplicate: written.duplicate };
  }

  /** One of raftctl's own writes to a key. */
  async writeKey<Request extends { session?: Session | undefined }, Response>(
    { toCommand, toResponse }: KeyWrite<Request, Response>,
    request: Request,
    call?: StoreCall,
  ): Promise<Response> {
    const written = await this.#command(toCommand(request).op, call, request.session);
    return toResponse(written, written.result);
  }

  /** One of raftctl's own reads: a get, or a page of a list. */
  async query(op: KvQuery['op'], consistency: Consistency, call?: StoreCall) {
    const { index, result } = await this.route.query(encode(KvQuery, { op }), consistency, call);
    return { index, answer: KvAnswer.decode(result) };
  }

  /** Returns the revision of the store, as `grant` and `revoke` do. */
  async compact(revision: number, call?: StoreCall): Promise<number> {
    return (await this.#command({ $case: 'compact', value: clamped(revision) }, call)).revision;
  }

  /** @param id a signed 64-bit integer in decimal, not 0 */
  async grant(id: string, ttlSeconds: number, call?: StoreCall): Promise<number> {
    return (await this.#command({ $case: 'grant', value: { id, ttlSeconds: clamped(ttlSeconds) } }, call)).revision;
  }

  async revoke(id: string, call?: StoreCall): Promise<number> {
    return (await this.#command({ $case: 'revoke', value: { id, serial: 0 } }, call)).revision;
  }

  /** The ids of all leases. */
  async leases(call?: StoreCall): Promise<{ ID: string }[]> {
    return (await this.#read(answerLeases, call)).leases;
  }

  /** The keys of a lease. A long list is read in slices, so it may miss or include changes during the call. */
  async leaseKeys(id: string, call?: StoreCall): Promise<Uint8Array[]> {
    return (await this.#read((view) => answerLeaseKeys(view, id), call)).keys;
  }

  /** A hash of this node's pairs at a revision; 0 for the current one. */
  async hash(revision: number, call?: StoreCall) {
    await this.route.query(barrier, Consistency.LOCAL, call);
    return this.#read((view) => hashPairs(view, revision), call);
  }

  /** A local query waits for nothing, but fails on a node that has stopped. */
  #beforeRead(serializable: boolean, call: StoreCall | undefined): Promise<unknown> {
    if (!this.#hasCaughtUp) return this.catchUp(call);
    return this.route.query(barrier, serializable ? Consistency.LOCAL : Consistency.LINEARIZABLE, call);
  }

  async #read<Result extends object>(
    begin: (view: StateView) => Sliced<Result>,
    call: StoreCall = {},
  ): Promise<Result> {
    const turn = turnOf(call);
    if (turn !== undefined) await turn;
    return this.#shared.reads.run(() => begin(this.node.machineView()), call);
  }

  /** The response to a transaction that has been applied. */
  async #answer(request: TxnRequest, { revision, result: { txn } }: Written, call?: StoreCall): Promise<TxnResponse> {
    assert(txn !== undefined, 'a transaction has an outcome');
    const answer = (view: StateView) => answerTxn(view, request, revision, txn);
    try {
      if (!returnsPairs(request)) return await this.#read(answer);
      // The write is applied, so only a large response may wait for memory or be refused.
      return (await readIfSmall(() => answer(this.node.machineView()), call)) ?? (await this.#read(answer, call));
    } catch (thrown) {
      throw unanswered(thrown, txn);
    }
  }

  #write(request: TxnRequest, call: StoreCall | undefined, session?: Session) {
    const write = () => this.#command({ $case: 'txn', value: encode(TxnRequest, request) }, call, session);
    const bytes = copiedBytes(request, () => this.node.machineView());
    if (bytes === 0) return write();
    const message = `with ignore_value, writes copy at most ${COPIED_BYTES_MAX / 2 ** 20} MiB at a time`;
    if (bytes > COPIED_BYTES_MAX) throw new RaftctlError('E_TOO_LARGE', message);
    if (this.#shared.copiedBytes + bytes > COPIED_BYTES_MAX) throw overloaded(message);
    this.#shared.copiedBytes += bytes;
    return write().finally(() => {
      this.#shared.copiedBytes -= bytes;
    });
  }

  async #command(op: KvCommand['op'], call: StoreCall | undefined, session?: Session): Promise<Written> {
    const {
      index,
      term,
      duplicate,
      result: bytes,
    } = await this.route.propose(encode(KvCommand, { op }), call, session);
    const result = KvResult.decode(bytes);
    if (result.refusal !== undefined) throw new KvError(result.refusal);
    try {
      await this.node.untilApplied(index, call);
    } catch (thrown) {
      throw unanswered(thrown, result.txn);
    }
    return { index, term, duplicate, result, revision: result.revision ?? 0 };
  }
}

/** Commands hold safe integers. The store refuses the largest one for the same reason as any larger number. */
function clamped(value: number): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(value, Number.MAX_SAFE_INTEGER));
}

function single(request: RequestOp['request']): TxnRequest {
  return { compare: [], success: [{ request }], failure: [] };
}

/** Whether the response may hold pairs. Any other response is small, and needs no turn among the reads. */
function returnsPairs({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some(({ request }) => {
    if (request?.$case === 'requestTxn') return returnsPairs(request.value);
    return request?.$case === 'requestRange' || request?.value.prevKv;
  });
}

/** Whether a transaction has no write in any branch. */
export function isReadOnly(request: TxnRequest): boolean {
  return !hasOperation(request, 'requestPut') && !hasOperation(request, 'requestDeleteRange');
}

/** Whether a transaction has only serializable ranges. */
export function isSerializable({ success, failure }: TxnRequest): boolean {
  const all = [...success, ...failure];
  return all.length > 0 && all.every(({ request }) => request?.$case === 'requestRange' && request.value.serializable);
}

/** After a write, an error must not look like a refusal: the caller would take the write for undone. */
function unanswered(cause: unknown, txn: KvTxnOutcome | undefined): unknown {
  if (!(cause instanceof RaftctlError)) return cause;
  const branch = txn?.succeeded[0] ? 'success' : 'failure';
  const outcome = txn === undefined ? 'the command was applied' : `the transaction ran its ${branch} branch`;
  const changed = txn?.changes.every((count) => count === 0) ? 'no' : 'yes';
  const message = `${outcome}, but its response is lost: ${cause.message}`;
  return new RaftctlError('E_OUTCOME_UNKNOWN', message, { changed, cause });
}
