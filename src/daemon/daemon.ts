import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { type ConnectionInjector, Server, ServerCredentials } from '@grpc/grpc-js';
import { formatAddress, hostOf, networkOf, parseAddress } from '../base/address.js';
import { assert } from '../base/assert.js';
import { deferred } from '../base/deferred.js';
import { messageOf, RaftctlError } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import { QuietLog } from '../base/quiet-log.js';
import {
  type AuthorizationOptions,
  addControlServices,
  Callers,
  type ControlServices,
  DirectCalls,
  guarding,
  untilDeadline,
} from '../control/index.js';
import { noMetrics, selfAbilities } from '../node/options.js';
import type { LogStore, Metrics, StateMachine } from '../node/ports.js';
import { RaftNode } from '../node/raft-node.js';
import { openStore } from '../storage/index.js';
import { channelCredentials, FLOW_CONTROL_WINDOW_BYTES, GrpcTransport } from '../transport/index.js';
import { Admission, messageBytesMax, serverOptions, streamsPerConnectionMax } from './connections/admission.js';
import { defaultListenerLimits, Listener } from './connections/listener.js';
import { ReadPacer } from './connections/read-pacer.js';
import { limitMessage } from './connections/stranger-calls.js';
import { Credentials } from './credentials.js';
import {
  advertisedAddress,
  type CheckedOptions,
  checkOptions,
  type DaemonOptions,
  programVersion,
} from './daemon-options.js';
import { renewStreamTables, StreamLimits, splitStreams, widenSnapshotWindow, widenWindows } from './http2-servers.js';
import { IntervalTicker } from './interval-ticker.js';
import { loadStateMachine } from './load-state-machine.js';
import { openTraceFile, type TraceFile } from './log.js';
import { MetricsServer, PrometheusMetrics } from './metrics.js';
import { Announcer, forwardAudit, peerTls } from './peers.js';
import type { TlsMaterial } from './tls-files.js';

/** Time for calls that run to be answered when the node stops, before it hands over, in milliseconds. */
const answerMs = 1000;
/** Time for what is still open to end once the node has stopped, in milliseconds. */
const shutdownMs = 2000;
/** Connections live this long after they were told to go away; a node stops sooner. */
const drainMs = 60_000;

/** A node that serves. */
export interface Daemon {
  /** HOST:PORT where it listens. */
  readonly address: string;
  /** HOST:PORT of its metrics; undefined where there are none. */
  readonly metricsAddress: string | undefined;
  /** Hands over, ends what runs, flushes and closes. Calling it again gives the same promise. */
  stop(): Promise<void>;
  /** Rejects when the node cannot go on. */
  readonly failed: Promise<never>;
  /** Reads certificates and tokens again. Never rejects. */
  reloadCredentials(): Promise<void>;
}

const monotonicClock = () => performance.now();

function processorTimeMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** Linux tells the memory of a process apart from the pages of files, such as the database. Node's own figure includes both. */
function processMemoryBytes(): number {
  try {
    const kibibytes = /^RssAnon:\s+(\d+) kB$/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1];
    if (kibibytes !== undefined) return Number(kibibytes) * 1024;
  } catch {
    // Another system.
  }
  return process.memoryUsage.rss();
}

/**
 * Makes a node out of its parts and starts it. Whatever was opened is closed again when a later step fails.
 * @throws RaftctlError for options, files, data directory or address that cannot be used
 */
export async function startDaemon(options: DaemonOptions, logger: Logger): Promise<Daemon> {
  const checked = checkOptions(options);
  if (checked.clientTokens !== undefined && checked.tls === undefined) {
    logger.warn('without TLS, tokens do not protect the data: every user of this machine can speak as a node', {
      hint: 'give --tls-cert, --tls-key and --tls-ca',
    });
  }
  const credentials = await Credentials.open({
    nodeId: checked.id,
    tls: checked.tls,
    tokens: checked.clientTokens,
    logger,
  });
  const stateMachine = await loadStateMachine(checked.stateMachine ?? 'kv');
  const store = await openStore({
    dataDir: checked.dataDir,
    nodeId: checked.id,
    stateMachine: stateMachine.name,
    logger,
  });
  const daemon = new RunningDaemon(checked, { store, stateMachine, credentials, logger });
  try {
    checkCluster(credentials.tls, store);
    await daemon.start();
  } catch (error) {
    await daemon.stop();
    throw error;
  }
  return daemon;
}

/** What is there before the node is. */
interface Foundation {
  readonly store: LogStore;
  readonly stateMachine: StateMachine;
  readonly credentials: Credentials;
  readonly logger: Logger;
}

class RunningDaemon implements Daemon {
  address = '';
  metricsAddress: string | undefined;
  readonly #failure = deferred<never>();
  readonly failed = this.#failure.promise;
  /** Undefined where nobody reads them: to count is a good part of a small write. */
  readonly #prometheus: PrometheusMetrics | undefined;
  readonly #metrics: Metrics;
  readonly #callers: Callers;
  readonly #admission: Admission;
  readonly #streamLimits = new StreamLimits(streamsPerConnectionMax);
  readonly #authorization: AuthorizationOptions;
  readonly #server: Server;
  readonly #injector: ConnectionInjector;
  readonly #transport: GrpcTransport;
  readonly #listener: Listener;
  #node: RaftNode | undefined;
  #control: ControlServices | undefined;
  #announcer: Announcer | undefined;
  #metricsServer: MetricsServer | undefined;
  #trace: TraceFile | undefined;
  #stopping: Promise<void> | undefined;

  constructor(
    private readonly options: CheckedOptions,
    private readonly foundation: Foundation,
  ) {
    const { credentials, logger } = foundation;
    const { tls } = credentials;
    this.#prometheus = options.metrics === undefined ? undefined : new PrometheusMetrics();
    this.#metrics = this.#prometheus ?? noMetrics;
    const quietLog = new QuietLog(logger, monotonicClock);
    // Who waits for it hears of it; nobody has to.
    this.failed.catch(() => {});
    this.#callers = new Callers({
      clusterId: tls?.identity.clusterId,
      tokens: () => credentials.tokens,
      wallClock: Date.now,
    });
    const pacer = new ReadPacer(monotonicClock);
    this.#admission = new Admission({
      pacer,
      clock: monotonicClock,
      messageMemory: () => process.memoryUsage().arrayBuffers,
      refusalOfConnection: (from, rank) => {
        if (rank !== 'stranger') this.#streamLimits.widen(from);
        return this.#listener.refusalOf(from, rank);
      },
      cutOff: (from, reason) => {
        quietLog.warn(reason, 'connection cut', { from, reason });
        pacer.cutOff(from);
      },
      onRefused: (code, reason) => {
        quietLog.warn(`refused ${reason}`, 'call refused', { code, reason });
        this.#metrics.refused(code);
      },
    });
    const onDenied = (code: string) => this.#metrics.refused(code);
    this.#authorization = { callers: this.#callers, log: quietLog, onDenied };
    const interceptors = [guarding(this.#admission, this.#authorization), untilDeadline];
    this.#server = new Server({ ...serverOptions, interceptors });
    this.#transport = new GrpcTransport({
      logger,
      clock: monotonicClock,
      random: Math.random,
      tlsFor: (nodeId) => peerTls(credentials.tls, nodeId),
      secured: tls !== undefined,
      onPeerConnection: (from) => {
        pacer.exempt(from);
        this.#listener.recognise(from);
      },
      seeds: options.join ?? [],
      config: { snapshotBytesPerSecondMax: options.config.snapshotBytesPerSecondMax },
    });
    // Connections come secured from the listener, so gRPC sees them as plain.
    this.#injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure());
    this.#listener = new Listener(
      tls === undefined ? undefined : { tls, withoutCertificate: credentials.tokens !== undefined },
      (socket) => {
        pacer.add(socket);
        this.#injector.injectConnection(socket);
      },
      (from, reason, code) => {
        quietLog.warn(`connection ${networkOf(hostOf(from))} ${reason}`, 'connection refused', { from, reason });
        this.#metrics.refused(code);
      },
      defaultListenerLimits,
      (run) => pacer.whenThereIsTime(run),
    );
  }

  async start(): Promise<void> {
    const { listen, metrics, trace, reflection = false } = this.options;
    const { logger } = this.foundation;
    if (trace !== undefined) this.#trace = openTraceFile(trace, logger);
    // What reads proto files takes a while to load, and few ask for it.
    if (reflection) (await import('../control/reflection.js')).addReflection(this.#server);
    const port = await this.#listener.listen(listen);
    this.address = withPort(listen, port);
    this.foundation.store.serve?.(this.address);
    // No turn of the event loop passes until the services are there: no connection comes before them.
    const node = this.#makeNode(advertisedAddress(this.options, port));
    this.#transport.addTo(this.#server);
    this.#control = addControlServices(this.#server, node, {
      logger,
      callers: this.#callers,
      refusalOfRead: () => this.#admission.refusalOfRead(),
      forwardAudit: (leader, event) =>
        forwardAudit(leader, event, channelCredentials(peerTls(this.foundation.credentials.tls))),
    });
    const direct = new DirectCalls({
      methods: this.#control.directMethods,
      gate: this.#admission,
      authorization: this.#authorization,
      messageBytesMax,
    });
    splitStreams(this.#server, (stream, headers, namesAndValues) => {
      widenSnapshotWindow(stream, headers);
      if (direct.take(stream, headers, namesAndValues)) return true;
      limitMessage(stream, headers);
      return false;
    });
    widenWindows(this.#server, FLOW_CONTROL_WINDOW_BYTES);
    this.#streamLimits.watch(this.#server);
    renewStreamTables(this.#server);
    if (metrics !== undefined && this.#prometheus !== undefined) {
      this.#prometheus.observe(
        () => node.status(),
        () => logger.droppedLines ?? 0,
      );
      this.#metricsServer = new MetricsServer(this.#prometheus.registry, logger);
      this.metricsAddress = withPort(metrics, await this.#metricsServer.listen(metrics));
    }
    await node.start();
    this.#startAnnouncing(advertisedAddress(this.options, port));
    const observer = {
      onTls: (tls: TlsMaterial) => this.#listener.secureWith(tls),
      onLook: () => {
        this.#listener.cutRevoked();
        this.#control?.endRevoked();
      },
    };
    this.foundation.credentials.watch(observer, this.options.credentialsLookMs);
    logger.info('serving', {
      address: this.address,
      metrics: this.metricsAddress,
      tls: this.foundation.credentials.tls !== undefined,
    });
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  reloadCredentials(): Promise<void> {
    return this.foundation.credentials.reload();
  }

  #makeNode(address: string): RaftNode {
    const { id, name, config, join = [] } = this.options;
    const { store, stateMachine, logger } = this.foundation;
    const node = new RaftNode({
      id,
      name,
      address,
      version: programVersion(),
      config,
      hasSeeds: join.length > 0,
      store,
      transport: this.#transport,
      stateMachine,
      ticker: new IntervalTicker(config.tickMs, monotonicClock),
      clock: monotonicClock,
      wallClock: Date.now,
      defer: (run) => setImmediate(run),
      random: Math.random,
      logger,
      metrics: this.#metrics,
      cpuMs: processorTimeMs,
      memoryBytes: processMemoryBytes,
      certificate: this.foundation.credentials.certificate,
      trace: this.#trace?.tracer,
      credentials: () => this.foundation.credentials.status(),
    });
    node.onFatal((reason) => this.#failure.reject(reason));
    this.#node = node;
    return node;
  }

  #startAnnouncing(address: string): void {
    const { id, name, join = [] } = this.options;
    if (join.length === 0) return;
    const { store } = this.foundation;
    this.#announcer = new Announcer({
      announcement: () => ({
        member: { id, name, address, addedIndex: 0, instance: store.identity.instance },
        version: programVersion(),
        clusterId: store.identity.clusterId,
        incarnation: store.identity.incarnation,
        diskFreeBytes: store.status().diskFreeBytes,
        wallClockMs: Date.now(),
        abilities: selfAbilities({ certificate: this.foundation.credentials.certificate }),
      }),
      seeds: join,
      onMembers: (told) => this.#node?.hearMembers(told),
      credentials: () => channelCredentials(peerTls(this.foundation.credentials.tls)),
      logger: this.foundation.logger,
    });
    this.#announcer.start();
  }

  /**
   * In this order: no new connections and calls, answer those that run, hand over, end what is open, and the disk last. A step that fails does not keep
   * the next from being done.
   */
  async #stop(): Promise<void> {
    const { logger, store } = this.foundation;
    logger.info('stopping');
    this.foundation.credentials.stop();
    this.#announcer?.stop();
    const connectionsEnded = deferred<void>();
    this.#listener.close(() => connectionsEnded.resolve());
    // Tells every connection to go away: a call that comes too late is not begun, and gRPC makes it elsewhere.
    this.#injector.drain(drainMs);
    this.#control?.endWatches();
    await this.#admission.untilAnswered(answerMs);
    await this.#step('node', () => this.#node?.stop());
    this.#control?.endStreams();
    await this.#step('transport', () => this.#transport.close());
    // Connections end with their last calls; one that does not is cut off.
    await Promise.race([connectionsEnded.promise, pause(shutdownMs, undefined, { ref: false })]);
    this.#admission.stop();
    this.#server.forceShutdown();
    this.#listener.destroy();
    this.#metricsServer?.close();
    await this.#step('store', () => store.close());
    await this.#step('trace', () => this.#trace?.close());
    logger.info('stopped');
  }

  async #step(part: string, close: () => Promise<void> | undefined): Promise<void> {
    try {
      await close();
    } catch (error) {
      this.foundation.logger.error('could not be closed', { part, error: messageOf(error) });
    }
  }
}

/** A data directory of one cluster and a certificate for another one are a mistake that nobody should find out about later. */
function checkCluster(tls: TlsMaterial | undefined, { identity }: LogStore): void {
  if (tls === undefined || identity.clusterId === '' || identity.clusterId === tls.identity.clusterId) return;
  throw new RaftctlError(
    'E_WRONG_CLUSTER',
    `the certificate is for cluster ${tls.identity.clusterId}, and the data directory belongs to cluster ${identity.clusterId}`,
    { hint: `raftctl certs create --cluster-id ${identity.clusterId}` },
  );
}

function withPort(text: string, port: number): string {
  const address = parseAddress(text);
  assert(address !== undefined, 'the address is checked before');
  return formatAddress({ host: address.host, port });
}
