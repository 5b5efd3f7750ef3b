import { once } from 'node:events';
import { hostOf } from '../../base/address.js';
import { RaftctlError } from '../../base/errors.js';
import { KV_ANSWER_BYTES_MAX } from '../../base/kv-limits.js';
import {
  Event_EventType,
  WatchCreateRequest_FilterType as Filter,
  type ResponseHeader,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  WatchService,
} from '../../gen/etcdserverpb/etcd.js';
import { fragmentsOf, keyText, RESPONSE_BYTES, type SharedEvent } from '../../kv/watches/events.js';
import type { EncodedEvents } from '../../kv/watches/large-revision.js';
import type { Subscriber, Watch, WatchHub } from '../../kv/watches/watch-hub.js';
import { contains, type KeySpan } from '../../kv/watches/watch-index.js';
import { type Bytes, encode, joined, type MessageInput, Pieces } from '../../wire/index.js';
import { Burst, Outbox } from '../calls/bursts.js';
import type { Call } from '../calls/call.js';
import { callerError } from '../calls/error-status.js';
import { type Handlers, watch } from '../calls/handler.js';
import { serveRequests } from '../calls/request-stream.js';
import type { EtcdContext } from './context.js';

/** The memory of a waiting response, without its bytes. */
const responseOverheadBytes = 512;
/** Interval of the check for a stalled client. */
const stallCheckMs = 5000;
/** The watch id of a refusal, and of a response for all watches of a stream. */
const noWatch = '-1';
const emptyResponse = WatchResponse.create();
const fragmentFlag = encodeFields({ fragment: true });

type Context = Pick<EtcdContext, 'header' | 'logger'> & {
  readonly config: Pick<EtcdContext['config'], 'watchProgressMs'>;
  readonly node: Pick<EtcdContext['node'], 'requireBootstrapped'>;
  readonly store: Pick<EtcdContext['store'], 'catchUp'>;
};

/** The handler encodes its responses itself, and sends them in bursts. */
export const watchDefinition = {
  watch: {
    ...WatchService.watch,
    requestDeserialize: (input: MessageInput) => WatchRequest.decode(input),
    responseSerialize: (message: Bytes) => {
      const bytes = joined(message);
      return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes);
    },
    responseDeserialize: (bytes: Buffer) => new Burst([bytes]),
  },
};

/** etcd's Watch service. Each node serves it from its own store. It needs a leader only once after its start. */
export function watchService(context: Context, hub: WatchHub): Handlers<typeof watchDefinition> {
  const headers = new HeaderCache(context);
  return { watch: watch((_, call) => new WatchStream(context, headers, hub, call).run()) };
}

/** Encodes a part of a response. Joined, the parts encode one response with all their fields. */
function encodeFields(fields: Partial<WatchResponse>): Uint8Array {
  return encode(WatchResponse, { ...emptyResponse, ...fields });
}

/** Encodes headers. It keeps the last one, because all watches of an event get the same. */
class HeaderCache {
  #last: (ResponseHeader & { readonly encoded: Uint8Array }) | undefined;

  constructor(private readonly context: Context) {}

  at(revision: number): Uint8Array {
    const header = this.context.header(revision);
    if (this.#last?.revision !== revision || this.#last.raftTerm !== header.raftTerm) {
      this.#last = { encoded: encodeFields({ header }), ...header };
    }
    return this.#last.encoded;
  }
}

/** Identifies a caller for its limit of watches. */
export function ownerOf({ caller }: Pick<Call, 'caller'>): string {
  return `${caller.name} ${hostOf(caller.from)}`;
}

/** The watches of one call. Responses leave in the order in which they are made, so none overtakes an event. */
class WatchStream implements Subscriber {
  readonly owner: string;
  readonly #watches = new Map<string, KeyWatch>();
  readonly #outbox: Outbox;
  #nextId = 0;
  #unsentBytes = 0;
  #isBlocked = false;
  /** No response has left since the last check, although one was waiting. */
  #isStalled = false;
  #owesProgress = false;

  constructor(
    private readonly context: Context,
    private readonly headers: HeaderCache,
    readonly hub: WatchHub,
    private readonly call: Call<Burst>,
  ) {
    this.#outbox = new Outbox(call);
    this.owner = ownerOf(call);
  }

  get isBlocked(): boolean {
    return this.#isBlocked || this.hub.isFull;
  }

  async run(): Promise<void> {
    const { call, hub } = this;
    // The watch would otherwise continue in whichever cluster this node joins.
    this.context.node.requireBootstrapped();
    hub.open(this);
    const timers = [
      setInterval(() => this.#checkStall(), stallCheckMs).unref(),
      setInterval(() => this.#notifyIdle(), this.context.config.watchProgressMs).unref(),
    ];
    try {
      call.stream.pause();
      await this.context.store.catchUp(call);
      call.stream.resume();
      await serveRequests(call, WatchRequest.decode, (request) => this.#answer(request));
      // Watches continue after the client has closed its half. An empty stream must end: jetcd never ends it.
      if (this.#watches.size > 0 && !call.signal.aborted) await once(call.signal, 'abort');
    } finally {
      for (const timer of timers) clearInterval(timer);
      for (const one of this.#watches.values()) hub.remove(one);
      hub.close(this);
    }
  }

  abort(error: RaftctlError): void {
    this.call.abort(error);
  }

  onCaughtUp(): void {
    if (this.#owesProgress) void this.#reportProgress();
  }

  /** Resolves when the response has left, or the call has ended. */
  respond(fields: Partial<WatchResponse>): Promise<void> {
    return this.send([encodeFields(fields)], this.hub.revision);
  }

  /**
   * Like `respond`, with encoded fields. The header gets the revision.
   * @param isShared the parts are those of a large revision
   */
  send(parts: readonly Uint8Array[], revision: number, isShared = false): Promise<void> {
    const response = new Pieces([this.headers.at(revision), ...parts]);
    const bytes = response.length + responseOverheadBytes;
    const release = () => {
      this.#isStalled = false;
      this.#addUnsent(-bytes);
    };
    this.#addUnsent(bytes);
    return (isShared ? this.#outbox.sendShared(response) : this.#outbox.send(response)).then(release, release);
  }

  /** Like etcd, it does not answer for an unknown id. */
  cancel(watchId: string, why?: Partial<WatchResponse>): Promise<void> | undefined {
    const found = this.#watches.get(watchId);
    if (found === undefined) return undefined;
    this.#watches.delete(watchId);
    this.hub.remove(found);
    return this.respond({ watchId, canceled: true, ...why });
  }

  #addUnsent(bytes: number): void {
    const { streamUnsentBytesMax, unsentBytesMax } = this.hub.limits;
    // One revision can exceed the limit for all streams. Its reader alone must not block the others.
    const counted = () => Math.min(this.#unsentBytes, unsentBytesMax / 2);
    const before = counted();
    this.#unsentBytes += bytes;
    // A blocked stream waits until half of its room is free, so that one read of the history yields many responses.
    this.#isBlocked = this.#unsentBytes >= streamUnsentBytesMax / (this.#isBlocked ? 2 : 1);
    this.hub.addUnsent(counted() - before);
  }

  #answer({ requestUnion: request }: WatchRequest): Promise<void> | undefined {
    this.hub.advance();
    if (request?.$case === 'createRequest') return this.#create(request.value);
    if (request?.$case === 'cancelRequest') return this.cancel(request.value.watchId);
    return request && this.#reportProgress();
  }

  #create(request: WatchCreateRequest): Promise<void> {
    const cancelReason = this.#refusalOf(request);
    if (cancelReason) return this.respond({ watchId: noWatch, created: true, canceled: true, cancelReason });
    const watchId = request.watchId === '0' ? this.#freeId() : request.watchId;
    const created = new KeyWatch(this, watchId, request);
    this.#watches.set(watchId, created);
    this.hub.add(created);
    return this.respond({ watchId, created: true });
  }

  #refusalOf(request: WatchCreateRequest): string | undefined {
    const { startRevision, watchId } = request;
    const { start, end } = spanOf(request);
    if (Number(startRevision) < 0) return 'etcdserver: mvcc: required revision has been compacted';
    if (end !== undefined && start >= end) return 'mvcc: watcher range is empty';
    if (watchId !== '0' && this.#watches.has(watchId)) return 'mvcc: duplicate watch ID provided on the WatchStream';
    const overLimit = this.hub.watches.refusalOf(this);
    return overLimit && `raftctl: ${overLimit}`;
  }

  #freeId(): string {
    while (this.#watches.has(String(this.#nextId))) this.#nextId++;
    return String(this.#nextId++);
  }

  /** The notice speaks for all watches of the stream, so it waits for those that lag. */
  #reportProgress(): Promise<void> | undefined {
    this.#owesProgress = this.hub.isLagging(this);
    if (this.#owesProgress || this.#watches.size === 0) return undefined;
    for (const one of this.#watches.values()) if (one.startsLater) return undefined;
    return this.respond({ watchId: noWatch });
  }

  #checkStall(): void {
    if (this.#isStalled && this.hub.isFull) {
      this.abort(new RaftctlError('E_CONN_TIMEOUT', 'the caller reads nothing, and other watches need the memory'));
    }
    this.#isStalled = this.#unsentBytes > 0;
  }

  #notifyIdle(): void {
    const { hub } = this;
    try {
      hub.advance();
      if (this.isBlocked || hub.isLagging(this)) return;
      for (const one of this.#watches.values()) one.notifyIfIdle();
    } catch (thrown) {
      this.abort(callerError(thrown, this.context.logger));
    }
  }
}

/** An empty key means the smallest one. An empty end means one key, and a zero byte means no end. */
function spanOf({ key, rangeEnd }: WatchCreateRequest): KeySpan {
  const start = keyText(key) || '\0';
  const end = keyText(rangeEnd) || `${start}\0`;
  return { start, end: end === '\0' ? undefined : end };
}

/** One watch with its options. It keeps no bytes of the request, which may be large. */
class KeyWatch implements Watch {
  readonly start: string;
  readonly end: string | undefined;
  next: number;
  readonly #wants: Record<'puts' | 'deletes' | 'prevKv' | 'fragment' | 'progressNotify', boolean>;
  readonly #encodedId: Uint8Array;
  #isIdle = true;

  constructor(
    readonly stream: WatchStream,
    private readonly watchId: string,
    request: WatchCreateRequest,
  ) {
    const { startRevision, filters, prevKv, fragment, progressNotify } = request;
    ({ start: this.start, end: this.end } = spanOf(request));
    this.next = Number(startRevision) || stream.hub.revision + 1;
    const [puts, deletes] = [!filters.includes(Filter.NOPUT), !filters.includes(Filter.NODELETE)];
    this.#wants = { puts, deletes, prevKv, fragment, progressNotify };
    this.#encodedId = encodeFields({ watchId });
  }

  /** Such a watch gets no progress notice. Its client would resume from there, and get events before its start. */
  get startsLater(): boolean {
    return this.next > this.stream.hub.revision + 1;
  }

  send(candidates: readonly SharedEvent[], upTo: number): number | undefined {
    const events: Uint8Array[] = [];
    let bytes = 0;
    let [current, eventsBefore] = [0, 0];
    for (const candidate of candidates) {
      const { revision } = candidate.stored;
      if (revision < this.next || !this.#accepts(candidate)) continue;
      if (revision !== current && bytes >= RESPONSE_BYTES) {
        this.#respond(events, revision - 1);
        return revision;
      }
      if (revision !== current) [current, eventsBefore] = [revision, events.length];
      const event = candidate.encoded(this.#wants.prevKv);
      events.push(event);
      bytes += event.length;
      if (bytes <= KV_ANSWER_BYTES_MAX) continue;
      this.#respond(events.slice(0, eventsBefore), revision - 1);
      this.#cancelAt(revision);
      return undefined;
    }
    this.#respond(events, upTo);
    return undefined;
  }

  get selectionId(): string {
    const { puts, deletes, prevKv } = this.#wants;
    return JSON.stringify([this.start, this.end, puts, deletes, prevKv]);
  }

  select(candidate: SharedEvent): Uint8Array | undefined {
    return this.#accepts(candidate) ? candidate.encoded(this.#wants.prevKv) : undefined;
  }

  sendEncoded({ parts, count, bytes }: EncodedEvents, revision: number): void {
    if (bytes > KV_ANSWER_BYTES_MAX) this.#cancelAt(revision);
    else this.#sendAll(this.#wants.fragment ? parts.map((part) => [part]) : [parts], count, revision, true);
  }

  onCompacted(compactRevision: number): void {
    this.stream.hub.counts.compacted++;
    void this.stream.cancel(this.watchId, { compactRevision });
  }

  /** The watch must be live. */
  notifyIfIdle(): void {
    const { stream, watchId } = this;
    if (this.#wants.progressNotify && this.#isIdle && !this.startsLater) void stream.respond({ watchId });
    this.#isIdle = true;
  }

  #cancelAt(revision: number): void {
    const hint = this.#wants.prevKv ? 'watch without prev_kv' : 'list the keys, and watch from there';
    const cancelReason = `raftctl: the events of revision ${revision} are too large (hint: ${hint})`;
    void this.stream.cancel(this.watchId, { cancelReason });
  }

  #accepts({ key, stored: { event } }: SharedEvent): boolean {
    const { puts, deletes } = this.#wants;
    return contains(this, key) && (event.type === Event_EventType.PUT ? puts : deletes);
  }

  /** The header names the revision up to which the watch is complete, because some clients resume after that one. */
  #respond(events: Uint8Array[], upTo: number): void {
    this.#sendAll(this.#wants.fragment ? fragmentsOf(events, RESPONSE_BYTES) : [events], events.length, upTo);
  }

  #sendAll(fragments: readonly Uint8Array[][], count: number, upTo: number, isShared = false): void {
    if (count === 0) return;
    this.#isIdle = false;
    this.stream.hub.countResponse(count);
    for (const fragment of fragments) {
      const flag = fragment === fragments.at(-1) ? [] : [fragmentFlag];
      void this.stream.send([this.#encodedId, ...flag, ...fragment], upTo, isShared);
    }
  }
}
