import { cpSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Random } from '../../src/base/random.js';
import { type Client, createClient } from '../../src/client/index.js';
import type { NodeProcess, NodeSettings } from '../harness/node-process.js';
import { freePorts } from '../harness/ports.js';
import { raftctl } from '../harness/raftctl.js';
import type { MachineName } from './clients.js';
import { LinkProxy } from './link-proxy.js';
import { Links } from './links.js';
import { SkewedClocks } from './skewed-clock.js';
import { SmallDisk } from './small-disk.js';
import { canTellOwners } from './socket-owner.js';
import { WatchedCluster } from './watched-cluster.js';

export interface TorturedClusterOptions {
  readonly ids: readonly number[];
  readonly machine: MachineName;
  /** More flags of `raftctl node start`. */
  readonly flags: readonly string[];
  /** Folder for data and logs. */
  readonly folder: string;
  readonly random: Random;
  /** Shell commands that run before each node, in its process. */
  readonly setup?: string;
}

/** Reserves for the small disks. Below the first a node refuses writes, and below the second it refuses entries. */
export const reserves = { spaceMiB: 16, appendMiB: 6 } as const;

/** A cluster of real processes whose disks, links and clocks can be made faulty. */
export class TorturedCluster extends WatchedCluster {
  readonly links: Links;
  readonly disks: ReadonlyMap<number, SmallDisk>;
  readonly clocks: SkewedClocks | undefined;
  /** Faults that this machine does not support, with the reasons. */
  readonly missing: readonly string[];
  readonly #fullDisks = new Set<number>();
  /** Nodes whose disk has been full since they started. */
  readonly #outOfSpace = new Set<number>();
  readonly #proxies: readonly LinkProxy[];
  readonly #client: Client;

  /** @param ports two for each node: first those of the proxies, then those that the nodes listen on */
  private constructor(
    private readonly options: TorturedClusterOptions,
    private readonly ports: readonly number[],
  ) {
    super(options, ports);
    const { ids, folder, random } = options;
    this.links = new Links(ids, random);
    this.#proxies = ids.map((id) => {
      const node = { id, publicPort: this.#portOf(id, 'public'), port: this.#portOf(id, 'own') };
      return new LinkProxy(node, this.links, () => this.pids);
    });
    for (const id of ids) mkdirSync(join(folder, `node-${id}`));
    const disks = ids.map((id) => [id, SmallDisk.make(folder, `node-${id}`)] as const);
    this.disks = new Map(disks.flatMap(([id, disk]) => (typeof disk === 'string' ? [] : [[id, disk]])));
    const clocks = SkewedClocks.make(folder);
    this.clocks = typeof clocks === 'string' ? undefined : clocks;
    const noDisk = disks.map(([, disk]) => disk).find((disk) => typeof disk === 'string');
    this.missing = [
      noDisk && `no disk faults: ${noDisk}`,
      typeof clocks === 'string' && `no clock faults: ${clocks}`,
      !canTellOwners && `no link faults: socket owners are unknown on ${process.platform}`,
    ].filter((reason) => typeof reason === 'string');
    this.#client = createClient({ endpoints: this.addresses, timeoutMs: 1500 });
  }

  /** Starts and bootstraps all nodes, and waits for a leader. */
  static async open(options: TorturedClusterOptions): Promise<TorturedCluster> {
    const cluster = new TorturedCluster(options, await freePorts(options.ids.length * 2));
    try {
      await Promise.all(cluster.#proxies.map((proxy) => proxy.listen()));
      await Promise.all(cluster.ids.map((id) => cluster.startNode(id)));
      await cluster.bootstrap(cluster.ids);
    } catch (thrown) {
      await cluster.close(true);
      throw cluster.broken.aborted ? cluster.broken.reason : thrown;
    }
    return cluster;
  }

  get addresses(): readonly string[] {
    return this.ids.map((id) => this.address(id));
  }

  override dataDir(id: number): string {
    return join(this.folder, `node-${id}`, 'data');
  }

  /** @param setup runs before the `setup` of the cluster */
  override launch(id: number, flags: readonly string[] = [], { setup }: Partial<NodeSettings> = {}): NodeProcess {
    const ownFlags = [
      ...['--advertise', this.address(id), '--state-machine', this.options.machine, '--log-level', 'warn'],
      ...['--space-reserve', `${reserves.spaceMiB}MiB`, '--append-reserve', `${reserves.appendMiB}MiB`],
    ];
    if (!this.#fullDisks.has(id)) this.#outOfSpace.delete(id);
    return super.launch(id, [...ownFlags, ...flags], {
      address: `127.0.0.1:${this.#portOf(id, 'own')}`,
      setup: [setup, this.options.setup].filter(Boolean).join('; ') || ':',
    });
  }

  /** @param leftBytes if 0, the node is allowed to exit */
  fillDisk(id: number, leftBytes: number): void {
    if (leftBytes === 0) {
      this.#fullDisks.add(id);
      this.#outOfSpace.add(id);
    }
    this.disks.get(id)?.fill(leftBytes);
  }

  emptyDisks(): void {
    for (const disk of this.disks.values()) disk.empty();
    this.#fullDisks.clear();
  }

  /** The leader's id, if a reachable node knows it. */
  async leader(): Promise<number | undefined> {
    return this.#client.leader().then(
      ({ id }) => id,
      () => undefined,
    );
  }

  /** The torture test covers the built program too. */
  override execute<Data>(args: readonly string[]) {
    return raftctl<Data>(args, this.folder);
  }

  /** Kills all processes. @param keep whether to keep the nodes' data in the folder */
  override async close(keep = false): Promise<void> {
    this.#client.close();
    await this.kill(...this.running);
    await Promise.all(this.#proxies.map((proxy) => proxy.close()));
    this.emptyDisks();
    for (const disk of this.disks.values()) {
      const kept = `${disk.path}.kept`;
      if (keep) cpSync(disk.path, kept, { recursive: true, filter: (path) => !path.includes('/LOCK') });
      disk.remove();
      if (keep) renameSync(kept, disk.path);
    }
    if (!keep) rmSync(this.folder, { recursive: true, force: true });
  }

  protected override metFullDisk({ settings, stderr }: NodeProcess): boolean {
    return this.#outOfSpace.has(settings.id) && /E_DISK|E_NO_SPACE|No space left/.test(stderr);
  }

  #portOf(id: number, which: 'public' | 'own'): number {
    const at = this.ids.indexOf(id) + (which === 'own' ? this.ids.length : 0);
    const port = this.ports[at];
    if (port === undefined) throw new Error(`node ${id} has no port`);
    return port;
  }
}
