import { constants, type Http2Session } from 'node:http2';
import { setTimeout as pause } from 'node:timers/promises';
import { type MethodDefinition, Server, ServerCredentials, type ServerOptions } from '@grpc/grpc-js';
import { hostOf, networkOf } from '../../base/address.js';
import type { Logger } from '../../base/logger.js';
import { poll } from '../../base/poll.js';
import { QuietLog } from '../../base/quiet-log.js';
import { LeaseService, WatchService } from '../../gen/etcdserverpb/etcd.js';
import { ProposalServiceService } from '../../gen/raftctl/v1/proposal.js';
import { TransportServiceService } from '../../gen/raftctl/v1/transport.js';
import { ElectionService } from '../../gen/v3electionpb/election.js';
import { LockService } from '../../gen/v3lockpb/lock.js';
import { type FlowWindow, transportServerOptions, windowLimits } from '../../transport/index.js';
import { allowBursts } from '../calls/bursts.js';
import { memoryUsage, monotonicClock, openFilesMax } from '../host.js';
import { Admission, Callers, type CallObserver, Dispatcher, type Rank, type TokenTable } from '../index.js';
import { fitToFiles } from './connection-table.js';
import { HttpConnections, type HttpHandler } from './http-connections.js';
import { superviseSessions } from './http2-sessions.js';
import { http2ServersOf, superviseStreams } from './http2-streams.js';
import { defaultListenerLimits, Listener, type ListenerSecurity } from './listener.js';
import { PartialMessages } from './partial-messages.js';
import { nameOf, ReadPacer } from './read-pacer.js';
import { ReceiveWindows, strangerStreamsMax } from './receive-window.js';

/** There is no maximum connection age, because peers keep their connections. */
export const serverOptions: ServerOptions = {
  ...transportServerOptions,
  // etcd's clients read long lists in one response. The store limits its size.
  'grpc.max_send_message_length': -1,
  'grpc.max_concurrent_streams': strangerStreamsMax,
  // In megabytes. A lower limit disconnects callers that have many large proposals in flight.
  'grpc-node.max_session_memory': 256,
  'grpc.max_connection_idle_ms': 5 * 60_000,
  interceptors: [allowBursts(WatchService.watch.path)],
};

/** grpc-js destroys connections this long after GOAWAY. The node stops sooner. */
const drainMs = 60_000;
const streamIdMax = 2 ** 31 - 1;

/** The node's cluster, which it may join only after the server has started. */
interface Membership {
  readonly isMember: (nodeId: number) => boolean;
  readonly clusterId: () => string;
}

/** The node's present certificates and tokens, which it may reload. */
interface Credentials {
  readonly tls: (ListenerSecurity['tls'] & { readonly identity: { readonly clusterId: string } }) | undefined;
  readonly tokens: TokenTable | undefined;
}

interface AccessOptions {
  readonly etcdRole?: 'viewer' | 'operator' | 'admin' | undefined;
  readonly allowTls12?: boolean | undefined;
}

/** Counts calls, and refused connections by their error code. */
interface CallMetrics {
  observerOf(method: MethodDefinition<unknown, unknown>): CallObserver;
  refused(code: string): void;
}

/** The one gRPC server of a node, for peers and clients, with the listener and the limits in front of it. */
export class GrpcServer {
  readonly listener: Listener;
  readonly admission: Admission;
  readonly dispatcher: Dispatcher;
  readonly #server = new Server(serverOptions);
  /** The listener does the TLS handshake. */
  readonly #injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure());
  readonly #http2Servers = http2ServersOf(this.#server);
  readonly #windows = new ReceiveWindows(this.#http2Servers);
  readonly #pacer = new ReadPacer(monotonicClock);
  readonly #partialMessages = new PartialMessages(monotonicClock);
  readonly #sessions = new Set<Http2Session>();
  readonly #isPlain: boolean;
  #http: HttpConnections | undefined;
  #drained: Promise<void> | undefined;

  constructor(
    credentials: Credentials,
    logger: Logger,
    metrics: CallMetrics | undefined,
    { isMember, clusterId }: Membership,
    { etcdRole, allowTls12 }: AccessOptions,
  ) {
    for (const server of this.#http2Servers) {
      superviseSessions(server);
      superviseStreams(server);
      server.on('session', (session) => {
        this.#sessions.add(session.once('close', () => this.#sessions.delete(session)));
        session.on('stream', (stream, { ':path': path = '' }) => {
          if (isLasting(path) && !stream.destroyed) this.#partialMessages.add(stream);
        });
      });
    }
    const { tls } = credentials;
    this.#isPlain = tls === undefined;
    const log = new QuietLog(logger, monotonicClock);
    this.listener = new Listener(
      tls && { tls, withoutCertificate: credentials.tokens !== undefined, allowTls12, isMember },
      (socket, protocol) => {
        this.#pacer.add(socket);
        if (protocol !== 'http/1.1' || this.#http === undefined) return this.#injector.injectConnection(socket);
        this.#pacer.exempt(nameOf(socket));
        this.#http.add(socket);
      },
      (from, reason, code) => {
        log.warn(`${networkOf(hostOf(from))} ${reason}`, 'connection refused', { from, reason });
        metrics?.refused(code);
      },
      listenerLimits(logger),
      (run) => this.#pacer.schedule(run),
    );
    const admission = new Admission({
      pacer: this.#pacer,
      messageMemory: () => memoryUsage().arrayBuffers,
      onCall: (from, rank, path) => this.#onCall(from, rank, path),
      strangerBytes: (from) => this.listener.connections.strangerBytes(from),
      sentBytes: (from) => this.listener.connections.sentBytes(from),
      disconnect: (from, reason) => {
        log.warn(reason, 'connection cut', { from, reason });
        this.#pacer.disconnect(from);
      },
      expirePartialMessages: (ageMs) => this.#partialMessages.expire(ageMs),
      onRefused: (reason) => log.warn(reason, 'call refused', { code: 'E_OVERLOADED', reason }),
    });
    const callers = new Callers({
      clusterId: tls?.identity.clusterId,
      etcdRole,
      tokens: () => credentials.tokens,
      isMember,
      connectionOf: (from) => this.listener.securedFrom(from),
      wallClock: Date.now,
    });
    this.admission = admission;
    this.dispatcher = new Dispatcher(this.#server, {
      logger,
      callers,
      admission,
      clusterId,
      observerOf: (method) => metrics?.observerOf(method),
    });
  }

  /** Also answers HTTP/1.1 on the same port. */
  serveHttp(handle: HttpHandler): void {
    this.#http = new HttpConnections(handle, this.#pacer);
  }

  /** Exempts the connection of a peer from pacing and from the limits for clients. */
  markPeer(from: string): void {
    this.#pacer.exempt(from);
    this.listener.connections.markMember(from);
  }

  /** The receive window of the connection from this HOST:PORT, once it has made an authenticated call. */
  windowOf(from: string): FlowWindow | undefined {
    return this.#windows.windowOf(from);
  }

  /** Sends GOAWAY and stops listening. Open calls go on, and clients send new ones to other nodes. */
  drain(): void {
    // A first GOAWAY refuses no stream, so the calls that are already in the sockets are served (RFC 9113 §6.8).
    for (const session of this.#sessions) {
      if (!session.closed && !session.destroyed) session.goaway(constants.NGHTTP2_NO_ERROR, streamIdMax);
    }
    setImmediate(() => this.#injector.drain(drainMs));
    this.#http?.drain();
    this.#drained = new Promise((resolve) => this.listener.close(resolve));
  }

  /**
   * Resolves when the drained connections have no open calls and take no new ones, or after the timeout. A connection
   * still takes calls until its second GOAWAY, so an idle server must wait too.
   */
  async untilAnswered(timeoutMs: number): Promise<void> {
    const untilMs = performance.now() + timeoutMs;
    const sessions = [...this.#sessions];
    await poll(() => sessions.every(({ closed, destroyed }) => closed || destroyed), { intervalMs: 1, timeoutMs });
    await this.admission.untilAnswered(untilMs - performance.now());
  }

  /** Waits for drained connections to end, and destroys those that are left after the timeout. */
  async close(timeoutMs: number): Promise<void> {
    await Promise.race([this.#drained, pause(timeoutMs, undefined, { ref: false })]);
    this.#server.forceShutdown();
    this.listener.destroy();
  }

  #onCall(from: string, rank: Rank, path: string): string | undefined {
    const isSnapshot = path === TransportServiceService.sendSnapshot.path;
    if (rank === 'peer') this.#windows.widen(from, isSnapshot ? windowLimits.snapshot : windowLimits.peer);
    else if (rank !== 'stranger') this.#windows.widen(from, windowLimits.client);
    if (isLasting(path) || waitPaths.includes(path)) this.#windows.allowLastingStreams(from);
    // Without TLS, no handshake shows that a follower's connection for forwarded writes belongs to a member.
    if (this.#isPlain && path === ProposalServiceService.forward.path) this.listener.connections.markMember(from);
    return this.listener.connections.refusalOf(from, rank);
  }
}

/** These calls wait for other calls, which may come on the same connection. */
const waitPaths: readonly string[] = [
  LockService.lock.path,
  ElectionService.campaign.path,
  ElectionService.observe.path,
];

/** Whether a method is a stream of requests that its caller may leave idle for ever. */
function isLasting(path: string): boolean {
  if (path.startsWith('/grpc.reflection.')) return true;
  return path === WatchService.watch.path || path === LeaseService.leaseKeepAlive.path;
}

function listenerLimits(logger: Logger): typeof defaultListenerLimits {
  const files = openFilesMax();
  const limits = fitToFiles(defaultListenerLimits, files);
  if (limits.connectionsMax < defaultListenerLimits.connectionsMax) {
    const hint = 'raise it to 4096 or more: ulimit -n, or LimitNOFILE in systemd';
    logger.warn('the limit of open files allows fewer connections', {
      files,
      connections: limits.connectionsMax,
      hint,
    });
  }
  return limits;
}
