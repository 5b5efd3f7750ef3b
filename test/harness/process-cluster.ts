import { cpSync, renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { TestCluster } from './cluster.js';
import { NodeProcess, type NodeSettings } from './node-process.js';
import { freePorts } from './ports.js';

export interface ClusterOptions {
  /** All nodes that the test will start. Each gets an address. */
  readonly ids: readonly number[];
  /** More flags of `raftctl node start`. */
  readonly flags?: readonly string[];
  /** The default is a new temporary folder. */
  readonly folder?: string;
}

/** A cluster in which every node is a real process. For tests about processes, disks or signals. */
export class ProcessCluster extends TestCluster {
  readonly #nodes = new Map<number, NodeProcess>();
  readonly #flags: readonly string[];

  protected constructor(options: ClusterOptions, ports: readonly number[]) {
    super(options.ids, ports, options.folder);
    this.#flags = options.flags ?? [];
  }

  /** Reserves an address for each node, and starts none. */
  static async prepare(options: ClusterOptions): Promise<ProcessCluster> {
    return new ProcessCluster(options, await freePorts(options.ids.length));
  }

  /** Starts all nodes, bootstraps `voters`, and waits for a leader. */
  static async start(options: ClusterOptions & { readonly voters: readonly number[] }): Promise<ProcessCluster> {
    const cluster = await ProcessCluster.prepare(options);
    await Promise.all(options.ids.map((id) => cluster.startNode(id)));
    await cluster.bootstrap(options.voters);
    return cluster;
  }

  /** Starts a node, or starts it again, and waits until it serves. */
  async startNode(id: number, flags: readonly string[] = [], more: Partial<NodeSettings> = {}): Promise<NodeProcess> {
    const node = this.launch(id, flags, more);
    this.#nodes.set(id, node);
    await node.listening();
    return node;
  }

  /** Starts a node without waiting. Use it if the start should fail. */
  launch(id: number, flags: readonly string[] = [], more: Partial<NodeSettings> = {}): NodeProcess {
    const defaults = { id, address: this.address(id), dataDir: this.dataDir(id), home: this.folder };
    return new NodeProcess({ ...defaults, flags: [...this.#flags, ...flags], ...more });
  }

  node(id: number): NodeProcess {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new Error(`node ${id} was never started`);
    return node;
  }

  async kill(...ids: readonly number[]): Promise<void> {
    await Promise.all(ids.map((id) => this.node(id).kill()));
  }

  /** Kills a node and copies its data directory. Returns a function that kills it again and restores the copy. */
  async copyDisk(id: number): Promise<() => Promise<void>> {
    await this.kill(id);
    const copy = join(this.folder, `copy-of-node-${id}`);
    // The lock is a socket, which cannot be copied.
    cpSync(this.dataDir(id), copy, { recursive: true, filter: (path) => !statSync(path).isSocket() });
    return async () => {
      await this.kill(id);
      this.wipe(id);
      renameSync(copy, this.dataDir(id));
    };
  }

  protected stopAll(): Promise<void> {
    return this.kill(...this.#nodes.keys());
  }
}
