import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { type Client, createClient } from '../../src/client/index.js';
import { ProcessCluster } from '../harness/process-cluster.js';
import { raftctl } from '../harness/raftctl.js';

export const ids = [1, 2, 3];
export const diskMebibytes = 65_536;
const machine = fileURLToPath(new URL('faulty-machine.js', import.meta.url));

/**
 * Three node processes with TLS, under light load. Each has its own tmpfs, and is reached through a proxy that can
 * delay its traffic. This needs a mount namespace.
 */
export class Site extends ProcessCluster {
  /** Added to the traffic of all nodes, in each direction. */
  delayMs = 0;

  /** @param ports nine free ones */
  constructor(private readonly ports: readonly number[]) {
    super({ ids }, ports);
  }

  port(id: number, kind: 'proxy' | 'listen' | 'metrics'): number {
    return Number(this.ports[{ proxy: 0, listen: 3, metrics: 6 }[kind] + id - 1]);
  }

  override address(id: number, kind: Parameters<Site['port']>[1] = 'proxy'): string {
    return `127.0.0.1:${this.port(id, kind)}`;
  }

  async open(): Promise<void> {
    await this.createCertificates('--client', 'admin:ops', ...ids.map((id) => `--node=${id}=127.0.0.1`));
    for (const id of ids) {
      mkdirSync(join(this.folder, `disk-${id}`));
      await this.shell(`mount -t tmpfs -o size=${diskMebibytes}m tmpfs disk-${id}`);
      createServer({ noDelay: true }, (near) => {
        const far = connect({ host: '127.0.0.1', port: this.port(id, 'listen'), noDelay: true });
        this.#forward(near, far);
        this.#forward(far, near);
      }).listen(this.port(id, 'proxy'), '127.0.0.1');
      await this.#start(id);
    }
    await this.bootstrap(ids);
    this.#startLoad();
  }

  /** Kills a node, and starts it again. @param setup shell commands to run first */
  async restart(id: number, setup = ':'): Promise<void> {
    await this.kill(id);
    await this.#start(id, setup);
  }

  /** Runs a command of raftctl that must succeed. */
  type(command: string): Promise<unknown> {
    return this.succeed(command.split(' '));
  }

  /** A client with the role admin. The caller closes it. */
  openClient(timeoutMs: number): Client {
    const pem = (name: string) => readFileSync(join(this.folder, `${name}.pem`));
    const tls = { ca: pem('ca'), cert: pem('ops'), key: pem('ops-key') };
    return createClient({ endpoints: ids.map((id) => this.address(id)), tls, timeoutMs });
  }

  async createCertificates(...flags: string[]): Promise<unknown> {
    return (await raftctl(['certs', 'create', '--dir=.', '--json', ...flags], this.folder)).data;
  }

  /** Runs shell commands in the working directory of the nodes. */
  async shell(commands: string): Promise<void> {
    await promisify(execFile)('bash', ['--norc', '-ec', commands], { cwd: this.folder });
  }

  protected override async stopAll(): Promise<void> {
    await super.stopAll();
    await this.shell('umount disk-?');
  }

  /** Each command has its own process, because this one prints its progress meanwhile. */
  override execute<Data>(args: readonly string[]) {
    return raftctl<Data>([...args, '--cacert=ca.pem', '--cert=ops.pem', '--key=ops-key.pem'], this.folder);
  }

  #start(id: number, setup = ':'): Promise<unknown> {
    const flags = [
      ...['--advertise', this.address(id), '--metrics', this.address(id, 'metrics')],
      ...['--tls-ca=ca.pem', `--tls-cert=node-${id}.pem`, `--tls-key=node-${id}-key.pem`, `--state-machine=${machine}`],
    ];
    return this.startNode(id, flags, { address: this.address(id, 'listen'), dataDir: `disk-${id}/data`, setup });
  }

  /** Five writes and five reads a second. Their failures show in the metrics. */
  #startLoad(): void {
    const client = this.openClient(3000);
    const payload = new Uint8Array(100);
    setInterval(() => Promise.allSettled([client.propose(payload, { raw: true }), client.query(payload)]), 200);
  }

  #forward(from: Socket, to: Socket): void {
    let sent: Promise<unknown> = Promise.resolve();
    from.on('data', (bytes) => {
      sent = Promise.all([sent, this.delayMs && pause(this.delayMs)]).then(() => to.write(bytes));
    });
    from.on('error', () => {}).on('close', () => sent.then(() => to.destroy()));
  }
}
