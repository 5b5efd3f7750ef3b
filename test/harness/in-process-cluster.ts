import { randomBytes } from 'node:crypto';
import { ChannelCredentials, type Client, type ClientOptions } from '@grpc/grpc-js';
import { retry } from '../../src/base/poll.js';
import { type Daemon, type DaemonOptions, startDaemon } from '../../src/daemon/index.js';
import { ClusterServiceClient, ClusterServiceService, type NodeStatus } from '../../src/gen/raftctl/v1/cluster.js';
import { KvServiceClient, KvServiceService } from '../../src/gen/raftctl/v1/kv.js';
import { ownConnection, RecordingLogger, unary } from '../server/control-server.js';
import { TestCluster } from './cluster.js';
import { freePorts } from './ports.js';

type ClientConstructor<C extends Client> = new (
  address: string,
  credentials: ChannelCredentials,
  options: ClientOptions,
) => C;

type NodeOptions = Partial<Omit<DaemonOptions, 'listen'>> & { readonly listen?: string | undefined };

/** Short ticks, but the election timeout and the heartbeat of a real node. A busy machine must not cause elections. */
const config = { tickMs: 20, electionTicks: 50, heartbeatTicks: 5 };

/**
 * A cluster whose nodes run in the test's own process, over real gRPC and real stores. It is much cheaper
 * than a `ProcessCluster`, so use it unless the test is about processes, disks or signals.
 *
 * `prepare` and `start` reserve an address for each node, so that commands can name nodes by id. With
 * `new InProcessCluster()`, a node gets a new address at each start, unless it is given one.
 */
export class InProcessCluster extends TestCluster {
  /** The warnings and errors of all nodes. */
  readonly logger = new RecordingLogger();
  readonly #started: (readonly [id: number, node: Daemon])[] = [];
  readonly #clients: Client[] = [];

  /** Reserves an address for each node, and starts none. */
  static async prepare({ ids }: { ids: readonly number[] }): Promise<InProcessCluster> {
    return new InProcessCluster(ids, await freePorts(ids.length));
  }

  /** Starts all nodes, bootstraps `voters`, and waits for a leader. */
  static async start(options: { ids: readonly number[]; voters: readonly number[] }): Promise<InProcessCluster> {
    const cluster = await InProcessCluster.prepare(options);
    await Promise.all(options.ids.map((id) => cluster.startNode(id)));
    await cluster.bootstrap(options.voters);
    return cluster;
  }

  /** Starts or restarts a node. */
  async startNode(id: number, options: NodeOptions = {}): Promise<Daemon> {
    // Not port 0: the system could give the port of a stopped node to another test.
    const listen = options.listen ?? (this.ids.includes(id) ? this.address(id) : `127.0.0.1:${await freePorts(1)}`);
    const node = await startDaemon({ id, dataDir: this.dataDir(id), config, ...options, listen }, this.logger);
    this.#started.push([id, node]);
    return node;
  }

  /** Stops nodes cleanly. A leader transfers its leadership first. */
  async stop(...ids: readonly number[]): Promise<void> {
    await Promise.all(this.#started.filter(([id]) => ids.includes(id)).map(([, node]) => node.stop()));
  }

  /** A generated gRPC client of a node. It is closed with the cluster. */
  clientOf<C extends Client>(
    Service: ClientConstructor<C>,
    { address }: Pick<Daemon, 'address'>,
    credentials = ChannelCredentials.createInsecure(),
  ): C {
    const client = new Service(address, credentials, ownConnection);
    this.#clients.push(client);
    return client;
  }

  /** Bootstraps these nodes as the voters 1, 2 and so on. Unlike `bootstrap`, it does not wait for a leader. */
  async bootstrapOverGrpc(
    nodes: readonly Pick<Daemon, 'address'>[],
    credentials?: ChannelCredentials,
    clusterId = randomBytes(16).toString('hex'),
  ): Promise<void> {
    const members = nodes.map(({ address }, at) => ({ id: at + 1, name: `n${at + 1}`, address, addedIndex: 0 }));
    const spec = { clusterId, name: 'test', members, voters: members.map(({ id }) => id), learners: [] };
    await Promise.all(
      members.map((member) => {
        const client = this.clientOf(ClusterServiceClient, member, credentials);
        return unary(client, ClusterServiceService.bootstrap, { spec, nodeId: member.id });
      }),
    );
  }

  /** Watches a node until its status is as wanted. */
  async untilStatus(
    node: Daemon,
    wanted: (status: NodeStatus) => boolean,
    credentials?: ChannelCredentials,
  ): Promise<NodeStatus> {
    const watch = this.clientOf(ClusterServiceClient, node, credentials).watchStatus({});
    try {
      for await (const { status } of watch) if (wanted(status)) return status as NodeStatus;
    } finally {
      watch.on('error', () => {});
      watch.cancel();
    }
    throw new Error('the watch has ended');
  }

  put(node: Daemon, key: string, credentials?: ChannelCredentials) {
    const client = this.clientOf(KvServiceClient, node, credentials);
    return unary(client, KvServiceService.put, { key, value: '1', session: undefined });
  }

  /** Writes through each node in turn until one is the leader, and returns it. A node's view of the leader may be stale. */
  writeOnLeader(nodes: readonly Daemon[], key: string, credentials?: ChannelCredentials): Promise<Daemon> {
    let attempts = 0;
    const writeOnNext = async () => {
      const node = nodes[attempts++ % nodes.length] as Daemon;
      await this.put(node, key, credentials);
      return node;
    };
    return retry(writeOnNext, { intervalMs: 50, timeoutMs: 45_000 });
  }

  protected stopAll(): Promise<void> {
    for (const client of this.#clients) client.close();
    return this.stop(...this.#started.map(([id]) => id));
  }
}
