import { randomBytes } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import type { ServiceError } from '@grpc/grpc-js';
import { retry } from '../../src/base/poll.js';
import type { Daemon } from '../../src/daemon/index.js';
import { KvServiceClient, KvServiceService } from '../../src/gen/raftctl/v1/kv.js';
import { NodeServiceClient, NodeServiceService } from '../../src/gen/raftctl/v1/node.js';
import { Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import { SnapshotServiceClient, SnapshotServiceService } from '../../src/gen/raftctl/v1/snapshot.js';
import { collectGarbage } from '../collect-garbage.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { detailOf, unary } from '../server/control-server.js';

/** Allowed memory growth since the first check. */
const growthBytesMax = 48 * 1024 * 1024;
/** Time for the node to lead again after an input made it step down, long enough for a busy machine. */
const servingMs = 30_000;

/** A single-node cluster in this process, with checks that detect damage from an input. */
export class RunningNode {
  readonly clusterId = randomBytes(16).toString('hex');
  /** A valid snapshot file of this node. */
  snapshot: Buffer = Buffer.alloc(0);
  /** Uncaught exceptions. Each fails the run, and so does a logged error. */
  readonly #defects: string[] = [];
  readonly #kv: KvServiceClient;
  readonly #settings: NodeServiceClient;
  #heapBytes: number | undefined;
  #writes = 0;
  readonly #onDefect = (thrown: unknown) => {
    this.#defects.push(thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown));
  };

  private constructor(
    private readonly cluster: InProcessCluster,
    private readonly daemon: Daemon,
  ) {
    process.on('unhandledRejection', this.#onDefect);
    process.on('uncaughtException', this.#onDefect);
    daemon.failed.catch(this.#onDefect);
    this.#kv = cluster.clientOf(KvServiceClient, daemon);
    this.#settings = cluster.clientOf(NodeServiceClient, daemon);
  }

  static async start(): Promise<RunningNode> {
    const cluster = new InProcessCluster();
    // Inputs often make the node step down, so it has a short election timeout.
    const daemon = await cluster.startNode(1, { config: { tickMs: 20 } });
    const node = new RunningNode(cluster, daemon);
    await cluster.bootstrapOverGrpc([daemon], undefined, node.clusterId);
    await node.expectServing();
    node.snapshot = await snapshotOf(cluster.clientOf(SnapshotServiceClient, daemon));
    return node;
  }

  get address(): string {
    return this.daemon.address;
  }

  /** The first defect, if any. */
  get defect(): string | undefined {
    const [logged] = this.cluster.logger.errors;
    if (logged === undefined) return this.#defects[0];
    return `${logged.message} ${String(logged.fields['stack'] ?? JSON.stringify(logged.fields))}`;
  }

  /**
   * Checks that a write succeeds and can be read back. First undoes a drain or an election pause, which an input may
   * have validly requested.
   */
  async expectServing(): Promise<void> {
    const [kv, settings] = [this.#kv, this.#settings];
    const key = 'fuzz';
    const value = String(++this.#writes);
    await withRetries(() => unary(settings, NodeServiceService.undrain, { nodeId: 1 }));
    await withRetries(() => unary(settings, NodeServiceService.setElections, { nodeId: 1, paused: false }));
    await withRetries(() => unary(kv, KvServiceService.put, { key, value, session: undefined }));
    const consistency = Consistency.LINEARIZABLE;
    const { pair } = await withRetries(() => unary(kv, KvServiceService.get, { key, consistency }));
    if (pair?.value !== value) throw new Error(`wrote ${value}, and read ${pair?.value}`);
  }

  /** Returns the value of a key, or undefined. */
  async get(key: string): Promise<string | undefined> {
    const { pair } = await unary(this.#kv, KvServiceService.get, { key, consistency: Consistency.LINEARIZABLE });
    return pair?.value;
  }

  /** @throws Error if memory has grown too much since the first call */
  async expectNoGrowth(): Promise<void> {
    this.cluster.logger.warnings.length = 0;
    const bytes = await heldBytes();
    this.#heapBytes ??= bytes;
    const more = bytes - this.#heapBytes;
    if (more > growthBytesMax) throw new Error(`${(more / 2 ** 20).toFixed(0)} MiB of memory growth`);
  }

  async close(): Promise<void> {
    await this.cluster.close();
    process.off('unhandledRejection', this.#onDefect);
    process.off('uncaughtException', this.#onDefect);
  }
}

/** Downloads a snapshot from the node. */
async function snapshotOf(client: SnapshotServiceClient): Promise<Buffer> {
  await unary(client, SnapshotServiceService.triggerSnapshot, { keepEntries: 0 });
  const chunks: Uint8Array[] = [];
  for await (const { part } of client.saveSnapshot({ stale: true, reason: 'fuzz', streaming: true })) {
    if (part?.$case === 'chunk') chunks.push(part.value);
  }
  return Buffer.concat(chunks);
}

/** Retries while the error is retryable. */
function withRetries<T>(ask: () => Promise<T>): Promise<T> {
  const isRetryable = (thrown: unknown) => detailOf(thrown as ServiceError)?.retryable === true;
  return retry(ask, { intervalMs: 20, timeoutMs: servingMs }, isRetryable);
}

/** Memory in use. The buffers that a collection frees are counted until their finalizers have run and the next one begins. */
async function heldBytes(): Promise<number> {
  collectGarbage();
  await setImmediate();
  collectGarbage();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}
