import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { CertificateAuthority } from '../../../src/credentials/index.js';
import { afterThisTest } from '../../clean-up.js';
import type { CommandRun } from '../../cli/run-command.js';
import { binary, ending, killAtExit, temporaryFolder } from '../../harness/binary.js';
import { cleanEnvironment } from '../../harness/environment.js';
import { runInProcess } from '../../harness/in-process-command.js';
import { freePorts } from '../../harness/ports.js';
import { type CommandResult, toResult } from '../../harness/raftctl.js';
import { waitUntil } from '../../wait-until.js';

interface EtcdOptions {
  /** The members are named infra1, infra2 and so on. Default: 3. */
  readonly members?: number;
  readonly quotaBytes?: number;
  /** Clients need TLS and a certificate. */
  readonly tls?: boolean;
  /** With `tls`: peers use it too, with the files peer.crt and peer.key. */
  readonly peerTls?: boolean;
  /** Enables authentication, with this password for the user root. */
  readonly password?: string;
  /** Starts a proxy for a peer port, and returns the port that the member advertises instead. */
  readonly peerProxy?: (port: number) => Promise<number>;
  /** More flags for each etcd. */
  readonly flags?: readonly string[];
}

interface EtcdMember {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly peerListenUrl: string;
  readonly dataDir: string;
}

/** Starts a healthy cluster of the etcd on the path. @param cleanUp `afterThisFile` to share it between tests */
export async function startEtcd(options: EtcdOptions = {}, cleanUp = afterThisTest): Promise<EtcdCluster> {
  const cluster = new EtcdCluster(options);
  cleanUp(() => cluster.stop());
  await cluster.bootstrap();
  return cluster;
}

/** Real etcd processes on loopback. Only etcdctl observes them, so raftctl is never its own witness. */
export class EtcdCluster {
  readonly #folder = temporaryFolder();
  readonly #members = new Map<string, EtcdMember>();
  readonly #running = new Map<string, ChildProcess>();
  readonly #children = new Map<ChildProcess, Promise<unknown>>();
  /** The working directory of all commands. With `tls`, it has ca.crt, client.crt and client.key. */
  readonly home = this.#folder.path;
  /** The ETCDCTL_* variables of all commands. The endpoints are those of the first members. */
  readonly env: Record<string, string> = {};

  readonly #authority = CertificateAuthority.create({ name: 'etcd', ...validity(-1, 365) });

  constructor(private readonly options: EtcdOptions) {}

  async bootstrap(): Promise<void> {
    const { members: count = 3, tls, password } = this.options;
    if (tls) this.#writeCertificates();
    for (let at = 1; at <= count; at++) await this.reserve(`infra${at}`);
    const members = [...this.#members.values()];
    this.env['ETCDCTL_ENDPOINTS'] = members.map(({ clientUrl }) => clientUrl).join(',');
    const initial = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
    await Promise.all(members.map(({ name }) => this.#start(name, ['--initial-cluster', initial])));
    if (password === undefined) return;
    await this.etcdctl(['user', 'add', `root:${password}`]);
    await this.etcdctl(['auth', 'enable']);
    this.env['ETCDCTL_USER'] = `root:${password}`;
  }

  /** Chooses the URLs of a future member. It is neither added nor started. */
  async reserve(name: string): Promise<EtcdMember> {
    const [client, peer = 0] = await freePorts(2);
    const clientUrl = `${this.options.tls ? 'https' : 'http'}://127.0.0.1:${client}`;
    const urlOf = (port: number) => `${this.options.peerTls ? 'https' : 'http'}://127.0.0.1:${port}`;
    const peerUrl = urlOf((await this.options.peerProxy?.(peer)) ?? peer);
    this.#members.set(name, { name, clientUrl, peerUrl, peerListenUrl: urlOf(peer), dataDir: join(this.home, name) });
    return this.member(name);
  }

  member(name: string): EtcdMember {
    const member = this.#members.get(name);
    if (member === undefined) throw new Error(`${name} is not reserved`);
    return member;
  }

  /** Waits until the cluster lists a reserved member as not started. Then starts it with an empty data directory. */
  async join(name: string): Promise<void> {
    const { peerUrl, dataDir } = this.member(name);
    const listed = await poll(async () => {
      const members = await this.memberList().catch(() => []);
      return members.some((member) => member.peerUrl === peerUrl && !member.isStarted) && members;
    });
    const initial = listed.map((member) => `${member.peerUrl === peerUrl ? name : member.id}=${member.peerUrl}`);
    rmSync(dataDir, { recursive: true, force: true });
    await this.#start(name, ['--initial-cluster', initial.join(','), '--initial-cluster-state', 'existing']);
  }

  /** Starts a member on its old data. Resolves when it serves, which needs a quorum. */
  async restart(name: string, flags: readonly string[] = []): Promise<void> {
    await this.kill(name);
    await this.#start(name, flags);
  }

  /** Starts a member on its old data, and does not wait until it serves. */
  launch(name: string): void {
    this.#launch(name, []);
  }

  /** Starts another program of etcd, such as `grpc-proxy start`. */
  startTool(args: readonly string[]): void {
    this.#spawn('etcd', args).stderr?.resume();
  }

  /** Writes NAME.crt and NAME.key, valid between these days from now. etcd reads them at each handshake. */
  issue(name: string, fromDay = -1, toDay = 365): void {
    const hosts = name === 'client' ? [] : ['127.0.0.1'];
    const { cert, key } = this.#authority.issue({ name, hosts, ...validity(fromDay, toDay) });
    writeFileSync(join(this.home, `${name}.crt`), cert);
    writeFileSync(join(this.home, `${name}.key`), key, { mode: 0o600 });
  }

  #writeCertificates(): void {
    writeFileSync(join(this.home, 'ca.crt'), this.#authority.cert);
    for (const name of ['server', 'client', 'peer']) this.issue(name);
    this.env['ETCDCTL_CACERT'] = join(this.home, 'ca.crt');
    this.env['ETCDCTL_CERT'] = join(this.home, 'client.crt');
    this.env['ETCDCTL_KEY'] = join(this.home, 'client.key');
  }

  /** Replaces the cluster with one whose members start from these snapshot files, one for each member. */
  async restore(files: readonly string[]): Promise<void> {
    const members = [...this.#members.values()];
    const initial = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
    for (const [at, { name, peerUrl }] of members.entries()) {
      await this.kill(name);
      const { exitCode, stderr } = await this.shell(`rm -r ${name}
        "$(command -v etcdutl || echo etcdctl)" snapshot restore ${files[at]} --name ${name} --data-dir ${name} \\
          --initial-cluster ${initial} --initial-advertise-peer-urls ${peerUrl} --initial-cluster-token restored`);
      if (exitCode !== 0) throw new Error(`${name} is not restored: ${stderr}`);
    }
    await Promise.all(members.map(({ name }) => this.#start(name, [])));
  }

  async kill(name: string): Promise<void> {
    const child = this.#running.get(name);
    child?.kill('SIGKILL');
    if (child !== undefined) await this.#children.get(child);
  }

  /** Stops a member without closing its connections. */
  freeze(name: string): void {
    this.#running.get(name)?.kill('SIGSTOP');
  }

  thaw(name: string): void {
    this.#running.get(name)?.kill('SIGCONT');
  }

  pidOf(name: string): number {
    return this.#running.get(name)!.pid!;
  }

  /** The rows of `etcdctl member list`. Ids are hexadecimal. */
  async memberList() {
    return rows(await this.etcdctl(['member', 'list'])).map(
      ([id = '', status, name = '', peerUrl = '', , learner]) => ({
        id,
        name,
        peerUrl,
        isStarted: status === 'started',
        isLearner: learner === 'true',
      }),
    );
  }

  /** Waits until a running member leads, and returns its name. */
  leader(): Promise<string> {
    return poll(async () => {
      const statuses = rows((await this.#etcdctlOn([...this.#running.keys()], ['endpoint', 'status'])).stdout);
      const url = statuses.find((row) => row.find((cell) => cell === 'true' || cell === 'false') === 'true')?.[0];
      return [...this.#members.values()].find(({ clientUrl }) => clientUrl === url)?.name;
    });
  }

  /** The names of the running members that do not lead. */
  async followers(): Promise<string[]> {
    const leader = await this.leader();
    return [...this.#running.keys()].filter((name) => name !== leader);
  }

  /** Writes values of 1 MB until NOSPACE. By default they have one key, so that a compaction frees their space. */
  async fill(key: (count: number) => string = () => 'filler'): Promise<void> {
    try {
      for (let count = 0; ; count++) await this.etcdctl(['put', key(count)], 'x'.repeat(1_000_000));
    } catch (error) {
      if (!String(error).includes('database space exceeded')) throw error;
    }
    await poll(async () => (await this.etcdctl(['alarm', 'list'])).includes('NOSPACE'));
  }

  /** Runs etcdctl on the first running voter, and returns its stdout. @throws Error if it fails */
  async etcdctl(args: readonly string[], input = ''): Promise<string> {
    let failure = 'no member is running';
    for (const name of this.#running.keys()) {
      const { stdout, stderr, exitCode } = await this.#etcdctlOn([name], args, input);
      if (exitCode === 0) return stdout;
      failure = stderr;
      // A learner refuses most calls, and a removed member exits.
      if (!/for learner|server stopped/.test(stderr) && this.#running.has(name)) break;
    }
    throw new Error(`etcdctl ${args.join(' ')}: ${failure}`);
  }

  #etcdctlOn(names: readonly string[], args: readonly string[], input = ''): Promise<CommandRun> {
    const env = { ETCDCTL_ENDPOINTS: names.map((name) => this.member(name).clientUrl).join(',') };
    return finish(this.#spawn('etcdctl', ['--dial-timeout=10s', '--command-timeout=10s', ...args], env), input);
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

  /** Runs a bash script, such as a hint, in which `raftctl` and `etcdctl` reach this cluster. */
  shell(script: string): Promise<CommandRun> {
    const raftctl = `raftctl() { '${process.execPath}' '${binary}' "$@"; }`;
    return finish(this.#spawn('bash', ['--norc', '-c', `${raftctl}\n${script}`]));
  }

  async stop(): Promise<void> {
    for (const child of this.#children.keys()) child.kill('SIGKILL');
    await Promise.all(this.#children.values());
    this.#folder.remove();
  }

  #launch(name: string, flags: readonly string[]): ChildProcess {
    const { clientUrl, peerUrl, peerListenUrl, dataDir } = this.member(name);
    const { quotaBytes = 0, tls, peerTls, flags: shared = [] } = this.options;
    const args = [
      ...['--name', name, '--data-dir', dataDir, `--quota-backend-bytes=${quotaBytes}`, '--bcrypt-cost=4'],
      ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
      ...['--listen-peer-urls', peerListenUrl, '--initial-advertise-peer-urls', peerUrl],
      ...(tls ? tlsFlags : []),
      ...(peerTls ? tlsFlags.map((flag) => flag.replace('--', '--peer-').replace('server', 'peer')) : []),
    ];
    const log = openSync(`${dataDir}.log`, 'w');
    const child = this.#spawn('etcd', [...args, ...shared, ...flags], {}, log);
    closeSync(log);
    this.#running.set(name, child);
    void this.#children.get(child)?.then(() => this.#running.delete(name));
    return child;
  }

  async #start(name: string, flags: readonly string[]): Promise<void> {
    const child = this.#launch(name, flags);
    await poll(() => {
      const output = readFileSync(`${this.member(name).dataDir}.log`, 'utf8');
      if (child.pid === undefined) throw new Error('etcd is not on the path');
      if (!this.#running.has(name)) throw new Error(`etcd ${name} exited:\n${output.slice(-2000)}`);
      return output.includes('ready to serve client requests');
    });
  }

  #spawn(program: string, args: readonly string[], env: NodeJS.ProcessEnv = {}, output: number | 'pipe' = 'pipe') {
    const child = spawn(program, args, {
      cwd: this.home,
      env: { ...cleanEnvironment(this.home), ...this.env, ...env },
      stdio: ['pipe', output, output],
    });
    killAtExit(child);
    this.#children.set(child, new Promise((resolve) => child.once('exit', resolve).once('error', resolve)));
    return child;
  }
}

const poll = <T>(condition: () => T | Promise<T>) => waitUntil(condition, { interval: 100 });
const rows = (output: string) => output.split('\n').flatMap((line) => (line === '' ? [] : [line.split(', ')]));

async function finish(child: ChildProcess, input = ''): Promise<CommandRun> {
  // A command may exit without reading its input.
  child.stdin?.on('error', () => {}).end(input);
  const [stdout, stderr, { exitCode }] = await Promise.all([
    child.stdout ? text(child.stdout) : '',
    child.stderr ? text(child.stderr) : '',
    ending(child),
  ]);
  return { stdout, stderr, exitCode: exitCode ?? -1 };
}

const tlsFlags = ['--cert-file=server.crt', '--key-file=server.key', '--trusted-ca-file=ca.crt', '--client-cert-auth'];

function validity(fromDay: number, toDay: number) {
  const day = (count: number) => new Date(Date.now() + count * 86_400_000);
  return { notBefore: day(fromDay), notAfter: day(toDay) };
}
