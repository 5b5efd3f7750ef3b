import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { processorMs } from '../../bench/figures/process-usage.js';
import type { System } from '../../bench/generator/calls.js';
import { callForms } from '../../bench/generator/calls.js';
import { retry } from '../../src/base/poll.js';
import { type Client, createClient, type TlsOptions } from '../../src/client/index.js';
import { Channel } from '../../src/clusters/etcd/channel.js';
import { MaintenanceService } from '../../src/gen/etcdserverpb/etcd.js';
import { ClusterServiceService, Role } from '../../src/gen/raftctl/v1/cluster.js';
import { LeaderServiceService } from '../../src/gen/raftctl/v1/leader.js';

const checkout = fileURLToPath(new URL('../../..', import.meta.url));
const program = join(checkout, 'bin/raftctl.js');
export const networkScript = join(checkout, 'test/regions/network.sh');

const ids = [1, 2, 3, 4, 5];
const regionOf = (id: number) => 'aabbc'.charAt(id - 1);
const hostOf = (id: number) => `10.0.${'abc'.indexOf(regionOf(id)) + 1}.${id}`;
const clientPorts = { raftctl: 7400, etcd: 2379 };
const addressOf = (id: number, system: System) => `${hostOf(id)}:${clientPorts[system]}`;
const timeoutMs = 60_000;
const pace = { intervalMs: 100, timeoutMs };

/** Changes the network, as in `network('cut', 'a')`. See `network.sh`. */
export function network(...args: string[]): void {
  execFileSync(networkScript, args);
}

/** Five voters of raftctl or etcd, with TLS and default settings: 1 and 2 in region a, 3 and 4 in b, and 5 in c. */
export class RegionCluster {
  readonly #tls: TlsOptions;
  readonly #running = new Map<number, ChildProcess>();
  readonly #channels = new Map<number, Channel>();
  readonly #clients: Client[] = [];

  /** @param dir an empty folder for certificates, data and logs */
  constructor(
    readonly system: System,
    readonly dir: string,
  ) {
    const nodes = ids.map((id) => `--node=${id}=${hostOf(id)}`);
    execFileSync(process.execPath, [program, 'certs', 'create', '--dir', dir, '--client', 'admin:ops', ...nodes]);
    const pem = (name: string) => readFileSync(join(dir, `${name}.pem`));
    this.#tls = { ca: pem('ca'), cert: pem('ops'), key: pem('ops-key') };
  }

  async start(): Promise<void> {
    for (const id of ids) {
      const log = openSync(join(this.dir, `n${id}.log`), 'a');
      const command = ['in', regionOf(id), ...(this.system === 'etcd' ? etcdCommand(id) : raftctlCommand(id))];
      this.#running.set(id, spawn(networkScript, command, { cwd: this.dir, stdio: ['ignore', log, log] }));
      closeSync(log);
    }
    await Promise.all(ids.map((id) => retry(() => this.status(id), pace)));
    if (this.system === 'etcd') return;
    const [client, voters] = [this.client(), ids.map((id) => ({ id, address: addressOf(id, 'raftctl') }))];
    await client.bootstrap({ name: 'regions', voters });
    client.close();
  }

  /** A client of raftctl with these nodes as endpoints. It is closed with the cluster. */
  client(nodes = ids): Client {
    const endpoints = nodes.map((id) => addressOf(id, 'raftctl'));
    const client = createClient({ endpoints, tls: this.#tls, timeoutMs });
    this.#clients.push(client);
    return client;
  }

  /** The open connection to one node. Both systems get the same gRPC client. */
  channel(id: number): Channel {
    const options = { endpoints: [], timeoutMs, dialTimeoutMs: timeoutMs, discover: false, tls: this.#tls };
    const channel = this.#channels.get(id) ?? new Channel(`https://${addressOf(id, this.system)}`, options);
    this.#channels.set(id, channel);
    return channel;
  }

  /** Sends one request to one node, without retries. */
  call(id: number, kind: 'write' | 'read' | 'read-local', key: string, value = ''): Promise<Buffer> {
    const form = callForms[this.system][kind];
    const asItIs = (bytes: Buffer) => bytes;
    const method = { path: form.path, requestSerialize: asItIs, responseDeserialize: asItIs };
    return this.channel(id).unary(method, Buffer.from(form.message(key, value)), timeoutMs);
  }

  async status(id: number): Promise<{ leads: boolean; term: number; memberId: string; leaderId: string }> {
    if (this.system === 'etcd') {
      const { header, leader, raftTerm } = await this.channel(id).unary(MaintenanceService.status, {}, timeoutMs);
      return { leads: header?.memberId === leader, term: raftTerm, memberId: header?.memberId ?? '', leaderId: leader };
    }
    const { status } = await this.channel(id).unary(ClusterServiceService.getStatus, {}, timeoutMs);
    return {
      leads: status?.role === Role.LEADER,
      term: status?.hardState?.term ?? 0,
      memberId: String(id),
      leaderId: String(status?.leader),
    };
  }

  /** Makes this node the leader, and waits until it accepts a write. */
  async moveLeader(target: number): Promise<void> {
    await retry(async () => {
      const { memberId: targetId } = await this.status(target);
      for (const id of this.#running.keys()) {
        if (id === target || !(await this.status(id)).leads) continue;
        if (this.system === 'etcd')
          await this.channel(id).unary(MaintenanceService.moveLeader, { targetID: targetId }, 5000);
        else await this.channel(id).unary(LeaderServiceService.transferLeader, { target }, 5000);
      }
      if (!(await this.status(target)).leads) throw new Error(`node ${target} does not lead`);
      await this.call(target, 'write', 'leader', String(target));
    }, pace);
  }

  /** The processor time that the running nodes have used together. */
  get processorMs(): number {
    return [...this.#running.values()].reduce((sum, { pid }) => sum + (pid === undefined ? 0 : processorMs(pid)), 0);
  }

  async kill(...victims: number[]): Promise<void> {
    for (const id of victims) {
      const child = this.#running.get(id);
      this.#running.delete(id);
      if (child?.kill('SIGKILL')) await once(child, 'exit');
    }
  }

  async stop(): Promise<void> {
    for (const open of [...this.#clients, ...this.#channels.values()]) open.close();
    await this.kill(...ids);
  }
}

function raftctlCommand(id: number): string[] {
  const address = addressOf(id, 'raftctl');
  return [
    ...[process.execPath, program, 'node', 'start', `--id=${id}`, `--listen=${address}`, `--data-dir=n${id}`],
    ...['--tls-ca=ca.pem', `--tls-cert=node-${id}.pem`, `--tls-key=node-${id}-key.pem`],
  ];
}

function etcdCommand(id: number): string[] {
  const peerUrl = (peer: number) => `https://${hostOf(peer)}:2380`;
  const clientUrl = `https://${addressOf(id, 'etcd')}`;
  return [
    ...['etcd', `--name=n${id}`, `--initial-cluster=${ids.map((peer) => `n${peer}=${peerUrl(peer)}`).join(',')}`],
    ...[`--listen-client-urls=${clientUrl}`, `--advertise-client-urls=${clientUrl}`],
    ...[`--listen-peer-urls=${peerUrl(id)}`, `--initial-advertise-peer-urls=${peerUrl(id)}`, '--peer-auto-tls'],
    ...['--trusted-ca-file=ca.pem', `--cert-file=node-${id}.pem`, `--key-file=node-${id}-key.pem`],
    // etcd keeps every revision, so five runs with values of 64 kB can exceed its default quota of 2 GiB.
    `--quota-backend-bytes=${64 * 1024 ** 3}`,
  ];
}

/** One situation to measure. Its code runs in region b. */
export interface Scenario {
  readonly summary: string;
  readonly runsOnlyIfNamed?: true;
  /** Runs once for each new cluster. The clusters share the network. */
  prepare(cluster: RegionCluster): Promise<void>;
  /** Runs after `prepare`, only to make the figures comparable. */
  warmUp?(cluster: RegionCluster): Promise<unknown>;
  /** One run. Returns figures by their titles, which include the unit. Throws if a call fails that must succeed. */
  measure(cluster: RegionCluster): Promise<Record<string, number>>;
  /** The range of a figure that docs/regions.md promises for raftctl, by its title. */
  readonly limits?: Readonly<Record<string, { readonly min?: number; readonly max?: number }>>;
}
