import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Target } from '../../../src/clusters/model.js';
import { send } from '../../../src/clusters/probing/http.js';
import { CertificateAuthority } from '../../../src/credentials/index.js';
import type { CommandRun } from '../../cli/run-command.js';
import { binary, ending, killAtExit, temporaryFolder } from '../../harness/binary.js';
import { cleanEnvironment } from '../../harness/environment.js';
import { runInProcess } from '../../harness/in-process-command.js';
import { freePorts } from '../../harness/ports.js';
import { type CommandResult, toResult } from '../../harness/raftctl.js';
import { waitUntil } from '../../wait-until.js';

type Program = 'vault' | 'nomad' | 'consul';

export interface ServerOptions {
  /** Default: 3. They are named v1, v2, … for Vault, n1, … for Nomad and c1, … for Consul. */
  readonly members?: number;
  /** The HTTP API needs TLS. */
  readonly tls?: boolean;
  /** How long the certificate of the servers is valid. Default: a year. */
  readonly certificateDays?: number;
  /** Calls need a token, which `env` has. Vault always needs one. */
  readonly acl?: boolean;
  /** Autopilot removes dead servers, as it does by default in Nomad and Consul. Default: false. */
  readonly removesDead?: boolean;
  /** More settings for each configuration file. */
  readonly settings?: object;
}

export interface Server {
  readonly name: string;
  /** Of the HTTP API. */
  readonly url: string;
  readonly raftAddress: string;
  readonly ports: { readonly http: number; readonly raft: number; readonly gossip: number };
  readonly dataDir: string;
}

/** A server in the Raft configuration. */
export interface Peer {
  readonly id: string;
  readonly name: string;
  readonly isVoter: boolean;
  readonly isLeader: boolean;
}

export const poll = <T>(condition: () => T | Promise<T>) => waitUntil(condition, { interval: 100 });

/** Real servers of Vault, Nomad or Consul on loopback. The tests read the products' own API as their witness. */
export abstract class Servers {
  readonly #folder = temporaryFolder();
  readonly #members = new Map<string, Server>();
  readonly #running = new Map<string, ChildProcess>();
  readonly #frozen = new Set<string>();
  readonly #children = new Map<ChildProcess, Promise<unknown>>();
  /** The working directory of all commands. With `tls`, it has ca.crt. */
  readonly home = this.#folder.path;
  /** The product's variables for all commands. They name only the first server: see `endpoints`. */
  readonly env: Record<string, string> = {};
  /** The gossip key that a server gets at its next start. The others have none. */
  readonly gossipKeys = new Map<string, string>();
  /** A token with all rights. */
  token: string | undefined;

  constructor(
    readonly program: Program,
    readonly variables: { readonly address: string; readonly token: string; readonly ca: string },
    protected readonly options: ServerOptions,
  ) {}

  /** The server's configuration file, and the arguments that precede its name. */
  protected abstract configure(server: Server): { readonly args: readonly string[]; readonly config: object };
  /** Runs once, when the first servers listen. */
  protected abstract initialize(): Promise<void>;
  /** The Raft configuration, as the leader has it. @throws Error without a leader */
  abstract peers(): Promise<Peer[]>;
  /** Adds an entry to the log through this server. */
  abstract write(on: string): Promise<unknown>;
  /** Makes a token with this policy, in the product's syntax. */
  abstract tokenWith(rules: string): Promise<string>;

  async bootstrap(): Promise<this> {
    const { members: count = 3, tls, certificateDays = 365 } = this.options;
    if (tls) this.env[this.variables.ca] = writeCertificates(this.home, certificateDays);
    for (let at = 1; at <= count; at++) await this.reserve(`${this.program[0]}${at}`);
    this.env[this.variables.address] = this.members[0]?.url ?? '';
    await Promise.all(this.members.map(({ name }) => this.start(name)));
    await this.initialize();
    if (this.token !== undefined) this.env[this.variables.token] = this.token;
    await this.voters(count);
    return this;
  }

  get members(): Server[] {
    return [...this.#members.values()];
  }

  /** The URLs of all servers, for `-e`. */
  get endpoints(): string {
    return this.members.map(({ url }) => url).join(',');
  }

  /** All servers, for tests that open the cluster in their own process. */
  get target(): Target {
    const tls = this.options.tls ? { ca: readFileSync(join(this.home, 'ca.crt')) } : undefined;
    const endpoints = this.members.map(({ url }) => url);
    return { endpoints, tls, token: this.token, timeoutMs: 20_000, dialTimeoutMs: 2000, discover: true };
  }

  /** Chooses the ports of a future server. It is not started. */
  async reserve(name: string): Promise<Server> {
    const [http = 0, raft = 0, gossip = 0] = await freePorts(3);
    const url = `${this.options.tls ? 'https' : 'http'}://127.0.0.1:${http}`;
    const dataDir = join(this.home, name);
    this.#members.set(name, { name, url, raftAddress: `127.0.0.1:${raft}`, ports: { http, raft, gossip }, dataDir });
    return this.member(name);
  }

  member(name: string): Server {
    const member = this.#members.get(name);
    if (member === undefined) throw new Error(`${name} is not reserved`);
    return member;
  }

  /** Starts a reserved server on the data that it has, and resolves when it listens. Vault is then sealed. */
  async start(name: string): Promise<void> {
    const server = this.member(name);
    const { args, config } = this.configure(server);
    mkdirSync(server.dataDir, { recursive: true });
    writeFileSync(`${server.dataDir}.json`, JSON.stringify({ ...config, ...this.options.settings }));
    const log = openSync(`${server.dataDir}.log`, 'w');
    const child = this.#spawn(this.program, [...args, `${server.dataDir}.json`], {}, log);
    closeSync(log);
    this.#running.set(name, child);
    void this.#children.get(child)?.then(() => this.#running.delete(name));
    await poll(() => {
      if (child.pid === undefined) throw new Error(`${this.program} is not on the path`);
      if (!this.#running.has(name)) throw new Error(readFileSync(`${server.dataDir}.log`, 'utf8').slice(-2000));
      return send(this.target, server.url, { path: '/v1/' }).catch(() => false);
    });
  }

  /** Starts a server again on its old data, and unseals Vault. */
  async restart(name: string): Promise<void> {
    await this.kill(name);
    await this.start(name);
  }

  /** Starts a reserved server with an empty data directory. It joins by itself. */
  async join(name: string): Promise<void> {
    await this.kill(name);
    rmSync(this.member(name).dataDir, { recursive: true, force: true });
    await this.restart(name);
  }

  async kill(name: string): Promise<void> {
    const child = this.#running.get(name);
    this.#frozen.delete(name);
    child?.kill('SIGKILL');
    if (child !== undefined) await this.#children.get(child);
  }

  /** Kills a server, and drops it from `members` and `endpoints`. */
  async forget(name: string): Promise<void> {
    await this.kill(name);
    this.#members.delete(name);
  }

  /** Stops a server without closing its connections. */
  freeze(name: string): void {
    this.#frozen.add(name);
    this.#running.get(name)?.kill('SIGSTOP');
  }

  thaw(name: string): void {
    this.#frozen.delete(name);
    this.#running.get(name)?.kill('SIGCONT');
  }

  pidOf(name: string): number {
    return this.#running.get(name)!.pid!;
  }

  /** Makes every write of a server to a file fail, as on a broken disk. It lasts until the server is restarted. */
  breakDisk(name: string): void {
    execFileSync('prlimit', ['--pid', String(this.#running.get(name)?.pid), '--fsize=1:unlimited']);
  }

  /** Waits until a running server leads, and returns its name. */
  leader(): Promise<string> {
    return poll(async () => {
      const name = (await this.peers().catch(() => [])).find(({ isLeader }) => isLeader)?.name;
      return this.#awake.find((awake) => awake === name);
    });
  }

  /** The names of the running servers that do not lead. */
  async followers(): Promise<string[]> {
    const leader = await this.leader();
    return this.#awake.filter((name) => name !== leader);
  }

  /** Waits until the cluster has exactly this many voters. */
  async voters(count: number): Promise<void> {
    await poll(async () => (await this.peers().catch(() => [])).filter(({ isVoter }) => isVoter).length === count);
  }

  get #awake(): string[] {
    return [...this.#running.keys()].filter((name) => !this.#frozen.has(name));
  }

  /** Calls the product's API with all rights, on one server or on the first that succeeds. @throws Error */
  async api<Result>(method: 'GET' | 'PUT' | 'POST' | 'DELETE', path: string, body?: unknown, on?: string) {
    const headers = this.token ? { [`X-${this.program}-Token`]: this.token } : {};
    let failure = 'no server is running';
    for (const name of on === undefined ? this.#awake : [on]) {
      const request = { method, path: `/v1/${path}`, body, headers, timeoutMs: 30_000 };
      const answer = await send(this.target, this.member(name).url, request).catch(String);
      if (typeof answer !== 'string' && answer.status < 300) return answer.json as Result;
      failure = typeof answer === 'string' ? answer : answer.text;
    }
    throw new Error(`${method} ${path}: ${failure}`);
  }

  /** Runs raftctl with only `this.env` and `env` set. An undefined value unsets a variable. */
  async raftctl<Data>(args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<CommandResult<Data>> {
    const run = await runInProcess(args, this.home, { HOME: this.home, ...this.env, ...env });
    return toResult(args, run ?? (await finish(this.startRaftctl(args, env))));
  }

  /** Like `raftctl`, but always in its own process, for a test that follows or kills the command. */
  startRaftctl(args: readonly string[], env: NodeJS.ProcessEnv = {}): ChildProcess {
    return this.#spawn(process.execPath, [binary, ...args], env);
  }

  /** Runs a bash script, such as a hint, in which `raftctl` and the product's own program reach this cluster. */
  shell(script: string): Promise<CommandRun> {
    const raftctl = `raftctl() { '${process.execPath}' '${binary}' "$@"; }`;
    return finish(this.#spawn('bash', ['--norc', '-c', `${raftctl}\n${script}`]));
  }

  async stop(): Promise<void> {
    for (const child of this.#children.keys()) child.kill('SIGKILL');
    await Promise.all(this.#children.values());
    this.#folder.remove();
  }

  #spawn(program: string, args: readonly string[], env: NodeJS.ProcessEnv = {}, output: number | 'pipe' = 'pipe') {
    const child = spawn(program, args, {
      cwd: this.home,
      env: { ...cleanEnvironment(this.home), CHECKPOINT_DISABLE: '1', ...this.env, ...env },
      stdio: ['pipe', output, output],
    });
    killAtExit(child);
    this.#children.set(child, new Promise((resolve) => child.once('exit', resolve).once('error', resolve)));
    return child;
  }
}

async function finish(child: ChildProcess): Promise<CommandRun> {
  child.stdin?.on('error', () => {}).end();
  const [stdout, stderr, { exitCode }] = await Promise.all([
    child.stdout ? text(child.stdout) : '',
    child.stderr ? text(child.stderr) : '',
    ending(child),
  ]);
  return { stdout, stderr, exitCode: exitCode ?? -1 };
}

/** Writes ca.crt, server.crt and server.key, and returns the path of the first. */
function writeCertificates(home: string, days: number): string {
  const inDays = (count: number) => new Date(Date.now() + count * 86_400_000);
  const notBefore = inDays(-300);
  const authority = CertificateAuthority.create({ name: 'test', notBefore, notAfter: inDays(3650) });
  const hosts = ['127.0.0.1', 'server.global.nomad', 'server.dc1.consul'];
  const { cert, key } = authority.issue({ name: 'server', hosts, notBefore, notAfter: inDays(days) });
  writeFileSync(join(home, 'server.crt'), cert);
  writeFileSync(join(home, 'server.key'), key, { mode: 0o600 });
  writeFileSync(join(home, 'ca.crt'), authority.cert);
  return join(home, 'ca.crt');
}
