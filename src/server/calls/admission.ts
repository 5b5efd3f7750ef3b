import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { type Metadata, status } from '@grpc/grpc-js';
import { hostOf } from '../../base/address.js';
import { overloaded, RaftctlError } from '../../base/errors.js';
import { FairShare } from '../../base/fair-share.js';
import { permissionOf } from '../../base/permissions.js';
import { poll } from '../../base/poll.js';
import type { Caller, Callers } from '../callers/callers.js';
import type { Call, Rank } from './call.js';
import { LargeResponses } from './large-responses.js';

/** The limits on memory are for 1 GiB or more. They shrink with a smaller container. */
const memoryShare = Math.min(1, (process.constrainedMemory() || Infinity) / 1024 ** 3);

export const defaultAdmissionLimits = {
  /** Open calls of clients. Each costs about 20 KiB. */
  callsMax: Math.ceil(8192 * memoryShare),
  /** Further calls that only admins get. */
  adminCalls: 256,
  /** Open calls of strangers. They do not count against the others. */
  strangerCallsMax: 128,
  /** Open logins and health checks on authenticated connections. etcd's Go client logs in for each stream. */
  loginsMax: 2048,
  /** Time for a request to arrive. */
  requestMs: 30_000,
  strangerRequestMs: 1000,
  /** Time for the caller to read a response. The short one is for strangers, and while memory is full. */
  unreadMs: 60_000,
  shortUnreadMs: 5000,
  /** Memory is full if buffers take more bytes than this. */
  messageMemoryMax: Math.ceil(192 * memoryShare) * 1024 * 1024,
  /** This few calls cannot fill the memory. The rest is garbage, which V8 collects only if new calls are admitted. */
  harmlessCallsMax: 16,
  /** Requests that may go on arriving while memory is full. */
  arrivalsWhenFullMax: 32,
};

export const metadataKeysMax = 64;
export const metadataBytesMax = 8 * 1024;
/** Size of a request to a method that is open to anyone. */
export const openRequestBytesMax = 1024;
/** Size of any other request of a stranger, such as the announcement of a new node. */
export const strangerBytesMax = 32 * 1024;
/** Intervals at which all open calls, and the incomplete requests of strangers, are checked. */
const sweepMs = 100;
const strangerCheckMs = 10;

/** The connections under the calls. `from` is the HOST:PORT of the remote end. */
interface AdmissionOptions {
  readonly pacer: {
    readonly isRefusing: boolean;
    spend(from: string): void;
    runOrDefer(run: () => void, from: string): void;
  };
  /** Bytes of all buffers, including garbage. */
  messageMemory(): number;
  /** Tells the connection about a call. Returns the reason if the connection is over a limit. */
  onCall(from: string, rank: Rank, path: string): string | undefined;
  /** Bytes read from a connection; undefined if it is authenticated or closed. */
  strangerBytes(from: string): number | undefined;
  /** Bytes written to a connection. */
  sentBytes(from: string): number;
  disconnect(from: string, reason: string): void;
  /** Resets the streams of requests whose next message has been incomplete for this long. */
  expirePartialMessages?(ageMs: number): void;
  /** Called for each E_OVERLOADED. */
  onRefused(reason: string): void;
}

/** Limits the number of open calls, their time and their memory. See docs/limits.md. */
export class Admission {
  readonly largeResponses = new LargeResponses((from) => this.options.sentBytes(from));
  /** Open calls of clients and admins, oldest first. */
  readonly #calls = new Map<Call, Call>();
  /** Open calls of strangers, on unauthenticated and on authenticated connections. */
  readonly #strangers = new FairShare<Call>();
  readonly #logins = new FairShare<Call>();
  /** Created once: refusing a call must be much cheaper than serving it. */
  readonly #errors: Record<'tooMany' | 'tooFast' | 'memoryFull' | 'tooSlow', RaftctlError>;
  #sweeper: NodeJS.Timeout | undefined;
  #isMemoryFull = false;
  /** Buffers that were left after the calls that filled the memory had ended. */
  #garbageBytes = 0;
  /** Buffers that the process had before the server started, such as those of a program that embeds the node. */
  #foreignBytes: number;

  constructor(
    private readonly options: AdmissionOptions,
    private readonly limits = defaultAdmissionLimits,
  ) {
    this.#foreignBytes = options.messageMemory();
    const mebibytes = Math.round(limits.messageMemoryMax / 1024 ** 2);
    this.#errors = {
      tooMany: overloaded(`this node is at its limit of ${limits.callsMax} open calls`),
      tooFast: overloaded('calls come faster than this node can read them'),
      memoryFull: overloaded(`this node is at its limit of ${mebibytes} MiB for messages`),
      tooSlow: new RaftctlError('E_CONN_TIMEOUT', 'the request did not arrive in time', { retryable: true }),
    };
  }

  get openCalls(): number {
    return this.#calls.size + this.#strangers.size + this.#logins.size;
  }

  /** Counts a new call as open, or refuses it and returns false. */
  admit(call: Call): boolean {
    const { stream, caller, rank } = call;
    const path = stream.getPath();
    const overLimit = this.options.onCall(caller.from, rank, path);
    if (rank === 'peer') return true;
    this.options.pacer.spend(caller.from);
    this.#sweeper ??= setInterval(() => this.#sweep(), sweepMs).unref();
    const refusal = overLimit === undefined || needsNoSlot(path) ? this.#refusalOf(path, rank) : overloaded(overLimit);
    if (refusal !== undefined) {
      call.fail(this.#counted(refusal));
    } else if (isTooLarge(stream.metadata)) {
      const details = `the metadata of a call may have ${metadataKeysMax} keys and ${metadataBytesMax} bytes`;
      call.refuse({ code: status.RESOURCE_EXHAUSTED, details });
    } else {
      if (rank === 'stranger') this.#addStranger(call);
      else this.#calls.set(call, call);
      stream.on('cancelled', () => this.release(call));
    }
    return !call.isFinished;
  }

  /** Starts the time limit for the request of a call. */
  awaitRequest(call: Call): void {
    call.enter('receiving');
    if (call.rank === 'stranger') this.#limitBytes(call);
  }

  /** Lets a complete request run, or refuses it and returns false. */
  admitRequest(call: Call, bytes: number): boolean {
    this.options.pacer.spend(call.caller.from);
    call.enter('running');
    if (call.rank !== 'stranger') return true;
    const bytesMax = permissionOf(call.stream.getPath()) === 'anyone' ? openRequestBytesMax : strangerBytesMax;
    if (bytes <= bytesMax) return true;
    const details = `message larger than max (${bytes} vs ${bytesMax})`;
    call.refuse({ code: status.RESOURCE_EXHAUSTED, details });
    return false;
  }

  /** Runs an admitted request when the pacer allows it, unless its call has ended by then. */
  paceRequest(call: Call, run: () => void): void {
    this.options.pacer.runOrDefer(() => call.isFinished || call.stream.cancelled || run(), call.caller.from);
  }

  /** Reports each message of a stream of requests to the pacer. */
  meterStream(call: Call): void {
    if (call.rank === 'stranger') this.#awaitHello(call);
    if (call.rank === 'stranger' || call.rank === 'peer') return;
    call.enter('streaming');
    call.stream.on('data', () => this.options.pacer.spend(call.caller.from));
  }

  /** Stops counting a call. */
  release(call: Call): void {
    if (call.rank !== 'stranger') this.#calls.delete(call);
    else for (const calls of [this.#strangers, this.#logins]) calls.delete(call);
  }

  /** Closes the connection of a call. */
  disconnect(call: Call, reason: string): void {
    this.release(call);
    this.options.disconnect(call.caller.from, reason);
  }

  /** Checked again just before a read, because many small requests can have large responses. */
  refusalOfRead(): RaftctlError | undefined {
    return this.#isMemoryFull ? this.#counted(this.#errors.memoryFull) : undefined;
  }

  /** For a message of a stream that stands for single writes. It is refused when they would be. */
  refusalOfWrites(): RaftctlError | undefined {
    const refusal = this.#refusalOfData();
    return refusal && this.#counted(refusal);
  }

  /** Resolves when all calls except streams of requests are answered, or after the timeout. */
  async untilAnswered(timeoutMs: number): Promise<void> {
    const isAnswered = () => [...this.#calls.values()].every(({ phase }) => phase === 'streaming');
    await poll(isAnswered, { intervalMs: 5, timeoutMs });
  }

  #refusalOf(path: string, rank: Rank): RaftctlError | undefined {
    if (rank === 'stranger') return undefined;
    const { callsMax, adminCalls } = this.limits;
    if (this.#calls.size >= callsMax + (rank === 'admin' ? adminCalls : 0)) return this.#errors.tooMany;
    const refusal = this.#refusalOfData();
    return refusal && isDataMethod(path) ? refusal : undefined;
  }

  #refusalOfData(): RaftctlError | undefined {
    if (this.#isMemoryFull) return this.#errors.memoryFull;
    return this.options.pacer.isRefusing ? this.#errors.tooFast : undefined;
  }

  #counted(refusal: RaftctlError): RaftctlError {
    this.options.onRefused(refusal.message);
    return refusal;
  }

  /** At the limit an old call is evicted, so that the health check of a load balancer is always answered. */
  #addStranger(call: Call): void {
    const isAuthenticated = this.options.strangerBytes(call.caller.from) === undefined;
    const calls = isAuthenticated ? this.#logins : this.#strangers;
    const oldest =
      calls.size < this.limits[isAuthenticated ? 'loginsMax' : 'strangerCallsMax'] ? undefined : calls.next();
    if (oldest !== undefined) {
      this.release(oldest);
      if (isAuthenticated) oldest.fail(this.#errors.tooSlow);
      else this.disconnect(oldest, 'too many unauthenticated calls are open');
    }
    calls.add(call, hostOf(call.caller.from));
  }

  /**
   * grpc-js has one size limit for all methods, and keeps a partial message until the caller closes its stream. So a
   * stranger is disconnected if its socket delivers too much, or if its call ends before the request is complete.
   */
  #limitBytes(call: Call): void {
    const { stream, caller } = call;
    const before = this.options.strangerBytes(caller.from);
    if (before === undefined) return;
    const timer = setTimeout(() => {
      const bytes = this.options.strangerBytes(caller.from);
      if (bytes === undefined || stream.readableEnded || call.phase === 'streaming') return;
      if (bytes - before > strangerBytesMax) this.disconnect(call, 'its request is too large');
      else if (stream.cancelled) this.disconnect(call, 'its request is incomplete');
      else timer.refresh();
    }, strangerCheckMs).unref();
  }

  /**
   * A new node does not know its peers as members yet. Their streams have the limits of strangers until the transport
   * accepts the first message. If the transport refuses it, the call has ended by the end of the turn.
   */
  #awaitHello(call: Call): void {
    const { stream, caller } = call;
    this.awaitRequest(call);
    stream.once('data', async () => {
      call.enter('streaming');
      await nextTurn();
      this.release(call);
      if (!stream.cancelled) this.options.onCall(caller.from, 'peer', stream.getPath());
      await pause(this.limits.strangerRequestMs, undefined, { ref: false });
      if (this.options.strangerBytes(caller.from) !== undefined) this.disconnect(call, 'its hello was refused');
    });
  }

  #sweep(): void {
    const { limits } = this;
    const isFull = this.#checkMemory();
    this.#isMemoryFull = isFull;
    for (const call of [...this.#strangers, ...this.#logins])
      this.#expire(call, limits.strangerRequestMs, limits.shortUnreadMs);
    this.options.expirePartialMessages?.(isFull ? limits.strangerRequestMs : limits.requestMs);
    for (const from of this.largeResponses.stalled())
      this.options.disconnect(from, 'it does not read a large response, and other reads need the memory');
    let arrivals = 0;
    for (const call of this.#calls.values()) {
      this.#expire(call, limits.requestMs, isFull ? limits.shortUnreadMs : limits.unreadMs);
      // The small request of an admin may merely be a moment later than its headers.
      if (call.rank === 'admin' && performance.now() - call.phaseSinceMs < limits.strangerRequestMs) continue;
      if (isFull && call.phase === 'receiving' && ++arrivals > limits.arrivalsWhenFullMax) {
        call.fail(this.#counted(this.#errors.memoryFull));
      }
    }
    if (this.openCalls > 0 || isFull) return;
    clearInterval(this.#sweeper);
    this.#sweeper = undefined;
  }

  /**
   * Whether memory is full. V8 collects garbage only as calls allocate more, so refusing them would keep it full. The
   * limit therefore leaves room above known garbage, and at most doubles for that.
   */
  #checkMemory(): boolean {
    const { harmlessCallsMax, messageMemoryMax: bytesMax } = this.limits;
    const isHarmless = this.openCalls <= harmlessCallsMax;
    if (isHarmless && !this.#isMemoryFull) return false;
    const allBytes = this.options.messageMemory();
    this.#foreignBytes = Math.min(this.#foreignBytes, allBytes);
    const bytes = allBytes - this.#foreignBytes;
    const hasDrained = this.#isMemoryFull && this.#unaryCalls() <= harmlessCallsMax;
    this.#garbageBytes = hasDrained ? bytes : Math.min(this.#garbageBytes, bytes);
    return !isHarmless && bytes > Math.max(bytesMax, Math.min(this.#garbageBytes + bytesMax / 3, 2 * bytesMax));
  }

  #unaryCalls(): number {
    const calls = [...this.#calls.values(), ...this.#strangers, ...this.#logins];
    return calls.filter(({ hasOneResponse, phase }) => hasOneResponse && phase !== 'streaming').length;
  }

  #expire(call: Call, requestMs: number, unreadMs: number): void {
    const ageMs = performance.now() - call.phaseSinceMs;
    // Open streams have their own timer, `Call.stallMs`. It is too long while memory is full.
    const mustRead = call.isFinished || (this.#isMemoryFull && call.rank === 'client');
    if (call.phase === 'receiving' && ageMs >= requestMs) call.fail(this.#errors.tooSlow);
    // A status would not reach a caller that does not read.
    else if (mustRead && call.unreadMs >= unreadMs)
      this.disconnect(call, `it has not read a response in ${unreadMs / 1000} s`);
  }
}

/** The rank of a call. @param path such as `/raftctl.v1.KvService/Get` */
export function rankOf(path: string, caller: Caller, callers: Callers): Rank {
  const { role } = caller;
  const isTransport = path.startsWith('/raftctl.v1.TransportService/');
  const permission = permissionOf(path);
  // Without TLS, members cannot be told from other callers.
  const isOpen = permission === 'node' && callers.clusterId === undefined;
  const isStranger = callers.isStranger(caller);
  if (permission === 'anyone' || (isStranger && !isOpen)) return 'stranger';
  if (isTransport && (isOpen || role === 'node')) return 'peer';
  return isStranger || role === 'viewer' || role === 'operator' || isDataMethod(path) ? 'client' : 'admin';
}

/** Only these calls show that a connection belongs to an admin with a password, or to a member without TLS. */
function needsNoSlot(path: string): boolean {
  return path === '/etcdserverpb.Auth/Authenticate' || permissionOf(path) === 'node';
}

/** Only these methods are shed under load. Operators need the others to see what is going on. */
function isDataMethod(path: string): boolean {
  return /^\/(?:raftctl\.v1\.(?:Kv|Register|Proposal)Service|etcdserverpb\.(?:KV|Watch|Lease)|v3\w+pb\.\w+)\//.test(
    path,
  );
}

function isTooLarge(metadata: Metadata): boolean {
  const keys = Object.keys(metadata.getMap());
  let bytes = 0;
  for (const key of keys) for (const value of metadata.get(key)) bytes += key.length + value.length;
  return keys.length > metadataKeysMax || bytes > metadataBytesMax;
}
