import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { DaemonOptions } from '../../src/daemon/daemon-options.js';
import { binary, ending } from '../harness/binary.js';
import { cleanEnvironment } from '../harness/environment.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { runInProcess } from '../harness/in-process-command.js';

/** Matches commands that run until Ctrl-C. */
export const endless = /raftctl (watch|kv watch|top|audit tail|node start|(status|progress) .*--watch)/;

/** Matches commands that need their own variables, stdin and stdout. */
const needsProcess = /^raftctl (playground|kv txn|context add)| -( |$)/;

/** Programs on the PATH of the examples. `raftctl` sends its arguments to the test, which saves a process start. */
const programs = {
  raftctl: `exec 3<>"/dev/tcp/127.0.0.1/$TEST_PORT"
printf '%s\\0' "$#" "$RAFTCTL_CONTEXT" "$@" >&3
read -r code <&3
[ "$code" = process ] && exec "${process.execPath}" "${binary}" "$@" 3<&-
cat <&3
exit "$code"`,
  ssh: 'shift; exec bash -c "$*"',
  systemctl: ':',
  logger: 'echo "logged $*"',
};

/** A real shell in a temporary folder, next to real nodes that run in this process. */
export class ExampleShell {
  readonly env: NodeJS.ProcessEnv;
  readonly cluster: InProcessCluster;
  readonly #server = createServer((socket) => this.#serve(socket));
  #stderr = '';
  /** Commands in this process share its stdout, so they run one at a time. */
  #queue: Promise<unknown> = Promise.resolve();

  private constructor(cluster: InProcessCluster) {
    this.cluster = cluster;
    this.env = {
      ...cleanEnvironment(cluster.folder),
      PATH: `${this.path('bin')}:${process.env['PATH']}`,
      RAFTCTL_CONFIG: this.path('config.yaml'),
      RAFTCTL_ENDPOINTS: cluster.endpoints([1, 2, 3]),
    };
    mkdirSync(this.path('bin'));
    for (const [name, text] of Object.entries(programs)) {
      writeFileSync(this.path(`bin/${name}`), `#!/usr/bin/env bash\n${text}\n`, { mode: 0o755 });
    }
  }

  static async open(): Promise<ExampleShell> {
    const shell = new ExampleShell(await InProcessCluster.prepare({ ids: [1, 2, 3, 4, 5, 6, 7, 8, 9] }));
    await once(shell.#server.listen(0, '127.0.0.1'), 'listening');
    shell.env['TEST_PORT'] = String((shell.#server.address() as AddressInfo).port);
    return shell;
  }

  path(name: string): string {
    return join(this.cluster.folder, name);
  }

  /** Starts nodes in `data/ID`. */
  async startNodes(ids: readonly number[], options: Partial<DaemonOptions> = {}): Promise<void> {
    await Promise.all(ids.map((id) => this.cluster.startNode(id, { dataDir: this.path(`data/${id}`), ...options })));
  }

  /** Starts a script that stops at its first failure, also in a pipe. */
  start(script: string) {
    const options = { cwd: this.cluster.folder, env: this.env, detached: true };
    const child = spawn('bash', ['--norc', '-eo', 'pipefail', '-c', this.#localize(script)], options);
    child.stdin.end();
    let stdout = '';
    this.#stderr = '';
    child.stdout.on('data', (chunk) => {
      stdout += chunk;
    });
    child.stderr.on('data', (chunk) => {
      this.#stderr += chunk;
    });
    const ended = ending(child).then(({ exitCode }) => ({ exitCode, stdout, stderr: this.#stderr }));
    const isRunning = () => child.exitCode === null && child.signalCode === null;
    const stop = () => {
      if (isRunning()) process.kill(-child.pid!, 'SIGTERM');
      return ended;
    };
    return { ended, isRunning, stop, stdout: () => stdout };
  }

  /** Runs a script that must succeed, and returns its output. */
  async run(script: string): Promise<string> {
    const { exitCode, stdout, stderr } = await this.start(script).ended;
    expect(exitCode, `${script}\n${stdout}${stderr}`).toBe(0);
    return stdout.trim();
  }

  /** Removes the files that scripts have written. */
  clean(): void {
    for (const name of readdirSync(this.cluster.folder)) {
      if (name !== 'bin' && name !== 'data') rmSync(this.path(name), { recursive: true });
    }
  }

  async close(): Promise<void> {
    this.#server.close();
    await this.cluster.close();
  }

  /** The only edits to an example: local addresses, paths, ids and restarts, and shorter waits. */
  #localize(script: string): string {
    const address = (id: unknown) => this.cluster.address(Number(id) || 1);
    return script
      .replace(/10\.0\.0\.(\d):7400|127\.0\.0\.1:740(\d)/g, (_, host, port) => address(host ?? port))
      .replace(/10\.0\.9\.(\d):7400/g, (_, host) => address(6 + Number(host)))
      .replace(/ \/(etc|var)\//g, ' ./$1/')
      .replace('01HZX3P2QK7V', '"$CHANGE"')
      .replace(/ssh \{\w+\} systemctl restart raftnode/, 'raftctl restart-node {id}')
      .replace('raftctl cluster restart', '$& --stay-up 200ms')
      .replace('--since 48210', '--since 1')
      .replace('voter-down>30s', 'voter-down>1s')
      .replace(/ --(duration|port) \w+/g, '')
      .replace(/raftctl (bench run|check \w+)/g, '$& --duration 200ms')
      .replace('raftctl playground', `$& --port ${Number(address(1).split(':')[1]) - 1}`);
  }

  #serve(socket: Socket): void {
    let received = '';
    socket.on('error', () => socket.destroy());
    socket.setEncoding('utf8').on('data', (chunk) => {
      received += chunk;
      const [count, context = '', ...argv] = received.split('\0').slice(0, -1);
      if (argv.length !== Number(count)) return;
      // `cluster restart` holds the queue while it waits for this.
      if (argv[0] === 'restart-node') return void this.#restart(Number(argv[1])).then(() => socket.end('0\n'));
      this.#queue = this.#queue.then(async () => socket.end(await this.#execute(argv, context)));
    });
  }

  async #restart(id: number): Promise<void> {
    await this.cluster.stop(id);
    await this.startNodes([id]);
  }

  /** Returns the exit code in a line, and then stdout. */
  async #execute(argv: readonly string[], context: string): Promise<string> {
    const line = `raftctl ${argv.join(' ')}`;
    if (endless.test(line) || needsProcess.test(line)) return 'process\n';
    const run = (...more: string[]) =>
      runInProcess([...argv, ...more], this.cluster.folder, { ...this.env, RAFTCTL_CONTEXT: context });
    let result = await run();
    // A person would answer the prompt.
    const answer = result?.exitCode === 11 && /add (--yes|--confirm [^\s"]+)/.exec(result.stderr + result.stdout)?.[1];
    if (answer) result = await run(...answer.split(' '));
    if (result === undefined) return 'process\n';
    this.#stderr += result.stderr;
    return `${result.exitCode}\n${result.stdout}`;
  }
}
