import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { poll } from '../../src/base/poll.js';
import { processorMs } from '../figures/process-usage.js';
import { OrderProcess } from '../order-process.js';
import type { LoadOrder, Voter } from './load.js';
import type { Sample } from './table.js';

/** See `order` in driver/main.go. */
interface DriverOrder {
  readonly job: string;
  readonly inFlight?: number;
  readonly node?: number;
  readonly id?: number;
}

interface ContenderOptions {
  /** A built checkout of raftctl. Undefined for etcd. */
  readonly build: string | undefined;
  readonly driver: string;
  readonly driverFlags: readonly string[];
  /** The first of `portsOfContender` ports. */
  readonly port: number;
  /** The folder of the certificates, if the cluster has TLS. */
  readonly certs: string | undefined;
  readonly keys: number;
  readonly turnMs: number;
}

/** Four nodes have an address for clients, and in etcd another one for peers. */
export const portsOfContender = 8;
/** Ends only an order that hangs. The longest one loads the store. */
const orderMsMax = 15 * 60_000;

/** One side of the comparison: the Go driver with its cluster, and a Node process for the loads that Go cannot make. */
export class Contender {
  #driver: { child: ChildProcessWithoutNullStreams; lines: AsyncIterator<string>; ended: Promise<string> } | undefined;
  #load: OrderProcess<LoadOrder> | undefined;
  #lastId = 3;
  #isClosed = false;

  constructor(readonly options: ContenderOptions) {}

  get isRunning(): boolean {
    return this.#driver !== undefined;
  }

  /** Starts the nodes that do not run, and loads the keys if they are missing. */
  async start(): Promise<void> {
    await this.#stopLoad();
    if (this.#isClosed) throw new Error('the benchmark has ended');
    this.#driver ??= this.#spawnDriver();
    this.#load = new OrderProcess(join(import.meta.dirname, 'load.js'));
    await this.ask({ job: 'start' });
  }

  /** @throws the driver's panic. The driver and its nodes have then ended. */
  async ask(order: DriverOrder): Promise<Sample & { readonly nodes: readonly Voter[] }> {
    if (this.#driver === undefined) throw new Error('the cluster is stopped');
    const { child, lines, ended } = this.#driver;
    child.stdin.write(`${JSON.stringify(order)}\n`);
    const timer = setTimeout(() => child.stdin.end(), orderMsMax);
    const line = await lines.next().finally(() => clearTimeout(timer));
    if (line.done) throw new Error((await ended) || `"${order.job}" did not finish`);
    return JSON.parse(line.value);
  }

  async voters(): Promise<readonly Voter[]> {
    return (await this.ask({ job: 'describe' })).nodes;
  }

  async leader(): Promise<Voter> {
    return poll(async () => (await this.voters()).find(({ leads }) => leads), { intervalMs: 10 });
  }

  /** The id and the addresses of the next spare node. An id is never used twice. */
  nextSpare(): { id: number; address: string; peerAddress: string } {
    const { port } = this.options;
    return { id: ++this.#lastId, address: `127.0.0.1:${port + 3}`, peerAddress: `127.0.0.1:${port + 7}` };
  }

  /** Runs one turn in the load process. */
  async load(order: Pick<LoadOrder, 'through' | 'call' | 'inFlight'>, voter?: Voter): Promise<Sample> {
    const { build = '', certs, keys, turnMs } = this.options;
    return this.#loadProcess().ask({ ...order, build, certs, keys, turnMs, voter: voter ?? (await this.leader()) });
  }

  /** The processes of the nodes and of the load, by name. */
  async processes(): Promise<Map<string, number>> {
    const named = new Map([['load', this.#loadProcess().processId]]);
    for (const { id, leads, processId } of await this.voters()) {
      if (processId !== undefined) named.set(`${leads ? 'leader' : 'follower'}-${id}`, processId);
    }
    return named;
  }

  /** Waits for up to two minutes until work in the background has ended, such as the scan of a restarted node. */
  async settle(): Promise<void> {
    const processes = [...(await this.processes()).values()];
    const usedMs = () => processes.reduce((sum, processId) => sum + processorMs(processId), 0);
    const isIdle = async () => {
      const beforeMs = usedMs();
      await pause(500);
      return usedMs() - beforeMs < 100;
    };
    await poll(isIdle, { intervalMs: 0, timeoutMs: 120_000 });
  }

  /** Resolves when all processes have ended. The data stays. */
  async stop(): Promise<void> {
    this.#driver?.child.stdin.end();
    await Promise.all([this.#stopLoad(), this.#driver?.ended]);
    this.#driver = undefined;
  }

  /** Stops for good. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.stop();
  }

  #spawnDriver() {
    const { driver, driverFlags, build = '', certs = '', port, keys, turnMs } = this.options;
    const flags = [`-checkout=${build}`, `-certs=${certs}`, `-port=${port}`, `-keys=${keys}`, `-turn=${turnMs}ms`];
    const child = spawn(driver, [...driverFlags, ...flags]);
    // If the driver has ended, `ask` reports its panic instead.
    child.stdin.on('error', () => {});
    let stderr = '';
    child.stderr.on('data', (chunk) => {
      stderr += chunk;
    });
    const ended = new Promise<string>((resolve) => {
      child.once('close', () => resolve(stderr.replace(/^panic: /, '').split('\n\ngoroutine ')[0] ?? ''));
    });
    return { child, ended, lines: createInterface(child.stdout)[Symbol.asyncIterator]() };
  }

  #loadProcess(): OrderProcess<LoadOrder> {
    if (this.#load === undefined) throw new Error('the cluster is stopped');
    return this.#load;
  }

  async #stopLoad(): Promise<void> {
    const load = this.#load;
    this.#load = undefined;
    await load?.stop();
  }
}
