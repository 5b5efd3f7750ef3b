import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createClient } from '../../src/client/index.js';
import { temporaryFolder } from '../end-to-end/binary.js';
import { NodeProcess } from '../end-to-end/node-process.js';
import { raftctl } from '../end-to-end/raftctl.js';

export const ids = [1, 2, 3];
export const diskMebibytes = 65_536;
const machine = fileURLToPath(new URL('faulty-machine.js', import.meta.url));

/**
 * Three node processes with TLS, under light load. Each has its own tmpfs, and is reached through a proxy that can
 * delay its traffic. This needs a mount namespace.
 */
export class Site {
  readonly folder = temporaryFolder();
  /** Added to the traffic of all nodes, in each direction. */
  delayMs = 0;
  readonly #nodes = new Map<number, NodeProcess>();
  readonly #endpoints: string[];

  /** @param ports nine free ones */
  constructor(private readonly ports: readonly number[]) {
    this.#endpoints = ids.map((id) => this.address(id, 'proxy'));
  }

  port(id: number, kind: 'listen' | 'proxy' | 'metrics'): number {
    return Number(this.ports[{ listen: 0, proxy: 3, metrics: 6 }[kind] + id - 1]);
  }

  address(...which: Parameters<Site['port']>): string {
    return `127.0.0.1:${this.port(...which)}`;
  }

  node(id: number): NodeProcess {
    return this.#nodes.get(id) as NodeProcess;
  }

  async open(): Promise<void> {
    await this.createCertificates('--client', 'admin:ops', ...ids.map((id) => `--node=${id}=127.0.0.1`));
    for (const id of ids) {
      mkdirSync(this.#path(`disk-${id}`));
      await this.shell(`mount -t tmpfs -o size=${diskMebibytes}m tmpfs disk-${id}`);
      createServer({ noDelay: true }, (near) => {
        const far = connect({ host: '127.0.0.1', port: this.port(id, 'listen'), noDelay: true });
        this.#forward(near, far);
        this.#forward(far, near);
      }).listen(this.port(id, 'proxy'), '127.0.0.1');
      await this.start(id);
    }
    await this.run(`cluster bootstrap ${ids.map((id) => `--peer=${id}=${this.address(id, 'proxy')}`).join(' ')}`);
    await this.run('wait leader');
    this.#startLoad();
  }

  /** Starts a node, after killing its old process. @param setup shell commands to run first */
  async start(id: number, setup = ':'): Promise<void> {
    await this.#nodes.get(id)?.kill();
    const flags = [
      ...['--advertise', this.address(id, 'proxy'), '--metrics', this.address(id, 'metrics')],
      ...['--tls-ca=ca.pem', `--tls-cert=node-${id}.pem`, `--tls-key=node-${id}-key.pem`, `--state-machine=${machine}`],
    ];
    const address = this.address(id, 'listen');
    this.#nodes.set(
      id,
      new NodeProcess({ id, address, dataDir: `disk-${id}/data`, home: this.folder.path, flags, setup }),
    );
    await this.node(id).listening();
  }

  /** Runs a command of raftctl as an admin. @throws Error if it fails */
  run(command: string): Promise<unknown> {
    const access = ['--cacert=ca.pem', '--cert=ops.pem', '--key=ops-key.pem', '-e', this.#endpoints.join()];
    return this.#raftctl([...command.split(' '), ...access]);
  }

  createCertificates(...flags: string[]): Promise<unknown> {
    return this.#raftctl(['certs', 'create', '--dir=.', ...flags]);
  }

  /** Runs shell commands in the working directory of the nodes. */
  async shell(commands: string): Promise<void> {
    await promisify(execFile)('bash', ['--norc', '-ec', commands], { cwd: this.folder.path });
  }

  async close(): Promise<void> {
    for (const [id, node] of this.#nodes) {
      await node.kill();
      await this.shell(`umount disk-${id}`);
    }
    this.folder.remove();
  }

  #path(name: string): string {
    return join(this.folder.path, name);
  }

  async #raftctl(args: readonly string[]): Promise<unknown> {
    return (await raftctl([...args, '--json'], this.folder.path)).data;
  }

  /** Five writes and five reads a second. Their failures show in the metrics. */
  #startLoad(): void {
    const pem = (name: string) => readFileSync(this.#path(`${name}.pem`));
    const tls = { ca: pem('ca'), cert: pem('ops'), key: pem('ops-key') };
    const client = createClient({ endpoints: this.#endpoints, tls, timeoutMs: 3000 });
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
