import { setImmediate } from 'node:timers/promises';
import { deferred } from '../base/deferred.js';
import { RaftctlError } from '../base/errors.js';
import type { DeleteRangeResponse, PutResponse, RangeResponse, TxnResponse } from '../gen/etcdserverpb/etcd.js';
import { type CallOptions, turnOf } from '../node/api.js';
import type { Sliced } from '../state-machine/index.js';

/** `from` identifies the connection. */
export type ReadCall = CallOptions & { readonly caller?: { readonly from: string } };

type Answer = Partial<RangeResponse & PutResponse & DeleteRangeResponse & TxnResponse>;

/** Memory for the unfinished responses of a node. */
const sharedBytesMax = 64 * 1024 * 1024;
/** A read that holds less than this never waits for memory. */
const largeBytesMin = 4 * 1024 * 1024;

interface Read<Result> {
  readonly work: Sliced<Result>;
  readonly call: ReadCall;
  /** The size of its response so far. */
  bytes: number;
}

/**
 * Builds the responses of one node in slices, and limits their memory. Each connection continues one read at a time.
 * If all reads together hold too much, large ones wait, and finish one after the other.
 */
export class SlicedReads {
  /** The end of the last read of each connection. */
  readonly #lastReads = new Map<string | undefined, Promise<unknown>>();
  #bytes = 0;
  /** Set while one read exceeds the limit. Resolves when it has ended. */
  #overLimit: Promise<void> | undefined;

  /** @param requireRunning throws if the node has stopped */
  constructor(private readonly requireRunning: () => void) {}

  /** Runs the first slice at once. */
  run<Result extends object>(work: Sliced<Result>, call: ReadCall = {}): Result | Promise<Result> {
    const read = { work, call, bytes: 0 };
    const first = this.#nextSlice(read);
    if (first !== undefined) return first;
    const from = call.caller?.from;
    const finish = () => this.#finish(read);
    const result = (this.#lastReads.get(from) ?? Promise.resolve()).then(finish, finish);
    this.#lastReads.set(from, result);
    return result.finally(() => {
      this.#bytes -= read.bytes;
      if (this.#lastReads.get(from) === result) this.#lastReads.delete(from);
    });
  }

  /** Each slice waits for its turn among all reads, so that the node's loop keeps running. */
  async #finish<Result extends object>(read: Read<Result>): Promise<Result> {
    for (;;) {
      await pause(read.call);
      await turnOf(read.call);
      if (this.#bytes < sharedBytesMax || read.bytes < largeBytesMin) {
        const result = this.#nextSlice(read);
        if (result !== undefined) return result;
        continue;
      }
      read.call.permits?.found(0);
      if (this.#overLimit === undefined) return this.#finishOverLimit(read);
      await this.#overLimit;
    }
  }

  /** Asks for no turns. A caller with unread responses gets none, and would then block all large reads. */
  async #finishOverLimit<Result extends object>(read: Read<Result>): Promise<Result> {
    const { promise, resolve } = deferred<void>();
    this.#overLimit = promise;
    try {
      for (;;) {
        await pause(read.call);
        const result = this.#nextSlice(read);
        if (result !== undefined) return result;
      }
    } finally {
      this.#overLimit = undefined;
      resolve();
    }
  }

  /** Returns the result after the last slice. */
  #nextSlice<Result extends object>(read: Read<Result>): Result | undefined {
    this.requireRunning();
    const step = read.work.next();
    read.call.permits?.found(step.done ? bytesOf(step.value) : 0);
    if (step.done) return step.value;
    this.#bytes += step.value - read.bytes;
    read.bytes = step.value;
    return undefined;
  }
}

async function pause(call: ReadCall): Promise<void> {
  await setImmediate();
  if (call.signal?.aborted) throw new RaftctlError('E_CONN_TIMEOUT', 'the call ended before its answer was read');
}

/** The approximate size of a response. */
function bytesOf({ kvs, prevKv, prevKvs, responses = [] }: Answer): number {
  let bytes = 0;
  for (const { key, value } of kvs ?? prevKvs ?? (prevKv ? [prevKv] : [])) bytes += key.length + value.length;
  for (const { response } of responses) bytes += response ? bytesOf(response.value) : 0;
  return bytes;
}
