import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { parseAddress } from '../base/address.js';
import { assert } from '../base/assert.js';
import { messageOf, RaftctlError, refuseOldNode } from '../base/errors.js';
import type { Logger } from '../base/logger.js';
import { QuietLog } from '../base/quiet-log.js';
import { whyNotReady } from '../base/readiness.js';
import type { HistoryEvent } from '../gen/raftctl/v1/history.js';
import { KvStore } from '../kv/store.js';
import { KvSweeper } from '../kv/sweeper.js';
import { loadStateMachine } from '../machine-loader/index.js';
import { noMetrics, selfAbilities } from '../node/options.js';
import type { LogStore, StateMachine } from '../node/ports.js';
import { RaftNode } from '../node/raft-node.js';
import { GrpcServer } from '../server/connections/grpc-server.js';
import { listenOn } from '../server/connections/listener.js';
import { addEtcdServices, EtcdContext, type EtcdServices, etcdGateway } from '../server/etcd/index.js';
import { monotonicClock, processMemoryBytes, processorTimeMs, sendBufferBytes } from '../server/host.js';
import { AuditTrail, addControlServices, type ControlServices } from '../server/index.js';
import { openStore } from '../storage/index.js';
import { GrpcTransport } from '../transport/index.js';
import { upgradeDirectory } from '../upgrade/index.js';
import { Credentials } from './credentials.js';
import { type CheckedOptions, checkOptions, type DaemonOptions, programVersion, withPort } from './daemon-options.js';
import { describeSettings, LogTail } from './diagnostics.js';
import { IntervalTicker } from './interval-ticker.js';
import { openTraceFile, type TraceFile } from './log.js';
import { type MonitoringServer, monitoringServer } from './monitoring/http-server.js';
import { addKvMetrics } from './monitoring/kv-metrics.js';
import { PrometheusMetrics } from './monitoring/metrics.js';
import { Announcer, dialLeases, forwardAudit, peerTls } from './peers.js';
import { ForwardChannels, possibleLeaders } from './relay/forward-channels.js';
import { ForwardStream } from './relay/forward-stream.js';
import { Relay, routeOfCalls } from './relay/relay.js';
import type { TlsMaterial } from './tls-files.js';

/** At shutdown: time for open calls to finish before the leadership is handed over. */
const answerMs = 1000;
/** How long a leader that has handed over waits before it closes its connections. */
const lingerMs = 50;
/** Time for connections to end after the node has stopped. */
const shutdownMs = 2000;
/** Limit for all waits on peers and clients together. It leaves a second for the disk before `runDaemon` exits. */
const patienceMs = 4000;

/** A running node. */
export interface Daemon {
  /** HOST:PORT on which it listens. */
  readonly address: string;
  /** HOST:PORT of its metrics, if enabled. */
  readonly metricsAddress: string | undefined;
  /** Proposals and reads for code in this process, whichever node leads. */
  readonly relay: Relay;
  /** Hands over the leadership, ends open calls, flushes and closes. Idempotent. */
  stop(): Promise<void>;
  /** Rejects when the node cannot go on. */
  readonly failed: Promise<never>;
  /** See `RaftNode.untilOutOfService`. */
  untilOutOfService(): Promise<Error>;
  /** Reads certificates and tokens again. Never rejects. */
  reloadCredentials(): Promise<void>;
}

/**
 * Builds and starts a node. If a step fails, everything is closed again.
 * @throws RaftctlError if the version of Node, the options, files, data directory or address are unusable
 */
export async function startDaemon(options: DaemonOptions, output: Logger): Promise<Daemon> {
  refuseOldNode(process.versions.node);
  const logger = new LogTail(output);
  const checked = checkOptions(options);
  if (checked.clientTokens !== undefined && checked.tls === undefined) {
    logger.warn('without TLS, tokens do not protect the data: every user of this machine can speak as a node', {
      hint: 'give --tls-cert, --tls-key and --tls-ca',
    });
  }
  const { id: nodeId, tls, clientTokens: tokens, dataDir } = checked;
  const credentials = await Credentials.open({ nodeId, tls, tokens, logger });
  const stateMachine = await loadStateMachine(checked.stateMachine ?? 'kv');
  const store = await openStore({
    dataDir,
    nodeId,
    stateMachine: stateMachine.name,
    logger,
    upgrade: upgradeDirectory,
  });
  const daemon = new RunningDaemon(checked, store, credentials, logger);
  try {
    checkCluster(credentials.tls, store);
    await daemon.start(stateMachine);
  } catch (error) {
    await daemon.stop();
    throw error;
  }
  return daemon;
}

class RunningDaemon implements Daemon {
  address = '';
  metricsAddress: string | undefined;
  readonly #failure = Promise.withResolvers<never>();
  readonly failed = this.#failure.promise;
  /** Undefined without `--metrics`, because counting slows down small writes. */
  readonly #prometheus: PrometheusMetrics | undefined;
  readonly #server: GrpcServer;
  readonly #transport: GrpcTransport;
  #node: RaftNode | undefined;
  #relay: Relay | undefined;
  readonly #forwardChannels = new ForwardChannels((id) => peerTls(this.credentials.tls, id));
  #control: ControlServices | undefined;
  #sweeper: KvSweeper | undefined;
  #etcd: EtcdServices | undefined;
  #announcer: Announcer | undefined;
  #metricsServer: MonitoringServer | undefined;
  #trace: TraceFile | undefined;
  #stopping: Promise<void> | undefined;

  constructor(
    private readonly options: CheckedOptions,
    private readonly store: LogStore,
    private readonly credentials: Credentials,
    private readonly logger: LogTail,
  ) {
    // Awaiting `failed` is optional.
    this.failed.catch(() => {});
    this.#prometheus = options.metrics === undefined ? undefined : new PrometheusMetrics();
    const isMember = (nodeId: number) => this.#node?.listMembers().members.some(({ id }) => id === nodeId) ?? false;
    const membership = { isMember, clusterId: () => this.store.identity.clusterId };
    this.#server = new GrpcServer(credentials, logger, this.#prometheus?.calls, membership, options);
    this.#transport = new GrpcTransport({
      logger,
      clock: monotonicClock,
      random: Math.random,
      tlsFor: (nodeId) => peerTls(credentials.tls, nodeId),
      secured: credentials.tls !== undefined,
      onPeerConnection: (from) => this.#server.markPeer(from),
      windowOf: (from) => this.#server.windowOf(from),
      seeds: options.join ?? [],
      config: { snapshotBytesPerSecondMax: options.config.snapshotBytesPerSecondMax },
    });
  }

  async start(stateMachine: StateMachine): Promise<void> {
    const { credentials, logger } = this;
    const { listen, advertise, metrics, trace, reflection, credentialsPollMs } = this.options;
    const { listener, dispatcher } = this.#server;
    if (trace !== undefined) this.#trace = openTraceFile(trace, logger);
    // The proto loader is slow to load and rarely needed.
    if (reflection) (await import('../server/raftctl/reflection.js')).addReflection(dispatcher);
    this.address = withPort(listen, await this.#listen());
    this.store.serve(this.address);
    // No `await` until the services are registered, so that no call arrives before them.
    const node = this.#makeNode(advertise ?? this.address, stateMachine);
    const forward = (leader: string, event: HistoryEvent) =>
      forwardAudit(leader, event, this.store.identity.instance, peerTls(this.credentials.tls));
    const trail = new AuditTrail({ node, logger, wallClock: () => node.clusterTimeMs(), forward });
    this.#transport.addTo(dispatcher);
    const diagnostics = () => ({ settings: describeSettings(this.options), logLines: logger.lines() });
    this.#control = addControlServices(dispatcher, node, trail, diagnostics, credentials.tls?.identity.clusterId);
    this.#serveEtcdApi(node, trail);
    if (metrics !== undefined && this.#prometheus !== undefined) {
      const page = this.#prometheus.page(() => node.status(), logger);
      const reasons = () => (this.#stopping === undefined ? whyNotReady(node.status()) : ['it is stopping']);
      this.#metricsServer = monitoringServer(page, reasons, logger);
      this.metricsAddress = withPort(metrics, await listenOn(this.#metricsServer.server, metrics));
    }
    await node.start();
    const keepsHistory = this.options.config.historyMs !== undefined;
    if (stateMachine.name === 'kv') this.#sweeper = new KvSweeper(node, logger, keepsHistory);
    if (this.options.bootstrap) await this.#bootstrap(node, advertise ?? this.address);
    this.#startAnnouncing(advertise ?? this.address);
    const onPoll = () => {
      listener.closeRevoked(Date.now());
      dispatcher.endRevoked();
    };
    // The listener checks only the connections that it has accepted.
    const onAuthorityRemoved = () => this.#transport.reconnect('a CA is no longer trusted');
    const onTls = (tls: TlsMaterial) => listener.secureWith(tls);
    // Callers dial the address in the member list, which may differ from the advertised one.
    const address = () => node.status().address;
    credentials.watch({ address, onTls, onAuthorityRemoved, onPoll }, credentialsPollMs);
    logger.info('serving', { address: this.address, metrics: this.metricsAddress, tls: credentials.tls !== undefined });
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  reloadCredentials(): Promise<void> {
    return this.credentials.reload();
  }

  untilOutOfService(): Promise<Error> {
    assert(this.#node !== undefined, 'the node has started');
    return this.#node.untilOutOfService();
  }

  get relay(): Relay {
    assert(this.#node !== undefined, 'the node has started');
    if (this.#relay !== undefined) return this.#relay;
    const [node, channels, log] = [this.#node, this.#forwardChannels, new QuietLog(this.logger, monotonicClock)];
    this.#relay = new Relay(
      node,
      this.options.config,
      (leader, onLost) =>
        new ForwardStream(leader.address, channels.take(leader), this.store.identity.instance, (reason) => {
          log.warn(leader.address, 'writes cannot be passed to the leader', { address: leader.address, reason });
          this.#transport.retestDial(leader.id);
          onLost();
        }),
      () => channels.keep(possibleLeaders(node.status())),
    );
    return this.#relay;
  }

  #serveEtcdApi(node: RaftNode, trail: AuditTrail): void {
    const context = new EtcdContext({
      scheme: this.credentials.tls === undefined ? 'http' : 'https',
      trail,
      node,
      store: new KvStore(node, routeOfCalls(this.relay)),
      config: this.options.config,
      logger: this.logger,
      dialLeases: ({ id, address }) =>
        dialLeases(address, this.store.identity.instance, peerTls(this.credentials.tls, id)),
      onLeaderSilent: ({ id }) => this.#transport.retestDial(id),
      canForward: () => this.#canForward(node),
      clusterId: () => this.store.identity.clusterId,
    });
    this.#etcd = addEtcdServices(this.#server.dispatcher, context);
    if (this.#prometheus && node.stateMachine === 'kv') addKvMetrics(this.#prometheus.registry, node, this.#etcd);
    this.#server.serveHttp(etcdGateway(this.#server.dispatcher, context));
  }

  /** False if writes cannot reach the leader, although Raft works over a connection that the leader has opened. */
  #canForward(node: RaftNode): boolean {
    if (node.isLeader() || this.relay.isForwarding) return true;
    return !this.#transport.links().some(({ id, dialError }) => dialError && id === node.leader()?.id);
  }

  #listen(): Promise<number> {
    const { listen, keepsPort } = this.options;
    const { listener } = this.#server;
    const last = parseAddress(this.store.settings.address ?? '');
    if (!keepsPort || last === undefined || parseAddress(listen)?.port !== 0) return listener.listen(listen);
    return listener.listen(withPort(listen, last.port)).catch(() => listener.listen(listen));
  }

  async #bootstrap(node: RaftNode, address: string): Promise<void> {
    const { identity } = this.store;
    if (identity.clusterId !== '') return;
    const { id, name } = this.options;
    const clusterId = this.credentials.tls?.identity.clusterId ?? randomBytes(16).toString('hex');
    const members = [{ id, name, address, addedIndex: 0, instance: identity.instance }];
    await node.bootstrap({ clusterId, name: '', members, voters: [id], learners: [] }, id);
  }

  #makeNode(address: string, stateMachine: StateMachine): RaftNode {
    const { id, name, config, join = [] } = this.options;
    const { store, logger } = this;
    const node = new RaftNode({
      id,
      name,
      address,
      version: programVersion(),
      config,
      seeds: join,
      store,
      transport: this.#transport,
      stateMachine,
      ticker: new IntervalTicker(config.tickMs, monotonicClock),
      clock: monotonicClock,
      wallClock: Date.now,
      defer: (run) => setImmediate(run),
      later: (run, delayMs) => setTimeout(run, delayMs),
      random: Math.random,
      logger,
      metrics: this.#prometheus ?? noMetrics,
      cpuMs: processorTimeMs,
      memoryBytes: processMemoryBytes,
      sendBufferBytes,
      historyBytes: () => this.#sweeper?.historyBytes,
      certificate: this.credentials.certificate,
      trace: this.#trace?.tracer,
      credentials: () => this.credentials.status(),
    });
    node.onFatal((reason) => this.#failure.reject(reason));
    this.#node = node;
    return node;
  }

  #startAnnouncing(address: string): void {
    const { id, name, join = [] } = this.options;
    if (join.length === 0) return;
    const { store } = this;
    this.#announcer = new Announcer({
      announcement: () => ({
        member: { id, name, address, addedIndex: 0, instance: store.identity.instance },
        version: programVersion(),
        clusterId: store.identity.clusterId,
        incarnation: store.identity.incarnation,
        diskFreeBytes: store.status().diskFreeBytes,
        appendReserveBytes: this.options.config.appendReserveBytes,
        wallClockMs: Date.now(),
        abilities: selfAbilities({
          certificate: this.credentials.certificate,
          config: this.options.config,
          store: this.store,
        }),
      }),
      seeds: join,
      onFound: (seed, answer) => this.#node?.hearSeed(seed, answer),
      onFailed: (reason) => this.#node?.reportJoinError(reason),
      tls: () => peerTls(this.credentials.tls),
      logger: this.logger,
    });
    this.#announcer.start();
  }

  /** GOAWAY comes first, so that no call is refused, and the disk last. A failed step does not skip the others. */
  async #stop(): Promise<void> {
    const { logger, store } = this;
    logger.info('stopping');
    const deadlineMs = monotonicClock() + patienceMs;
    const signal = AbortSignal.timeout(patienceMs);
    const expired = once(signal, 'abort');
    this.#server.drain();
    this.credentials.stop();
    this.#announcer?.stop();
    this.#sweeper?.stop();
    this.#control?.endWatches();
    await this.#server.untilAnswered(answerMs);
    const leads = this.#node?.leader()?.id === this.options.id;
    await this.#step('node', () => this.#node?.stop({ signal }));
    // Closing connections is work for the peers too. Their first writes under the successor come first.
    if (leads) await pause(lingerMs);
    this.#relay?.close();
    this.#forwardChannels.keep([]);
    this.#etcd?.stop();
    this.#control?.endStreams();
    await this.#step('transport', () => Promise.race([this.#transport.close(), expired]));
    await this.#server.close(Math.max(0, Math.min(shutdownMs, deadlineMs - monotonicClock())));
    this.#metricsServer?.close();
    await this.#step('store', () => store.close());
    await this.#step('trace', () => this.#trace?.close());
    logger.info('stopped');
  }

  async #step(part: string, close: () => Promise<unknown> | undefined): Promise<void> {
    try {
      await close();
    } catch (error) {
      this.logger.error('could not be closed', { part, error: messageOf(error) });
    }
  }
}

function checkCluster(tls: TlsMaterial | undefined, { identity }: LogStore): void {
  if (tls === undefined || identity.clusterId === '' || identity.clusterId === tls.identity.clusterId) return;
  throw new RaftctlError(
    'E_WRONG_CLUSTER',
    `the certificate is for cluster ${tls.identity.clusterId}, and the data directory belongs to cluster ${identity.clusterId}`,
    { hint: `raftctl certs create --dir DIR --cluster-id ${identity.clusterId} --node ID=HOST` },
  );
}
