/** Each kind of cluster, started as real processes, behind the few operations that the contract needs. */
import { join } from 'node:path';
import { afterThisFile } from '../../clean-up.js';
import { ProcessCluster } from '../../harness/process-cluster.js';
import type { CommandResult } from '../../harness/raftctl.js';
import { waitUntil } from '../../wait-until.js';
import { startEtcd } from '../etcd/cluster.js';
import type { Servers } from '../hashicorp/servers.js';

/** Three voters that need TLS and credentials. */
export interface Subject {
  readonly names: readonly string[];
  /** Only a leader tells the members, so a quorum is never known to be lost. */
  readonly hidesMembers?: boolean;
  /** Only root gets a status, as on etcd 3.6.5, and the login needs a quorum. */
  readonly hidesStatus?: boolean;
  /** The working directory of the commands. */
  readonly folder: string;
  /** Runs raftctl, by default with all members as endpoints and with all rights. */
  run<Data>(args: readonly string[], options?: RunOptions): Promise<CommandResult<Data>>;
  /** Waits for a leader, and returns its name. */
  leader(): Promise<string>;
  kill(name: string): Promise<void>;
  /** Starts these members on their old data. */
  restart(names: readonly string[]): Promise<unknown>;
}

interface RunOptions {
  readonly via?: readonly string[];
  /** Use valid credentials that may change nothing, and may read little or nothing. */
  readonly isWeak?: boolean;
}

/** The days until the certificates of all servers expire. */
const certificateDays = 5;

/** The options of Vault, Nomad and Consul. */
export const secured = { tls: true, acl: true, certificateDays };

export async function ownNodes(): Promise<Subject> {
  const ids = [1, 2, 3];
  const cluster = await ProcessCluster.prepare({ ids });
  afterThisFile(() => cluster.close());
  const create = (...flags: string[]) => cluster.execute(['certs', 'create', '--dir', 'certs', ...flags]);
  await create('--client', 'admin:ops', '--client', 'viewer:guest');
  await create(...ids.flatMap((id) => ['--node', `${id}=127.0.0.1`]), '--days', String(certificateDays));
  const file = (name: string) => join(cluster.folder, 'certs', `${name}.pem`);
  const as = (name: string) => ['--cacert', file('ca'), '--cert', file(name), '--key', file(`${name}-key`)];
  const idOf = (name: string) => Number(name.slice(1));
  const start = (id: number) =>
    cluster.startNode(id, [
      '--tls-ca',
      file('ca'),
      '--tls-cert',
      file(`node-${id}`),
      '--tls-key',
      file(`node-${id}-key`),
    ]);
  await Promise.all(ids.map(start));
  const nodes = ids.flatMap((id) => ['--peer', `${id}=${cluster.address(id)}`]);
  await cluster.succeed(['cluster', 'bootstrap', ...nodes, ...as('ops')]);
  const names = ids.map((id) => `n${id}`);
  return {
    names,
    folder: cluster.folder,
    run: (args, { via = names, isWeak } = {}) =>
      cluster.execute([...args, '-e', cluster.endpoints(via.map(idOf)), ...as(isWeak ? 'guest' : 'ops')]),
    leader: () =>
      waitUntil(async () => {
        const { json } = await cluster.run<{ nodes: { name: string; role: string }[] }>(['status', ...as('ops')]);
        return json.ok && json.data?.nodes.find(({ role }) => role === 'leader')?.name;
      }),
    kill: (name) => cluster.kill(idOf(name)),
    restart: (stopped) => Promise.all(stopped.map(idOf).map(start)),
  };
}

export async function etcd(): Promise<Subject> {
  const cluster = await startEtcd({ tls: true, password: 'secret' }, afterThisFile);
  cluster.issue('server', -1, certificateDays);
  await cluster.etcdctl(['user', 'add', 'guest:guest']);
  const names = ['infra1', 'infra2', 'infra3'];
  return {
    names,
    folder: cluster.home,
    hidesStatus: (await cluster.shell('ETCDCTL_USER=guest:guest etcdctl endpoint status')).stderr.includes(
      'permission denied',
    ),
    run: (args, { via = names, isWeak } = {}) =>
      cluster.raftctl(args, {
        ETCDCTL_ENDPOINTS: via.map((name) => cluster.member(name).clientUrl).join(','),
        ...(isWeak && { ETCDCTL_USER: 'guest:guest' }),
      }),
    leader: () => cluster.leader(),
    kill: (name) => cluster.kill(name),
    restart: (stopped) => Promise.all(stopped.map((name) => cluster.restart(name))),
  };
}

/** @param weakPolicy a rule that gives no right to Raft */
export async function hashicorp(servers: Servers, weakPolicy: string): Promise<Subject> {
  const weak = { [servers.variables.token]: await servers.tokenWith(weakPolicy) };
  const names = servers.members.map(({ name }) => name);
  return {
    names,
    folder: servers.home,
    hidesMembers: servers.program === 'vault',
    run: (args, { via = names, isWeak } = {}) =>
      servers.raftctl([...args, '-e', via.map((name) => servers.member(name).url).join(',')], isWeak ? weak : {}),
    leader: () => servers.leader(),
    kill: (name) => servers.kill(name),
    restart: (stopped) => Promise.all(stopped.map((name) => servers.restart(name))),
  };
}
