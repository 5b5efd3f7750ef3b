import { setTimeout as pause } from 'node:timers/promises';
import {
  type MethodDefinition,
  type Server,
  type ServiceDefinition,
  type sendUnaryData,
  status,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { assert } from '../../base/assert.js';
import { overloaded, RaftctlError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { clusterIdKey, permissionOf } from '../../base/permissions.js';
import { QuietLog } from '../../base/quiet-log.js';
import type { MethodTraffic } from '../../gen/raftctl/v1/cluster.js';
import type { MessageInput } from '../../wire/index.js';
import { authorize, type Denial, denialOf } from '../callers/authorization.js';
import type { Callers } from '../callers/callers.js';
import { type Admission, rankOf } from './admission.js';
import { Call, type CallObserver, type CallStream, type StatusOf } from './call.js';
import { callerError, stopping, toStatus } from './error-status.js';
import type { Effect, Handler, Handlers } from './handler.js';
import { ReadTurns } from './read-turns.js';
import { decodeRequest } from './request-checks.js';

export const defaultCallLimits = {
  /** Timeout of a unary call without a deadline. */
  unaryDefaultMs: 10_000,
  /** Longest timeout of a unary call. */
  unaryMaxMs: 60_000,
  /** How long the caller of a stream may read nothing. */
  streamStallMs: 60_000,
  /** Open streams: watches, snapshot downloads, proposal streams. */
  streamsMax: 4096,
  /** Calls that wait for a lock or an election, and their requests. They leave room for the calls that end the waits. */
  waitsMax: 2048,
  waitBytesMax: 16 * 1024 * 1024,
};

/** Further streams for admins and members, so that watchers cannot block a change, a backup or forwarded writes. */
const adminStreams = 64;

const notOneMessage = { code: status.UNIMPLEMENTED, details: 'the call must carry one whole request message' };

const ownStatus: StatusOf = (error, { role }) =>
  toStatus(error, error.code === 'E_PERMISSION' && role === undefined ? status.UNAUTHENTICATED : undefined);

interface DispatcherOptions {
  readonly logger: Logger;
  readonly callers: Callers;
  readonly admission: Admission;
  /** Empty until the node is a member. */
  readonly clusterId?: () => string;
  /** Called once for each method. Calls that reach a plain handler are not observed. */
  readonly observerOf?: (method: Method) => CallObserver | undefined;
}

type Method = MethodDefinition<unknown, unknown>;
type AnyHandler = Handler<unknown, never>;
type Respond = sendUnaryData<unknown> | undefined;

/** A registered method, and the wrapper that begins its calls. */
interface Entry {
  readonly method: Method;
  begin(stream: CallStream, respond: Respond): void;
}

/**
 * Registers services with grpc-js, with one wrapper around every handler: authorization, admission, deadline, errors.
 *
 * grpc-js calls a unary handler only after it has buffered the whole request. So every method is registered as if it
 * took a stream of requests, which is the same on the wire. The wrapper then runs when the headers arrive, and can
 * refuse a call before its message is read. Interceptors could do the same, but they cost far more.
 */
export class Dispatcher {
  /** Open streams of authenticated callers. The health service limits and ends its own. */
  readonly #streams = new Map<Call, AnyHandler>();
  /** Open waits, each with the size of its request. */
  readonly #waits = new Map<Call, number>();
  #waitBytes = 0;
  readonly #traffic: MethodTraffic[] = [];
  readonly #entries = new Map<string, Entry>();
  readonly #readTurns: ReadTurns;
  readonly #quietLog: QuietLog;
  /**
   * Keeps one call alive, because V8 chooses the layout of a class from its first few instances. If a garbage
   * collection frees them all, every later call and HTTP/2 stream becomes a slow hash table.
   */
  #firstCall: Call | undefined;

  constructor(
    private readonly server: Server,
    private readonly options: DispatcherOptions,
    readonly limits = defaultCallLimits,
  ) {
    this.#readTurns = new ReadTurns(() => options.admission.refusalOfRead());
    this.#quietLog = new QuietLog(options.logger, () => performance.now());
  }

  /** Registers a service whose handlers are made with handler.ts. */
  add<Service extends ServiceDefinition>(service: Service, handlers: Handlers<Service>, statusOf = ownStatus): void {
    for (const [name, method] of Object.entries(service)) {
      const handler = handlers[name] as AnyHandler;
      this.#register({ ...method, requestDeserialize: (bytes) => bytes }, statusOf, (call) => {
        if (method.requestStream) void this.#run(call, method, handler);
        else this.#receive(call, (message) => this.#run(call, method, handler, message));
      });
    }
  }

  /** Registers the transport's plain grpc-js handlers, which read streams of requests. */
  addService(service: ServiceDefinition, implementation: UntypedServiceImplementation): void {
    for (const [name, method] of Object.entries(service)) {
      assert(method.requestStream, 'a plain handler reads its own requests');
      const handle = implementation[name] as (stream: unknown, respond: Respond) => void;
      this.#register(method, ownStatus, (call, respond) => {
        handle(call.stream, respond);
        this.options.admission.meterStream(call);
      });
    }
  }

  /** For calls that do not arrive through grpc-js. Their streams must emit `cancelled` at the end of every call. */
  entryOf(path: string): Entry | undefined {
    return this.#entries.get(path);
  }

  refusalOfWrites(): RaftctlError | undefined {
    return this.options.admission.refusalOfWrites();
  }

  get takesTokens(): boolean {
    return this.options.callers.takesTokens;
  }

  /** Checks a token in a request. A wrong one is counted, logged and answered late, like one in the metadata. */
  async verifyToken(token: string, call: Call): Promise<boolean> {
    try {
      this.options.callers.ofToken([token], call.caller.from);
      return true;
    } catch (thrown) {
      const { error, delayMs } = denialOf(thrown);
      this.#logDenial(call, error);
      if (delayMs) await pause(delayMs, undefined, { ref: false });
      return false;
    }
  }

  /** Ends open waits and streams with E_STOPPED. */
  endStreams(which: 'watches' | 'all'): void {
    for (const call of this.#waits.keys()) call.abort(stopping());
    for (const [call, { isWatch }] of this.#streams) if (isWatch || which === 'all') call.abort(stopping());
  }

  /** Ends the streams whose tokens are no longer valid. The listener checks certificates, once for each connection. */
  endRevoked(): void {
    for (const call of [...this.#streams.keys(), ...this.#waits.keys()]) {
      if (call.caller.via === 'certificate') continue;
      const { denial } = authorize(call.stream.getPath(), call.stream, this.options.callers);
      if (denial !== undefined) call.abort(denial.error);
    }
  }

  #register(method: Method, statusOf: StatusOf, serve: (call: Call, respond: Respond) => void): void {
    const { callers, admission } = this.options;
    const observe = this.options.observerOf?.(method);
    // A status is never refused, because the client needs it to report a node of another cluster.
    const isStatus = method.path.endsWith('/GetStatus');
    const traffic = { path: method.path, calls: 0, sentBytes: 0 };
    this.#traffic.push(traffic);
    const responseSerialize = (response: unknown) => {
      const bytes = method.responseSerialize(response);
      traffic.sentBytes += bytes.length;
      return bytes;
    };
    const wrapper = (stream: CallStream, respond?: Respond) => {
      traffic.calls++;
      const { caller, denial } = authorize(method.path, stream, callers);
      const rank = rankOf(method.path, caller, callers);
      const permits = {
        ask: (isSmall = false) => (isSmall ? this.#readTurns.askSmall(call) : this.#readTurns.ask(call)),
        found: (bytes: number) => {
          admission.largeResponses.add(call, bytes);
          this.#readTurns.found(call, bytes);
        },
        untilRoom: (bytes: number) => admission.largeResponses.untilRoom(call, bytes),
      };
      const call: Call = new Call(stream, respond, caller, rank, permits, observe, statusOf);
      this.#firstCall ??= call;
      if (!admission.admit(call)) return;
      const refusal = denial ?? (isStatus ? undefined : this.#wrongCluster(stream));
      if (refusal === undefined) serve(call, respond);
      else this.#deny(call, refusal);
    };
    this.#entries.set(method.path, { method, begin: wrapper });
    this.server.addService({ method: { ...method, requestStream: true, responseSerialize } }, { method: wrapper });
  }

  /** The methods that have been called, with their totals. */
  traffic(): MethodTraffic[] {
    return this.#traffic.filter(({ calls }) => calls > 0);
  }

  /** The client has checked the cluster once, but another one may have taken the address since. */
  #wrongCluster({ metadata }: CallStream): Denial | undefined {
    const [wanted] = metadata.get(clusterIdKey);
    if (wanted === undefined) return undefined;
    const own = this.options.clusterId?.();
    if (!own || String(wanted) === own) return undefined;
    const facts = [`wanted ${wanted}`, `found  ${own}`];
    return { error: new RaftctlError('E_WRONG_CLUSTER', 'the node belongs to another cluster', { facts }) };
  }

  #logDenial(call: Call, error: RaftctlError): void {
    const { name: who, from } = call.caller;
    const method = call.stream.getPath();
    this.#quietLog.warn(`${who} ${method}`, 'call denied', { method, who, from, reason: error.message });
  }

  #deny(call: Call, { error, delayMs, disconnects }: Denial): void {
    this.#logDenial(call, error);
    if (disconnects) this.options.admission.disconnect(call, 'its certificate has expired');
    else if (delayMs) setTimeout(() => call.fail(error), delayMs).unref();
    else call.fail(error);
  }

  /** Reads the only message of a call. */
  #receive(call: Call, onMessage: (message: Buffer) => void): void {
    const { admission } = this.options;
    let message: Buffer | undefined;
    admission.awaitRequest(call);
    call.stream.on('data', (bytes: Buffer) => {
      if (message === undefined) message = bytes;
      else call.refuse(notOneMessage);
    });
    call.stream.on('end', () => {
      if (call.isFinished) return;
      const whole = message;
      message = undefined;
      if (whole === undefined) call.refuse(notOneMessage);
      else if (admission.admitRequest(call, whole.length)) admission.paceRequest(call, () => onMessage(whole));
    });
  }

  /** @param message undefined if the handler reads a stream of requests */
  async #run(call: Call, method: Method, handler: AnyHandler, message?: Buffer): Promise<void> {
    // grpc-js emits `cancelled` at the end of every call.
    call.stream.on('cancelled', () => {
      if (!call.isFinished) call.abort(cutShort(handler.effect, 'the caller has gone'));
    });
    try {
      if (handler.isWait) this.#startWait(call, handler, message?.length ?? 0);
      else if (method.responseStream) this.#startStream(call, handler);
      else this.#startUnary(call, handler);
      if (method.requestStream) this.options.admission.meterStream(call);
      // The generated decoders take a reader too, although their type in the method says otherwise.
      const decode = method.requestDeserialize as (input: MessageInput) => unknown;
      call.succeed(await handler.run(message && decodeRequest(decode, message), call));
    } catch (thrown) {
      const { logger } = this.options;
      const error = callerError(isAbort(thrown) && call.signal.aborted ? call.signal.reason : thrown, logger);
      logger.debug('call refused', { method: method.path, code: error.code, error: error.message });
      call.fail(error);
    } finally {
      if (handler.isWait) this.#endWait(call);
      else if (method.responseStream) this.#streams.delete(call);
    }
  }

  /** The timeout is 10 % shorter than the caller's (at most 100 ms), so that the caller gets our error in time. */
  #startUnary(call: Call, { effect }: AnyHandler): void {
    const { unaryDefaultMs, unaryMaxMs } = this.limits;
    const leftMs = Number.isFinite(call.deadlineMs) ? call.deadlineMs - call.phaseSinceMs : unaryDefaultMs;
    const allowedMs = Math.round(Math.max(0, Math.min(leftMs, unaryMaxMs)));
    const timeoutMs = allowedMs - Math.min(100, allowedMs / 10);
    call.abortAfter(timeoutMs, () => cutShort(effect, `no answer within ${allowedMs} ms`));
  }

  /** For calls that last as long as their caller wants. */
  #followDeadline(call: Call, { effect }: AnyHandler): void {
    call.stallMs = this.limits.streamStallMs;
    const leftMs = call.deadlineMs - performance.now();
    if (Number.isFinite(leftMs)) call.abortAfter(leftMs, () => cutShort(effect, 'the deadline has passed'));
  }

  #startWait(call: Call, handler: AnyHandler, bytes: number): void {
    const { waitsMax, waitBytesMax } = this.limits;
    if (this.#waits.size >= waitsMax || this.#waitBytes + bytes > waitBytesMax) {
      throw overloaded(`this node is at its limit of ${waitsMax} waiting calls, or of their size`);
    }
    this.#waits.set(call, bytes);
    this.#waitBytes += bytes;
    this.#followDeadline(call, handler);
    call.mayEndEarly = true;
    call.enter('streaming');
  }

  #endWait(call: Call): void {
    this.#waitBytes -= this.#waits.get(call) ?? 0;
    this.#waits.delete(call);
  }

  #startStream(call: Call, handler: AnyHandler): void {
    this.#followDeadline(call, handler);
    if (call.rank === 'stranger') {
      this.options.admission.release(call);
      return;
    }
    const isPrivileged = call.rank === 'admin' || permissionOf(call.stream.getPath()) === 'node';
    const streamsMax = this.limits.streamsMax + (isPrivileged && !handler.isWatch ? adminStreams : 0);
    if (this.#streams.size >= streamsMax) throw overloaded(`this node is at its limit of ${streamsMax} open streams`);
    this.#streams.set(call, handler);
  }
}

/** The relay and Node's timers and events report an abort with an error that says less than the signal's reason. */
function isAbort(thrown: unknown): boolean {
  if (thrown instanceof RaftctlError) return thrown.code === 'E_ABORTED' && thrown.cause !== undefined;
  return thrown instanceof Error && thrown.name === 'AbortError';
}

function cutShort(effect: Effect, why: string): RaftctlError {
  return effect === 'reads'
    ? new RaftctlError('E_CONN_TIMEOUT', why, { retryable: true })
    : new RaftctlError('E_OUTCOME_UNKNOWN', `${why}; the change may or may not be made`, { changed: 'unknown' });
}
