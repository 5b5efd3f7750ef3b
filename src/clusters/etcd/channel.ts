import { basename } from 'node:path';
import type { DetailedPeerCertificate, PeerCertificate } from 'node:tls';
import { type ChannelOptions, Client, type ClientReadableStream, Metadata, type ServiceError } from '@grpc/grpc-js';
import { hostOf, isSecureUrl, normalizeAddress, socketPathOf } from '../../base/address.js';
import { claimsIdentity } from '../../base/certificate-identity.js';
import { orError, RaftctlError } from '../../base/errors.js';
import { onAbort } from '../../base/until-aborted.js';
import type { TlsOptions } from '../../client/index.js';
import { HealthService } from '../../gen/grpc/health/v1/health.js';
import { MaintenanceService } from '../../gen/wide/etcdserverpb/etcd.js';
import type { Certificate } from '../../model/observation.js';
import { channelOptions, codecOf, type Method } from '../../rpc/channels.js';
import { downloadOptions, whileServerAnswers } from '../../rpc/download.js';
import { disconnectError } from '../../rpc/status-error.js';
import { plainText, tlsSecurity } from '../../rpc/tls.js';
import { contextOf } from '../probing/http.js';
import { chainOf } from '../probing/port-probe.js';
import { fromEtcdStatus, isFromEtcd, otherMemberError } from './errors.js';
import { toStatus } from './status.js';

/** The options of a connection to etcd. */
export interface EtcdOptions {
  /** Client URLs: `http://HOST:PORT`, `https://HOST:PORT`, `unix:PATH` or `unixs:PATH`. */
  readonly endpoints: readonly string[];
  /** The default timeout of a call. */
  readonly timeoutMs: number;
  /** The timeout for asking one member for its status. */
  readonly dialTimeoutMs: number;
  /** Whether to also use the client URLs that the members advertise. */
  readonly discover: boolean;
  /** For `https` and `unixs` URLs. */
  readonly tls?: TlsOptions | undefined;
  /** Accept any server certificate. */
  readonly skipVerify?: boolean | undefined;
  readonly login?: { readonly name: string; readonly password: string } | undefined;
  /** A token that etcd accepts, instead of a login. */
  readonly token?: string | undefined;
  /** The pause between pings, at least 10 s, and the time for the answer. */
  readonly keepaliveMs?: number | undefined;
  readonly keepaliveTimeoutMs?: number | undefined;
  /** Limits of one message. */
  readonly requestBytesMax?: number | undefined;
  readonly responseBytesMax?: number | undefined;
  /** False if a member may be used although it denies its status, which some releases tell only to root. */
  readonly needsStatus?: boolean | undefined;
  /** Refuse to talk to a cluster with another id. Hexadecimal. */
  readonly clusterId?: string | undefined;
}

/** The name that the server's certificate must have. For a socket, etcdctl expects the name of its file, without a port. */
export function serverNameOf(address: string, { tls }: EtcdOptions): string {
  return tls?.serverName || hostOf(basename(socketPathOf(address) ?? address));
}

/** The gRPC channel to one URL. Converts every failure to a `RaftctlError`. */
export class Channel {
  readonly #client: Client;
  readonly #dial: (options?: ChannelOptions) => Client;
  /** The subject alternative names of the servers that were verified. */
  readonly #names = new Set<string | undefined>();
  readonly #timeoutMs: number;
  /** The certificates of the last server that was verified. */
  chain: readonly Certificate[] = [];

  constructor(
    readonly url: string,
    settings: EtcdOptions,
  ) {
    const address = normalizeAddress(url);
    this.#timeoutMs = settings.timeoutMs;
    const check = (certificate: PeerCertificate) => {
      this.#names.add(certificate.subjectaltname);
      this.chain = chainOf(certificate as DetailedPeerCertificate, 'server');
      return undefined;
    };
    const security = isSecureUrl(url)
      ? tlsSecurity(contextOf(settings), serverNameOf(address, settings), {
          check,
          rejectUnauthorized: !settings.skipVerify,
        })
      : plainText;
    const { keepaliveMs = 0, keepaliveTimeoutMs = 20_000, requestBytesMax, responseBytesMax } = settings;
    this.#dial = (options) =>
      new Client(address, security.credentials, {
        ...channelOptions,
        // etcd disconnects a client that pings more often than every 5 s. etcdctl has the same minimum.
        'grpc.keepalive_time_ms': Math.max(keepaliveMs, 10_000),
        'grpc.keepalive_timeout_ms': keepaliveTimeoutMs,
        ...(requestBytesMax && { 'grpc.max_send_message_length': requestBytesMax }),
        ...(responseBytesMax && { 'grpc.max_receive_message_length': responseBytesMax }),
        ...(settings.tls?.serverName && { 'grpc.default_authority': settings.tls.serverName }),
        ...options,
        ...security.options,
      });
    this.#client = this.#dial();
  }

  /** Whether the server may hold a certificate of a raftctl cluster. */
  get mayBeNode(): boolean {
    return isSecureUrl(this.url) && (this.#names.size === 0 || [...this.#names].some(claimsIdentity));
  }

  unary<Request, Response>(method: Method<Request, Response>, request: Request, timeoutMs: number, token?: string) {
    return this.#unaryOn(this.#client, method, request, timeoutMs, token);
  }

  #unaryOn<Request, Response>(
    client: Client,
    method: Method<Request, Response>,
    request: Request,
    timeoutMs: number,
    token?: string,
  ) {
    const deadlineMs = performance.now() + timeoutMs;
    const options = { deadline: Date.now() + timeoutMs };
    return new Promise<Response>((resolve, reject) => {
      client.makeUnaryRequest(...codecOf(method), request, metadataOf(token), options, (error, response) => {
        if (error === null) resolve(response as Response);
        else reject(fromEtcdStatus(error, this.url, method.path, deadlineMs));
      });
    });
  }

  /** Downloads much data, if possible on a connection of its own. @param member the only id that may send it */
  async *stream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    token?: string,
    member?: string,
  ) {
    const own = this.#dial(downloadOptions);
    let call: ClientReadableStream<Response> | undefined;
    try {
      const client = member === undefined ? own : await this.#leadingTo(member, [own, this.#client], token);
      call = client.makeServerStreamRequest(...codecOf(method), request, metadataOf(token));
      yield* whileServerAnswers<Response>(call, this.#dial);
    } catch (error) {
      throw error instanceof RaftctlError ? error : fromEtcdStatus(error as ServiceError, this.url, method.path);
    } finally {
      call?.cancel();
      own.close();
    }
  }

  /** Sends one request on a stream, and yields the responses until it breaks. etcd ends it if it loses its leader. */
  async *follow<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    signal: AbortSignal,
    token?: string,
  ): AsyncGenerator<Response> {
    signal.throwIfAborted();
    const metadata = metadataOf(token);
    metadata.set('hasleader', 'true');
    const call = this.#client.makeBidiStreamRequest(...codecOf(method), metadata);
    const release = onAbort(signal, () => call.cancel());
    call.write(request);
    try {
      yield* call;
    } catch (error) {
      throw fromEtcdStatus(error as ServiceError, this.url, method.path);
    } finally {
      release();
      call.cancel();
    }
    throw disconnectError(`${this.url} has ended the stream`);
  }

  /** The first connection on which this member answers. A load balancer chooses a member for each connection. */
  async #leadingTo(member: string, clients: readonly Client[], token: string | undefined): Promise<Client> {
    for (const client of clients) {
      const response = await this.#unaryOn(client, MaintenanceService.status, {}, this.#timeoutMs, token);
      if (toStatus(response).id === member) return client;
    }
    throw otherMemberError(this.url, member);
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
 * Whether the endpoints are nodes of raftctl, which serve etcd's API too. Undefined if none answers. Only such a node
 * knows the health of raftctl's services. No password is sent.
 *
 * The first answer decides, except that a server with a node's certificate cannot say no for the others. It may be a
 * removed node, which would get the password by posing as etcd.
 */
export async function isRaftctl(options: EtcdOptions): Promise<boolean | undefined> {
  const channels = options.endpoints.map((url) => new Channel(url, options));
  const request = { service: 'raftctl.v1.ClusterService' };
  let fallback: false | undefined;
  const answers = channels.map(async (channel) => {
    const result = await orError(channel.unary(HealthService.check, request, options.dialTimeoutMs));
    if (!(result instanceof RaftctlError)) return true;
    if (isUnreachable(result)) throw result;
    fallback = false;
    if (channel.mayBeNode && !options.skipVerify) throw result;
    return false;
  });
  const first = await Promise.any(answers).catch(() => fallback);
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
