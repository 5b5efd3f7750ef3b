import { type ChannelOptions, Client, Metadata, type ServiceError } from '@grpc/grpc-js';
import { normalizeAddress } from '../base/address.js';
import { RaftctlError } from '../base/errors.js';
import type { TlsOptions } from '../client/index.js';
import { channelOptions, codecOf, type Method, plainText, tlsSecurity } from '../client/routing/connection.js';
import { downloadOptions, whileServerAnswers } from '../client/routing/download.js';
import { MaintenanceService } from '../gen/etcdserverpb/etcd.js';
import { HealthService } from '../gen/grpc/health/v1/health.js';
import { fromEtcdStatus, isFromEtcd, orError } from './errors.js';

/** The options of a connection to etcd. */
export interface EtcdOptions {
  /** Client URLs: `http://HOST:PORT`, `https://HOST:PORT` or `unix:PATH`. */
  readonly endpoints: readonly string[];
  /** The default timeout of a call. */
  readonly timeoutMs: number;
  /** The timeout for asking one member for its status. */
  readonly dialTimeoutMs: number;
  /** Whether to also use the client URLs that the members advertise. */
  readonly discover: boolean;
  /** For `https` URLs. */
  readonly tls?: TlsOptions | undefined;
  /** Accept any server certificate. */
  readonly skipVerify?: boolean | undefined;
  readonly login?: { readonly name: string; readonly password: string } | undefined;
  /** Refuse to talk to a cluster with another id. Hexadecimal. */
  readonly clusterId?: string | undefined;
}

/** The gRPC channel to one URL. Converts every failure to a `RaftctlError`. */
export class Channel {
  readonly #client: Client;
  readonly #dial: (options?: ChannelOptions) => Client;

  constructor(
    readonly url: string,
    { tls, skipVerify }: EtcdOptions,
  ) {
    const address = normalizeAddress(url);
    const security = url.startsWith('https:')
      ? tlsSecurity(address, tls, { rejectUnauthorized: !skipVerify })
      : plainText;
    this.#dial = (options) =>
      new Client(address, security.credentials, {
        ...channelOptions,
        // etcd disconnects a client that pings more often than every 5 s.
        'grpc.keepalive_time_ms': 10_000,
        'grpc.keepalive_timeout_ms': 20_000,
        ...options,
        ...security.options,
      });
    this.#client = this.#dial();
  }

  unary<Request, Response>(method: Method<Request, Response>, request: Request, timeoutMs: number, token?: string) {
    const deadlineMs = performance.now() + timeoutMs;
    const options = { deadline: Date.now() + timeoutMs };
    return new Promise<Response>((resolve, reject) => {
      this.#client.makeUnaryRequest(...codecOf(method), request, metadataOf(token), options, (error, response) => {
        if (error === null) resolve(response as Response);
        else reject(fromEtcdStatus(error, this.url, method.path, deadlineMs));
      });
    });
  }

  /** Downloads much data on a connection of its own. */
  async *stream<Request, Response>(method: Method<Request, Response>, request: Request, token?: string) {
    const client = this.#dial(downloadOptions);
    const call = client.makeServerStreamRequest(...codecOf(method), request, metadataOf(token));
    try {
      yield* whileServerAnswers<Response>(call, this.#dial);
    } catch (error) {
      throw fromEtcdStatus(error as ServiceError, this.url, method.path);
    } finally {
      call.cancel();
      client.close();
    }
  }

  close(): void {
    this.#client.close();
  }
}

function metadataOf(token: string | undefined): Metadata {
  const metadata = new Metadata();
  if (token !== undefined) metadata.set('token', token);
  return metadata;
}

/**
 * Whether the first endpoint that answers is a node of raftctl, which serves etcd's API too. Undefined if none answers.
 * Only such a node knows the health of raftctl's services. No password is sent.
 */
export async function isRaftctl(options: EtcdOptions): Promise<boolean | undefined> {
  const channels = options.endpoints.map((url) => new Channel(url, options));
  const request = { service: 'raftctl.v1.ClusterService' };
  const answers = channels.map(async (channel) => {
    const result = await orError(channel.unary(HealthService.check, request, options.dialTimeoutMs));
    if (!(result instanceof RaftctlError)) return true;
    if (isUnreachable(result)) throw result;
    return false;
  });
  const first = await Promise.any(answers).catch(() => undefined);
  for (const channel of channels) channel.close();
  return first;
}

/** Whether etcd answers at some endpoint, and nothing else at the others. No password is sent. */
export async function isEtcd(options: EtcdOptions): Promise<boolean> {
  if ((await isRaftctl(options)) !== false) return false;
  const channels = options.endpoints.map((url) => new Channel(url, options));
  const results = await Promise.all(
    channels.map((channel) => orError(channel.unary(MaintenanceService.status, {}, options.dialTimeoutMs))),
  );
  for (const channel of channels) channel.close();
  const others = results.filter((result) => result instanceof RaftctlError).filter(({ cause }) => !isFromEtcd(cause));
  return others.length < results.length && others.every(isUnreachable);
}

function isUnreachable({ retryable, code, cause }: RaftctlError): boolean {
  return (retryable || code === 'E_DNS') && !isFromEtcd(cause);
}
