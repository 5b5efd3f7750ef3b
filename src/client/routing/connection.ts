import type { EventEmitter } from 'node:events';
import type { SecureContext } from 'node:tls';
import type { ChannelOptions, ClientDuplexStream, ClientReadableStream, ServiceError } from '@grpc/grpc-js';
import { Client, connectivityState, Metadata } from '@grpc/grpc-js';
import { isLocalAddress, parseAddress } from '../../base/address.js';
import { identityIn } from '../../base/certificate-identity.js';
import { RaftctlError } from '../../base/errors.js';
import { TIMEOUT_MS_MAX } from '../../base/limits.js';
import { clusterIdKey, originKeys } from '../../base/permissions.js';
import { onAbort } from '../../base/until-aborted.js';
import { AuthServiceService } from '../../gen/raftctl/v1/auth.js';
import { channelOptions, codecOf, type Method, pingTimeoutMs } from '../../rpc/channels.js';
import { downloadOptions, whileServerAnswers } from '../../rpc/download.js';
import { fromStatus, timeoutError, tokenWithheld } from '../../rpc/status-error.js';
import type { TlsOptions } from '../../rpc/tls.js';
import { expectedName, nodeContext, plainText, tlsSecurity } from '../../rpc/tls.js';
import type { Directory } from './directory.js';
import type { Settings } from './options.js';
import { OwnSockets } from './sockets.js';
import { GuardedToken, type TokenGuard, type Witness } from './token-guard.js';

/** A request of this size gets a second connection, so that small calls and lease renewals do not wait for it. */
export const largeBytesMin = 64 * 1024;

interface Cancellable {
  cancel(): void;
}

/** The gRPC channel to one node. Converts every failure to a `RaftctlError`. */
export class Connection {
  /** The total size of the responses to unary calls. */
  receivedBytes = 0;
  #client: Client;
  /** Undefined for plain text. */
  #tls: { readonly context: SecureContext; readonly name: string } | undefined;
  /** The channels whose server must not get the token, and the latest reason. */
  readonly #refused = new WeakSet<Client>();
  #refusal: RaftctlError | undefined;
  /** Whether the channel was created with earlier credentials. */
  #isOutdated = false;
  /** When the channel was created, or last seen connected. */
  #freshMs = performance.now();
  readonly #secured: boolean;
  readonly #metadata = new Metadata();
  /** The unary calls in flight. grpc-js lets them continue after the channel is closed. */
  readonly #calls = new Set<Cancellable>();
  /** The open streams, and the calls that wait for the channel to connect. */
  readonly #waits = new Set<Cancellable>();
  readonly #sockets: OwnSockets;
  /** Carries the large requests. Created for the first one. */
  #large: Connection | undefined;

  constructor(
    readonly address: string,
    private settings: Settings,
    private readonly directory: Directory,
    private readonly guard: TokenGuard,
  ) {
    const { tls, insecure, token, origin } = settings;
    this.#sockets = new OwnSockets(parseAddress(address)?.port);
    this.#secured = !insecure && (tls !== undefined || !isLocalAddress(address));
    if (token !== undefined && this.#secured) guard.start();
    if (token !== undefined && !this.#secured) {
      checkPlainTextToken(address, settings);
      this.#metadata.set('authorization', `Bearer ${token}`);
    }
    if (origin !== undefined) {
      this.#metadata.set(originKeys.user, Buffer.from(origin.user));
      this.#metadata.set(originKeys.command, Buffer.from(origin.command));
    }
    if (this.#secured) this.#tls = { context: nodeContext(tls), name: expectedName(address, tls) };
    this.#client = this.#dial();
  }

  /** Uses these credentials for the next connection. An open one stays. */
  useTls(tls: TlsOptions): void {
    if (this.#secured) {
      this.settings = { ...this.settings, tls };
      this.#tls = { context: nodeContext(tls), name: expectedName(this.address, tls) };
    }
    this.#isOutdated = true;
    this.#large?.useTls(tls);
  }

  #dial(options?: ChannelOptions): Client {
    const { address, settings } = this;
    const tls = this.#tls;
    const onRefused = (refusal: RaftctlError) => {
      this.#refused.add(client);
      this.#refusal = refusal;
    };
    const token =
      tls && settings.token !== undefined
        ? new GuardedToken(address, settings.token, this.guard, onRefused)
        : undefined;
    const security = tls === undefined ? plainText : tlsSecurity(tls.context, tls.name, { check: token?.check });
    const client: Client = new Client(
      address,
      token ? security.credentials.compose(token.credentials) : security.credentials,
      {
        ...channelOptions,
        'grpc.keepalive_timeout_ms': Math.min(Math.max(pingTimeoutMs, 2 * settings.dialTimeoutMs), TIMEOUT_MS_MAX),
        ...(settings.tls?.serverName ? { 'grpc.default_authority': settings.tls.serverName } : {}),
        ...options,
        ...security.options,
      },
    );
    return client;
  }

  /** Names the client's cluster as soon as it is known, because another cluster may take the address later. */
  get #headers(): Metadata {
    const { clusterId } = this.directory;
    if (clusterId !== undefined && this.#metadata.get(clusterIdKey).length === 0) {
      this.#metadata.set(clusterIdKey, Buffer.from(clusterId));
    }
    return this.#metadata;
  }

  /**
   * Replaces a channel that stays unconnected. grpc-js waits minutes for a silent address, such as that of a deleted
   * container or a cut-off region. Meanwhile it does not resolve the name again, and TCP retries ever more rarely.
   * Also replaces a channel whose server was refused the token, because it may become a member, or be replaced.
   */
  #current(): Client {
    const state = this.#client.getChannel().getConnectivityState(false);
    const nowMs = performance.now();
    const isDue = this.#isOutdated || nowMs - this.#freshMs > 2 * this.settings.dialTimeoutMs;
    const isRefused = this.#refused.has(this.#client);
    if (state === connectivityState.READY && !isRefused) {
      this.#freshMs = nowMs;
    } else if (state !== connectivityState.SHUTDOWN && (isDue || isRefused)) {
      this.#client.close();
      this.#client = this.#dial();
      this.#isOutdated = false;
      this.#freshMs = nowMs;
    }
    if (state !== connectivityState.READY || isRefused) this.#connect(this.#client);
    return this.#client;
  }

  /** Begins to connect, if the channel is idle. */
  #connect(client: Client): connectivityState {
    return this.#sockets.dial(() => client.getChannel().getConnectivityState(true));
  }

  /**
   * Waits until the channel has connected or failed. Otherwise a silent machine would use up the whole call timeout.
   * @throws RaftctlError E_CONN_TIMEOUT; nothing was sent
   */
  async settle(deadlineMs: number, client?: Client): Promise<void> {
    for (;;) {
      const current = client ?? this.#current();
      const [channel, state] = [current.getChannel(), this.#connect(current)];
      if (state !== connectivityState.IDLE && state !== connectivityState.CONNECTING) return;
      const { promise, resolve } = Promise.withResolvers<boolean>();
      const wait = { cancel: () => resolve(true) };
      channel.watchConnectivityState(state, toWallClock(deadlineMs), (error) => resolve(error !== undefined));
      this.#waits.add(wait);
      const expired = await promise;
      this.#waits.delete(wait);
      if (expired) throw timeoutError(this.address, 'no');
    }
  }

  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    deadlineMs: number,
    signal?: AbortSignal,
  ): Promise<Response> {
    const bytes = method.requestSerialize(request);
    if (bytes.length < largeBytesMin) return this.#unary(method, bytes, deadlineMs, signal);
    this.#large ??= new Connection(this.address, this.settings, this.directory, this.guard);
    const large = this.#large;
    const dialDeadlineMs = Math.min(deadlineMs, performance.now() + this.settings.dialTimeoutMs);
    return large.settle(dialDeadlineMs).then(() => {
      signal?.throwIfAborted();
      return large.#unary(method, bytes, deadlineMs, signal);
    });
  }

  #unary<Response>(
    method: Method<never, Response>,
    request: Buffer,
    deadlineMs: number,
    signal?: AbortSignal,
  ): Promise<Response> {
    const options = { deadline: toWallClock(deadlineMs) };
    const deserialize = (bytes: Buffer) => {
      this.receivedBytes += bytes.length;
      return method.responseDeserialize(bytes);
    };
    return new Promise((resolve, reject) => {
      const call = this.#current().makeUnaryRequest(
        method.path,
        (bytes: Buffer) => bytes,
        deserialize,
        request,
        this.#headers,
        options,
        (error, response) => {
          this.#calls.delete(call);
          ignoreSignal();
          if (error !== null) reject(this.failure(error, method.path, deadlineMs));
          else resolve(response as Response);
        },
      );
      this.#calls.add(call);
      const cancel = () => call.cancel();
      const ignoreSignal = onAbort(signal, cancel);
      if (signal?.aborted) cancel();
    });
  }

  /** Asks for the members, without the token. Undefined if no node is reached. Never rejects. */
  askMemberIds(deadlineMs: number): Promise<Witness | undefined> {
    const [codec, options] = [codecOf(AuthServiceService.getMemberIds), { deadline: toWallClock(deadlineMs) }];
    return new Promise((resolve) => {
      const call = this.#current().makeUnaryRequest(...codec, {}, options, (_, report) => {
        this.#calls.delete(call);
        const server = identityIn(call.getAuthContext()?.sslPeerCertificate?.subjectaltname);
        resolve(server?.kind === 'node' ? { ...server, address: this.address, report } : undefined);
      });
      this.#calls.add(call);
    });
  }

  /** Ends without an error if the signal is aborted. */
  async *serverStream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    deadlineMs: number,
    signal?: AbortSignal,
  ): AsyncGenerator<Response> {
    if (signal?.aborted) return;
    const options = { deadline: toWallClock(deadlineMs) };
    const call = this.#current().makeServerStreamRequest(...codecOf(method), request, this.#headers, options);
    yield* this.#responses(this.#track(call), method.path, deadlineMs, signal);
  }

  /** As `serverStream`, for much data. It has no deadline, and its own connection, so that it delays no other call. */
  async *download<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    signal?: AbortSignal,
  ): AsyncGenerator<Response> {
    if (signal?.aborted) return;
    const client = this.#dial(downloadOptions);
    try {
      await this.settle(performance.now() + this.settings.timeoutMs, client);
      if (signal?.aborted) return;
      const call = client.makeServerStreamRequest(...codecOf(method), request, this.#headers);
      const messages = whileServerAnswers<Response>(call, () => this.#dial());
      yield* this.#responses(call, method.path, Infinity, signal, messages);
    } finally {
      client.close();
    }
  }

  #track<Stream extends Cancellable & EventEmitter>(stream: Stream): Stream {
    this.#waits.add(stream);
    return stream.once('status', () => this.#waits.delete(stream));
  }

  /** Reads a stream, and cancels it at the end. Ends without an error if the signal is aborted. */
  async *#responses<Response>(
    call: ClientReadableStream<Response>,
    path: string,
    deadlineMs: number,
    signal?: AbortSignal,
    messages: AsyncIterable<Response> = call,
  ) {
    const cancel = () => call.cancel();
    signal?.addEventListener('abort', cancel, { once: true });
    try {
      yield* messages;
    } catch (error) {
      if (!signal?.aborted) throw this.failure(error as ServiceError, path, deadlineMs);
    } finally {
      signal?.removeEventListener('abort', cancel);
      call.cancel();
    }
  }

  /** The caller converts the stream's `error` events with `failure`. */
  duplex<Request, Response>(
    method: Method<Request, Response>,
    headers: Readonly<Record<string, string>> = {},
  ): ClientDuplexStream<Request, Response> {
    const metadata = this.#headers.clone();
    for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
    return this.#track(this.#current().makeBidiStreamRequest(...codecOf(method), metadata, {}));
  }

  failure(error: ServiceError, path: string, deadlineMs?: number): RaftctlError {
    if (this.#refusal !== undefined && error.details?.endsWith(tokenWithheld)) return this.#refusal;
    return fromStatus(error, { address: this.address, path, secured: this.#secured, deadlineMs });
  }

  /** Fails all calls and streams except downloads, as if the connection had broken. */
  interrupt(): void {
    for (const call of [...this.#calls, ...this.#waits]) call.cancel();
    this.#large?.interrupt();
  }

  close(): void {
    for (const call of this.#calls) call.cancel();
    this.#client.close();
    this.#sockets.end();
    this.#large?.close();
  }
}

/** gRPC takes wall-clock deadlines, but starts its timer at once. Converting per call makes clock jumps harmless. */
function toWallClock(deadlineMs: number): number {
  return deadlineMs === Infinity ? Infinity : Date.now() + Math.min(deadlineMs - performance.now(), TIMEOUT_MS_MAX);
}

/** Even a local address needs `insecure`: another user could listen on the port of a stopped node. */
function checkPlainTextToken(address: string, { insecure }: Settings): void {
  if (insecure && isLocalAddress(address)) return;
  const override = isLocalAddress(address) ? '; --insecure sends it anyway' : '';
  throw new RaftctlError('E_TLS_REQUIRED', `a token is not sent to ${address} in plain text`, {
    hint: `secure the connection with --cacert FILE${override}`,
  });
}
