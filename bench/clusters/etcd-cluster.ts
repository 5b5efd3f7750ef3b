import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { UsageError } from '../../test/command-line/options.js';
import { UnaryChannel } from '../generator/unary-channel.js';
import { etcdPaths, isLeaderStatus } from './etcd-messages.js';
import type { MeasuredCluster, MeasuredNode } from './measured-cluster.js';

export interface EtcdClusterOptions {
  /** The path of the etcd binary. */
  readonly etcd: string;
  readonly nodes: number;
  /** The first port. Each node uses two. */
  readonly portBase: number;
  readonly dir?: string | undefined;
}

/** The defaults of both systems, set explicitly. */
const settings = ['--heartbeat-interval', '100', '--election-timeout', '1000'];
const startMsMax = 20_000;
const lookMs = 50;

/** "etcd" and its version. @throws UsageError if the binary is missing */
export function etcdVersion(etcd: string): string {
  const { status, stdout } = spawnSync(etcd, ['--version'], { encoding: 'utf8' });
  if (status === 0) return (stdout.split('\n', 1)[0] ?? '').replace(' Version:', '');
  throw new UsageError(
    `no etcd at "${etcd}": install it and name it with --etcd PATH, or measure without it: --no-etcd`,
  );
}

/** Starts etcd with its default fsync, and waits for a leader. */
export async function startEtcd({ etcd, nodes, portBase, dir = tmpdir() }: EtcdClusterOptions): Promise<EtcdCluster> {
  const folder = mkdtempSync(join(dir, 'etcd-bench-'));
  const members = Array.from({ length: nodes }, (_, at) => ({
    name: `e${at + 1}`,
    address: `127.0.0.1:${portBase + 2 * at}`,
    peerUrl: `http://127.0.0.1:${portBase + 2 * at + 1}`,
  }));
  const initial = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  const running = members.map(({ name, address, peerUrl }) => {
    const log = openSync(join(folder, `${name}.log`), 'a');
    const child = spawn(
      etcd,
      [
        ...['--name', name, '--data-dir', join(folder, name), '--initial-cluster', initial, ...settings],
        ...['--listen-client-urls', `http://${address}`, '--advertise-client-urls', `http://${address}`],
        ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ],
      { stdio: ['ignore', log, log] },
    );
    closeSync(log);
    return { address, child };
  });
  const cluster = new EtcdCluster(folder, running);
  try {
    await cluster.leader();
    return cluster;
  } catch (thrown) {
    const words = readFileSync(join(folder, 'e1.log'), 'utf8').trimEnd().split('\n').slice(-5).join('\n');
    await cluster.stop();
    throw new Error(`etcd did not start:\n${words}`, { cause: thrown });
  }
}

/** Members of etcd on loopback. */
class EtcdCluster implements MeasuredCluster {
  readonly system = 'etcd';

  constructor(
    private readonly folder: string,
    private readonly members: readonly { readonly address: string; readonly child: ChildProcess }[],
  ) {}

  nodes(): readonly MeasuredNode[] {
    return this.members.map(({ address, child: { pid = 0 } }) => ({ address, processId: pid }));
  }

  async leader(): Promise<string> {
    for (const until = performance.now() + startMsMax; performance.now() < until; await pause(lookMs)) {
      for (const { address } of this.members) if (await leads(address)) return address;
    }
    throw new Error('no member of etcd leads');
  }

  async stop(): Promise<void> {
    await Promise.all(
      this.members.map(async ({ child }) => {
        if (child.exitCode !== null || child.signalCode !== null) return;
        child.kill('SIGKILL');
        await once(child, 'exit');
      }),
    );
    rmSync(this.folder, { recursive: true, force: true });
  }
}

async function leads(address: string): Promise<boolean> {
  const channel = new UnaryChannel(address);
  try {
    return isLeaderStatus(await channel.call(etcdPaths.status, new Uint8Array()));
  } catch {
    return false;
  } finally {
    channel.close();
  }
}
