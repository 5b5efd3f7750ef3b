import { setImmediate } from 'node:timers/promises';
import { RaftctlError } from '../base/errors.js';
import type { DeleteRangeResponse, PutResponse, RangeResponse, TxnResponse } from '../gen/etcdserverpb/etcd.js';
import type { ReadPermits } from '../node/api.js';
import { type CallOptions, turnOf } from '../node/api.js';
import type { Sliced } from './machine/index.js';

/** `from` identifies the connection. */
export type ReadCall = CallOptions & { readonly caller?: { readonly from: string }; readonly permits?: CallPermits };

type Lists = { keys: Uint8Array[]; leases: object[] };
type Answer = Partial<RangeResponse & PutResponse & DeleteRangeResponse & TxnResponse & Lists>;

/** Memory for the unfinished responses of a node. One more read may run outside this limit. */
const sharedBytesMax = 32 * 1024 * 1024;
/** The limit of open calls bounds the memory of responses up to this size. */
const smallBytesMax = 32 * 1024;
/** The id of a lease on the wire. */
const leaseBytes = 12;

interface Read<Result = unknown> {
  readonly begin: () => Sliced<Result>;
  readonly call: ReadCall;
  /** Undefined if the next slice starts from the beginning. */
  work: Sliced<Result> | undefined;
  /** The size of its response so far. */
  bytes: number;
  /** Set once it has lost its share of the memory. It then waits to run outside the limit. */
  isEvicted: boolean;
}

/**
 * Builds the responses of one node in slices, and limits their memory. Each connection continues one read at a time.
 * If all reads together hold too much, the largest ones are evicted, and finish one after the other.
 *
 * A read that waits for another one holds no memory. It starts again, at most twice.
 */
export class SlicedReads {
  /** The end of the last read of each connection. */
  readonly #lastReads = new Map<string | undefined, Promise<unknown>>();
  /** The reads that count against the limit. */
  readonly #sharing = new Set<Read>();
  /** Set while a read runs outside the limit. Resolves when it has ended. */
  #overLimit: Promise<void> | undefined;

  /** @param requireRunning throws if the node has stopped */
  constructor(private readonly requireRunning: () => void) {}

  /** Runs the first slice at once. @param begin may be called again, so it must change nothing */
  run<Result extends object>(begin: () => Sliced<Result>, call: ReadCall = {}): Result | Promise<Result> {
    const read: Read<Result> = { begin, call, work: undefined, bytes: 0, isEvicted: false };
    const first = this.#nextSlice(read);
    if (first !== undefined) return first;
    const from = call.caller?.from;
    const earlier = this.#lastReads.get(from);
    if (earlier !== undefined) this.#discard(read);
    const finish = () => this.#finish(read).finally(() => this.#discard(read));
    const result = earlier?.then(finish, finish) ?? finish();
    this.#lastReads.set(from, result);
    return result.finally(() => {
      if (this.#lastReads.get(from) === result) this.#lastReads.delete(from);
    });
  }

  /** Each slice waits for its turn among all reads, so that the node's loop keeps running. */
  async #finish<Result extends object>(read: Read<Result>): Promise<Result> {
    this.#sharing.add(read);
    for (;;) {
      if (this.#isFull() && this.#overLimit === undefined) return this.#finishOverLimit(read);
      while (this.#isFull()) this.#evictLargest();
      await pause(read);
      await turnOf(read.call);
      if (read.isEvicted) {
        read.call.permits?.found(0);
        if (this.#overLimit === undefined) return this.#finishOverLimit(read);
        await this.#overLimit;
      } else {
        const result = this.#nextSlice(read);
        if (result !== undefined) return result;
      }
    }
  }

  /** Asks for no turns. A caller with unread responses gets none, and would then block all evicted reads. */
  async #finishOverLimit<Result extends object>(read: Read<Result>): Promise<Result> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#overLimit = promise;
    this.#sharing.delete(read);
    try {
      for (;;) {
        await pause(read);
        const result = this.#nextSlice(read);
        if (result !== undefined) return result;
      }
    } finally {
      this.#overLimit = undefined;
      resolve();
    }
  }

  #isFull(): boolean {
    return [...this.#sharing].reduce((sum, { bytes }) => sum + bytes, 0) > sharedBytesMax;
  }

  #evictLargest(): void {
    const largest = [...this.#sharing].reduce((a, b) => (a.bytes > b.bytes ? a : b));
    largest.isEvicted = true;
    this.#discard(largest);
  }

  #discard(read: Read): void {
    this.#sharing.delete(read);
    read.work = undefined;
    read.bytes = 0;
  }

  /** Returns the result after the last slice. */
  #nextSlice<Result extends object>(read: Read<Result>): Result | undefined {
    this.requireRunning();
    read.work ??= read.begin();
    const step = read.work.next();
    read.call.permits?.found(step.done ? Math.max(bytesOf(step.value), read.bytes) : 0);
    if (step.done) return step.value;
    read.bytes = step.value;
    return undefined;
  }
}

/** Builds a response if it is small and takes one slice. Otherwise returns undefined, and holds nothing. */
export async function readIfSmall<Result extends object>(
  begin: () => Sliced<Result>,
  call: CallOptions = {},
): Promise<Result | undefined> {
  const turn = turnOf(call, true);
  if (turn !== undefined) await turn;
  const step = begin().next();
  const bytes = step.done ? bytesOf(step.value) : 0;
  const isSmall = step.done && bytes <= smallBytesMax;
  call.permits?.found(isSmall ? bytes : 0);
  return isSmall ? step.value : undefined;
}

/** Lets the node's loop run. A large read also waits until the finished responses leave room for it. */
async function pause({ call, bytes }: Read): Promise<void> {
  await setImmediate();
  await call.permits?.untilRoom(bytes);
  if (call.signal?.aborted) throw new RaftctlError('E_CONN_TIMEOUT', 'the call ended before its answer was read');
}

/** The approximate size of a response. */
function bytesOf({ kvs, prevKv, prevKvs, responses = [], keys = [], leases = [] }: Answer): number {
  let bytes = leases.length * leaseBytes;
  for (const key of keys) bytes += key.length;
  for (const { key, value } of kvs ?? prevKvs ?? (prevKv ? [prevKv] : [])) bytes += key.length + value.length;
  for (const { response } of responses) bytes += response ? bytesOf(response.value) : 0;
  return bytes;
}

/** The permits of a call, which also limit reads that take several slices. */
export interface CallPermits extends ReadPermits {
  /** Returns undefined if an unfinished response of this size may grow now, or else a promise to wait for. */
  untilRoom(bytes: number): Promise<void> | undefined;
}
