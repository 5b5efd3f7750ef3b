import {
  type ChannelCredentials,
  Client,
  type ClientDuplexStream,
  connectivityState,
  credentials,
  type ClientOptions as GrpcOptions,
  Metadata,
  type ServiceError,
} from '@grpc/grpc-js';
import { isLocalAddress } from '../base/address.js';
import { RaftctlError } from '../base/errors.js';
import type { Random } from '../base/random.js';
import type { Directory } from './directory.js';
import { type FailedCall, fromStatus, nodeVerification } from './status-error.js';

/** A call as the generated code describes it. */
export interface Method<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}

const messageBytesMax = 16 * 1024 * 1024;

/** Back after a restart within half a second, and a node that hangs is noticed within six seconds while a call waits for it. */
const channelOptions: GrpcOptions = {
  'grpc.keepalive_time_ms': 2000,
  'grpc.keepalive_timeout_ms': 4000,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.min_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 500,
  'grpc.max_receive_message_length': messageBytesMax,
  'grpc.max_send_message_length': messageBytesMax,
  // Which call is repeated, where and as what, is decided in this room alone.
  'grpc.enable_retries': 0,
  'grpc.enable_http_proxy': 0,
  'grpc.enable_channelz': 0,
};

/**
 * The client's deadlines are by `performance.now()`, which cannot be set back. gRPC takes them by the wall clock and sets its timer at once: a
 * deadline that is converted for each call does not follow the wall clock.
 */
function toWallClock(deadlineMs: number): number {
  return Date.now() + deadlineMs - performance.now();
}

/** One node's address and the channel to it. Every failure comes out as a `RaftctlError`. */
export class Connection {
  readonly #client: Client;
  readonly #secured: boolean;
  readonly #token: string | undefined;

  constructor(
    readonly address: string,
    settings: Settings,
    directory: Directory,
  ) {
    const security = securityOf(address, settings, directory);
    this.#secured = security !== undefined;
    this.#token = settings.token;
    if (this.#token !== undefined && !this.#secured) refusePlainText(address, settings);
    const name = settings.tls?.serverName;
    this.#client = new Client(address, security ?? credentials.createInsecure(), {
      ...channelOptions,
      ...(settings.shareConnections ? {} : { 'grpc.use_local_subchannel_pool': 1 }),
      ...(name === undefined ? {} : { 'grpc.ssl_target_name_override': name, 'grpc.default_authority': name }),
    });
  }

  /**
   * Waits until the channel is connected, or is known not to connect; the next call then says why. Without this a call to a machine that is
   * silent would wait out the deadline of the whole call.
   * @throws RaftctlError E_CONN_TIMEOUT when `deadlineMs` has passed; nothing was sent
   */
  async settle(deadlineMs: number): Promise<void> {
    const channel = this.#client.getChannel();
    for (;;) {
      const state = channel.getConnectivityState(true);
      if (state !== connectivityState.IDLE && state !== connectivityState.CONNECTING) return;
      const passed = await new Promise<boolean>((resolve) => {
        channel.watchConnectivityState(state, toWallClock(deadlineMs), (error) => resolve(error !== undefined));
      });
      if (!passed) continue;
      throw new RaftctlError('E_CONN_TIMEOUT', `no answer from ${this.address} in time`, { retryable: true });
    }
  }

  /** One request, one answer, or an error when `deadlineMs` (by `performance.now()`) has passed. */
  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    deadlineMs: number,
    signal?: AbortSignal,
  ): Promise<Response> {
    const { path, requestSerialize, responseDeserialize } = method;
    return new Promise((resolve, reject) => {
      const call = this.#client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        this.#metadata(),
        { deadline: toWallClock(deadlineMs) },
        (error, response) => {
          signal?.removeEventListener('abort', cancel);
          if (error !== null) reject(fromStatus(error, this.#failed(path)));
          else resolve(response as Response);
        },
      );
      const cancel = () => call.cancel();
      signal?.addEventListener('abort', cancel, { once: true });
      if (signal?.aborted) cancel();
    });
  }

  /** One request, many answers; ends quietly when the signal is aborted. */
  async *serverStream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    deadlineMs: number,
    signal?: AbortSignal,
  ): AsyncGenerator<Response> {
    const { path, requestSerialize, responseDeserialize } = method;
    const call = this.#client.makeServerStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
      this.#metadata(),
      { deadline: toWallClock(deadlineMs) },
    );
    const cancel = () => call.cancel();
    signal?.addEventListener('abort', cancel, { once: true });
    try {
      for await (const response of call) yield response as Response;
    } catch (error) {
      if (signal?.aborted) return;
      throw this.failure(error as ServiceError, path);
    } finally {
      signal?.removeEventListener('abort', cancel);
      call.cancel();
    }
  }

  /** Many requests, many answers; failures come as `error` events, and `failure` explains them. */
  duplex<Request, Response>(method: Method<Request, Response>): ClientDuplexStream<Request, Response> {
    return this.#client.makeBidiStreamRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      this.#metadata(),
      {},
    );
  }

  /** The error to show for what the channel said. */
  failure(error: ServiceError, path: string) {
    return fromStatus(error, this.#failed(path));
  }

  close(): void {
    this.#client.close();
  }

  #metadata(): Metadata {
    const metadata = new Metadata();
    if (this.#token !== undefined) metadata.set('authorization', `Bearer ${this.#token}`);
    return metadata;
  }

  #failed(path: string): FailedCall {
    return { address: this.address, path, secured: this.#secured };
  }
}

/** One connection for each address, made when it is first asked for. */
export class Connections {
  readonly #byAddress = new Map<string, Connection>();

  constructor(
    private readonly settings: Settings,
    private readonly directory: Directory,
  ) {}

  to(address: string): Connection {
    const known = this.#byAddress.get(address);
    if (known !== undefined) return known;
    const connection = new Connection(address, this.settings, this.directory);
    this.#byAddress.set(address, connection);
    return connection;
  }

  close(): void {
    for (const connection of this.#byAddress.values()) connection.close();
    this.#byAddress.clear();
  }
}

/** Undefined for plain text: where it was asked for, or where nothing leaves this machine. */
function securityOf(address: string, settings: Settings, directory: Directory): ChannelCredentials | undefined {
  const { tls, insecure, token } = settings;
  if (insecure || (tls === undefined && isLocalAddress(address))) return undefined;
  const bytes = (part: Uint8Array | undefined) => (part === undefined ? null : Buffer.from(part));
  const verification = token === undefined ? undefined : nodeVerification(address, directory);
  return credentials.createSsl(bytes(tls?.ca), bytes(tls?.key), bytes(tls?.cert), verification);
}

/** On this machine, another user may have the port of a node that is down. @throws RaftctlError E_TLS_REQUIRED */
function refusePlainText(address: string, { insecure }: Settings): void {
  if (insecure && isLocalAddress(address)) return;
  const others = isLocalAddress(address) ? '; --insecure sends it all the same' : '';
  throw new RaftctlError('E_TLS_REQUIRED', `a token is not sent to ${address} in plain text`, {
    hint: `secure the connection with --cacert FILE${others}`,
  });
}

/** Certificates of a connection, each as the bytes of a PEM file. */
export interface TlsOptions {
  /** Authorities that the nodes' certificates must come from; left out, those that the machine trusts. */
  readonly ca?: Uint8Array;
  /** What this client shows the nodes; both or neither. */
  readonly cert?: Uint8Array;
  readonly key?: Uint8Array;
  /** Name to expect in the nodes' certificates instead of the host that is dialled. */
  readonly serverName?: string;
}

/** What a client is made with; only the endpoints are needed. */
export interface ClientOptions {
  /** Addresses to find the cluster by: `host:port`, `[v6]:port` or `unix:path`. Any one live node is enough. */
  readonly endpoints: readonly string[];
  /** Longest time for one call with all its retries, in milliseconds. Default: 10 000. */
  readonly timeoutMs?: number;
  /** Longest time for one address when looking around, in milliseconds. Default: 2000. */
  readonly dialTimeoutMs?: number;
  /** Given: every connection is secured. Left out: those that leave this machine are, unless `insecure` is set. */
  readonly tls?: TlsOptions;
  /** Token that says who this client is, instead of a certificate. Never sent in plain text beyond this machine. */
  readonly token?: string;
  /** Plain text to all addresses. */
  readonly insecure?: boolean;
  /** Refuse to talk to a cluster with another id. */
  readonly clusterId?: string;
  /** Ask just this node, and do not go on to the leader. */
  readonly node?: number;
  /** Whether to talk to members that the cluster names, beside the endpoints. Default: true. */
  readonly discover?: boolean;
  /** Whether other clients of this process may use its connections; a node takes only so many calls at once of one connection. Default: true. */
  readonly shareConnections?: boolean;
  /** A second client with the same id, and the same first proposal, repeats the first one's proposals. 1 to 64 bytes; default: a random UUID. */
  readonly clientId?: string;
  /** Told before each new attempt, why the last one failed. */
  readonly onRetry?: (error: RaftctlError) => void;
  /** Where the jitter of the pauses comes from. */
  readonly random?: Random;
}

/** Options with every default in its place. */
export type Settings = Required<Omit<ClientOptions, 'tls' | 'token' | 'clusterId' | 'node' | 'onRetry' | 'clientId'>> &
  Pick<ClientOptions, 'tls' | 'token' | 'clusterId' | 'node' | 'onRetry'>;

/** Longest time for one call, unless the caller says otherwise. */
export const defaultTimeoutMs = 10_000;
/** Longest time for one address when looking around, unless the caller says otherwise; also the most it is given. */
export const defaultDialTimeoutMs = 2000;

/** Puts the defaults in. */
export function toSettings(options: ClientOptions): Settings {
  return {
    timeoutMs: defaultTimeoutMs,
    insecure: false,
    discover: true,
    shareConnections: true,
    random: Math.random,
    ...options,
    dialTimeoutMs: Math.min(options.dialTimeoutMs ?? defaultDialTimeoutMs, defaultDialTimeoutMs),
  };
}
