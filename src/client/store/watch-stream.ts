import type { ClientDuplexStream, ServiceError } from '@grpc/grpc-js';
import { needsQuorumKey } from '../../base/permissions.js';
import {
  type WatchCreateRequest,
  type WatchRequest,
  type WatchResponse,
  WatchService,
} from '../../gen/etcdserverpb/etcd.js';
import { disconnectError } from '../../rpc/status-error.js';
import { callAny } from '../routing/calls.js';
import type { Connection } from '../routing/connection.js';
import type { ClientContext } from '../routing/context.js';
import { followRecovery } from '../routing/lookout.js';
import { getStatus } from '../routing/survey.js';

/** A watch with more unread bytes is cancelled, so that it neither delays the others nor fills the memory. */
const unreadBytesMax = 8 * 1024 * 1024;
/** Approximate memory of a response or an event, without keys and values. */
const overheadBytes = 256;

const streams = new WeakMap<ClientContext, Promise<WatchStream>>();

/** All watches of a client share one stream and one search for a node. A node allows far fewer streams than watches. */
export function sharedStream({ root }: ClientContext): Promise<WatchStream> {
  let stream = streams.get(root);
  if (stream === undefined) {
    const forget = () => streams.delete(root);
    stream = callAny(root, async (node, deadlineMs) => {
      // The other nodes may name a leader that this client cannot reach.
      await getStatus(node, deadlineMs);
      return new WatchStream(root, node, forget);
    });
    streams.set(root, stream);
    stream.catch(forget);
  }
  return stream;
}

interface Inbox {
  readonly unread: WatchResponse[];
  bytes: number;
  wake?: () => void;
}

/** One call of etcd's Watch service. It begins with its first watch, and ends with its last. */
class WatchStream {
  #call: ClientDuplexStream<WatchRequest, WatchResponse> | undefined;
  #guard: Disposable | undefined;
  #failure: Error | undefined;
  readonly #inboxes = new Map<string, Inbox>();
  /** Ids count from 1. The node answers creations in order, and a refusal has no id. */
  #requested = 0;
  #created = 0;

  constructor(
    private readonly context: ClientContext,
    readonly node: Connection,
    private readonly onEnd: () => void,
  ) {}

  /**
   * Yields the responses for one watch. Ends if the signal is aborted, or after a whole revision if the caller lags.
   * @throws RaftctlError if the stream breaks
   */
  async *watch(request: WatchCreateRequest, signal: AbortSignal): AsyncGenerator<WatchResponse> {
    if (signal.aborted) return;
    if (this.#failure) throw this.#failure;
    this.#call ??= this.#open();
    const watchId = String(++this.#requested);
    const inbox: Inbox = { unread: [], bytes: 0 };
    this.#inboxes.set(watchId, inbox);
    this.#call.write({ requestUnion: { $case: 'createRequest', value: { ...request, watchId } } });
    const cancel = () => this.#cancel(watchId);
    signal.addEventListener('abort', cancel);
    try {
      while (!signal.aborted) {
        inbox.bytes = 0;
        if (inbox.unread.length > 0) yield* inbox.unread.splice(0);
        else if (!this.#inboxes.has(watchId)) return;
        else if (this.#failure) throw this.#failure;
        else await new Promise<void>((resolve) => (inbox.wake = resolve));
      }
    } finally {
      signal.removeEventListener('abort', cancel);
      cancel();
    }
  }

  /** With this metadata, a node that is cut off ends the stream. The pings of the connection detect a silent node. */
  #open() {
    const call = this.node.duplex(WatchService.watch, { hasleader: 'true', [needsQuorumKey]: 'true' });
    this.#guard = followRecovery(this.context, this.node.address);
    call.on('data', (response: WatchResponse) => this.#deliver(response));
    call.on('error', (error: ServiceError) => this.#end(this.node.failure(error, WatchService.watch.path)));
    call.on('end', () => this.#end());
    return call;
  }

  #deliver(response: WatchResponse): void {
    const watchId = response.created ? String(++this.#created) : response.watchId;
    const inbox = this.#inboxes.get(watchId);
    if (inbox === undefined) return;
    inbox.unread.push(response);
    inbox.bytes += overheadBytes * (1 + response.events.length);
    for (const { kv } of response.events) inbox.bytes += kv ? kv.key.length + kv.value.length : 0;
    inbox.wake?.();
    if (inbox.bytes > unreadBytesMax && !response.fragment) this.#cancel(watchId);
  }

  #cancel(watchId: string): void {
    this.#inboxes.get(watchId)?.wake?.();
    if (!this.#inboxes.delete(watchId) || this.#failure) return;
    if (this.#inboxes.size === 0) this.#end();
    else this.#call?.write({ requestUnion: { $case: 'cancelRequest', value: { watchId } } });
  }

  #end(failure = disconnectError(`the watch at ${this.node.address} has ended`)): void {
    if (this.#failure) return;
    this.#failure = failure;
    this.onEnd();
    this.#guard?.[Symbol.dispose]();
    this.#call?.cancel();
    for (const { wake } of this.#inboxes.values()) wake?.();
  }
}
