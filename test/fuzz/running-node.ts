import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ChannelCredentials, type ServiceError } from '@grpc/grpc-js';
import type { LogFields, Logger } from '../../src/base/logger.js';
import { retry } from '../../src/base/poll.js';
import { type Daemon, startDaemon } from '../../src/daemon/index.js';
import { ClusterServiceClient, ClusterServiceService } from '../../src/gen/raftctl/v1/cluster.js';
import { KvServiceClient, KvServiceService } from '../../src/gen/raftctl/v1/kv.js';
import { NodeServiceClient, NodeServiceService } from '../../src/gen/raftctl/v1/node.js';
import { Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import { SnapshotServiceClient, SnapshotServiceService } from '../../src/gen/raftctl/v1/snapshot.js';
import { collectGarbage } from '../collect-garbage.js';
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
  readonly #folder = mkdtempSync(join(tmpdir(), 'raftctl-fuzz-'));
  /** Logged errors and uncaught exceptions. Each fails the run. */
  readonly #defects: string[] = [];
  #daemon: Daemon | undefined;
  #kv: KvServiceClient | undefined;
  #settings: NodeServiceClient | undefined;
  #heapBytes: number | undefined;
  #writes = 0;
  readonly #onDefect = (thrown: unknown) => {
    this.#defects.push(thrown instanceof Error ? (thrown.stack ?? thrown.message) : String(thrown));
  };

  static async start(): Promise<RunningNode> {
    const node = new RunningNode();
    process.on('unhandledRejection', node.#onDefect);
    process.on('uncaughtException', node.#onDefect);
    const dataDir = join(node.#folder, 'n1');
    node.#daemon = await startDaemon({ id: 1, dataDir, listen: '127.0.0.1:0', config: { tickMs: 20 } }, node.#logger());
    node.#daemon.failed.catch(node.#onDefect);
    const cluster = new ClusterServiceClient(node.address, ChannelCredentials.createInsecure());
    const member = { id: 1, name: 'n1', address: node.address, addedIndex: 0 };
    const spec = { clusterId: node.clusterId, name: 'fuzz', members: [member], voters: [1], learners: [] };
    await unary(cluster, ClusterServiceService.bootstrap, { spec, nodeId: 1 });
    cluster.close();
    node.#kv = new KvServiceClient(node.address, ChannelCredentials.createInsecure());
    node.#settings = new NodeServiceClient(node.address, ChannelCredentials.createInsecure());
    await node.expectServing();
    node.snapshot = await snapshotOf(node.address);
    return node;
  }

  get address(): string {
    return this.#daemon?.address ?? '';
  }

  /** The first defect, if any. */
  get defect(): string | undefined {
    return this.#defects[0];
  }

  /**
   * Checks that a write succeeds and can be read back. First undoes a drain or an election pause, which an input may
   * have validly requested.
   */
  async expectServing(): Promise<void> {
    const [kv, settings] = [this.#kv, this.#settings];
    if (kv === undefined || settings === undefined) throw new Error('it has not been started');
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
    const kv = this.#kv;
    if (kv === undefined) throw new Error('it has not been started');
    const { pair } = await unary(kv, KvServiceService.get, { key, consistency: Consistency.LINEARIZABLE });
    return pair?.value;
  }

  /** @throws Error if memory has grown too much since the first call */
  expectNoGrowth(): void {
    const bytes = heldBytes();
    this.#heapBytes ??= bytes;
    const more = bytes - this.#heapBytes;
    if (more > growthBytesMax) throw new Error(`${(more / 2 ** 20).toFixed(0)} MiB of memory growth`);
  }

  async close(): Promise<void> {
    this.#kv?.close();
    this.#settings?.close();
    await this.#daemon?.stop();
    process.off('unhandledRejection', this.#onDefect);
    process.off('uncaughtException', this.#onDefect);
    rmSync(this.#folder, { recursive: true });
  }

  #logger(): Logger {
    const quiet = () => {};
    const error = (message: string, fields: LogFields = {}) =>
      void this.#defects.push(`${message} ${String(fields['stack'] ?? JSON.stringify(fields))}`);
    return { debug: quiet, info: quiet, warn: quiet, error };
  }
}

/** Downloads a snapshot from the node. */
async function snapshotOf(address: string): Promise<Buffer> {
  const client = new SnapshotServiceClient(address, ChannelCredentials.createInsecure());
  await unary(client, SnapshotServiceService.triggerSnapshot, { keepEntries: 0 });
  const chunks: Uint8Array[] = [];
  for await (const { part } of client.saveSnapshot({ stale: true, reason: 'fuzz' })) {
    if (part?.$case === 'chunk') chunks.push(part.value);
  }
  client.close();
  return Buffer.concat(chunks);
}

/** Retries while the error is retryable. */
function withRetries<T>(ask: () => Promise<T>): Promise<T> {
  const isRetryable = (thrown: unknown) => detailOf(thrown as ServiceError)?.retryable === true;
  return retry(ask, { intervalMs: 20, timeoutMs: servingMs }, isRetryable);
}

/** Memory in use after a garbage collection. */
function heldBytes(): number {
  collectGarbage();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}
