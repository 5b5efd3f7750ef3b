import { setImmediate } from 'node:timers/promises';
import { ChannelCredentials } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Daemon } from '../../src/daemon/index.js';
import { KvServiceClient } from '../../src/gen/raftctl/v1/kv.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

/** Reads from all nodes in turn, with only the transparent retries of gRPC. */
class PlainReaders {
  readonly failures: unknown[] = [];
  /** Nodes that have answered since it was last cleared. */
  readonly answeredBy = new Set<string>();
  readonly #client: KvServiceClient;
  readonly #readers: readonly Promise<void>[];
  #isOver = false;

  constructor(addresses: readonly string[], count: number) {
    this.#client = new KvServiceClient(`ipv4:${addresses.join(',')}`, ChannelCredentials.createInsecure(), {
      'grpc.service_config': JSON.stringify({ loadBalancingConfig: [{ round_robin: {} }], methodConfig: [] }),
      'grpc.initial_reconnect_backoff_ms': 100,
      'grpc.max_reconnect_backoff_ms': 100,
    });
    this.#readers = Array.from({ length: count }, async () => {
      while (!this.#isOver) await this.#read();
    });
  }

  async untilAnsweredBy(...addresses: string[]): Promise<void> {
    this.answeredBy.clear();
    const hasAll = () => addresses.every((address) => this.answeredBy.has(address));
    await vi.waitUntil(hasAll, { interval: 5, timeout: 30_000 });
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#readers);
    this.#client.close();
  }

  #read(): Promise<void> {
    return new Promise((resolve) => {
      const call = this.#client.get({ key: 'key', consistency: 0 }, (error) => {
        if (error === null) this.answeredBy.add(call.getPeer());
        else this.failures.push(error);
        resolve();
      });
    });
  }
}

/** A long election timeout, so that a slow disk causes no election. */
const config = { tickMs: 20, electionTicks: 50, heartbeatTicks: 2 };

let running: InProcessCluster;
beforeEach(() => {
  running = new InProcessCluster();
});
afterEach(() => running.close());

test('no call of a plain gRPC client fails while each node is restarted', async () => {
  const nodes = await Promise.all([1, 2, 3].map((id) => running.startNode(id, { config })));
  await running.bootstrapOverGrpc(nodes);
  const addresses = nodes.map(({ address }) => address);
  const isLed = (daemon: Daemon) => running.untilStatus(daemon, ({ leader }) => leader !== 0);
  await Promise.all(nodes.map(isLed));
  const readers = new PlainReaders(addresses, 8);
  await readers.untilAnsweredBy(...addresses);
  for (const [at, daemon] of nodes.entries()) {
    await daemon.stop();
    await readers.untilAnsweredBy(...addresses.filter((address) => address !== daemon.address));
    await isLed(await running.startNode(at + 1, { listen: daemon.address, config }));
    await readers.untilAnsweredBy(...addresses);
  }
  await readers.stop();
  expect(readers.failures).toEqual([]);
});

test('a call that is already in the socket of an idle follower is answered before it stops', async () => {
  const nodes = await Promise.all([1, 2, 3].map((id) => running.startNode(id, { config })));
  await running.bootstrapOverGrpc(nodes);
  const statuses = await Promise.all(nodes.map((node) => running.untilStatus(node, ({ leader }) => leader !== 0)));
  const follower = nodes[statuses.findIndex(({ id, leader }) => id !== leader)]!;
  const client = new KvServiceClient(follower.address, ChannelCredentials.createInsecure());
  const read = () => new Promise((resolve) => client.get({ key: 'key', consistency: 0 }, resolve));
  expect(await read()).toBeNull();

  const failure = read();
  // The client writes its request in this turn of the event loop, and the node reads it in the next.
  await setImmediate();
  await follower.stop();
  expect(await failure).toBeNull();
  client.close();
});
