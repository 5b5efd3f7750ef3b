/** Runs the control plane of Kubernetes on three nodes, and kills them in turn. */

import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type RaftctlCluster, startCluster } from '../../../../bench/clusters/raftctl-cluster.js';
import { poll } from '../../../../src/base/poll.js';
import { UsageError } from '../../../command-line/options.js';
import { freePorts } from '../../../harness/ports.js';

const configMaps = 2000;
const waitMsMax = 300_000;
const print = (line: string) => process.stdout.write(`${line}\n`);
const linesOf = (text: string) => text.split('\n').filter(Boolean);

/** The programs of Kubernetes, with their files and logs in one folder. */
class Kubernetes {
  readonly dir = mkdtempSync(join(tmpdir(), 'raftctl-kubernetes-'));
  readonly #children: ChildProcess[] = [];
  readonly #options = { cwd: this.dir, env: { ...process.env, KUBECONFIG: 'kubeconfig', KUBECACHEDIR: 'cache' } };

  async start(endpoints: readonly string[], port: number): Promise<void> {
    const token = randomUUID();
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    writeFileSync(join(this.dir, 'accounts.pem'), privateKey.export({ type: 'pkcs1', format: 'pem' }));
    writeFileSync(join(this.dir, 'tokens.csv'), `${token},admin,1,system:masters\n`);
    this.spawn('kube-apiserver', [
      `--etcd-servers=${endpoints.map((address) => `http://${address}`)} --etcd-compaction-interval=30s`,
      `--bind-address=127.0.0.1 --secure-port=${port} --advertise-address=192.0.2.1 --cert-dir=api`,
      '--token-auth-file=tokens.csv --service-account-issuer=https://proof --service-cluster-ip-range=10.10.0.0/24',
      '--service-account-key-file=accounts.pem --service-account-signing-key-file=accounts.pem',
    ]);
    await this.kubectl(
      `config set-cluster proof --server=https://127.0.0.1:${port} --certificate-authority=api/apiserver.crt`,
    );
    await this.kubectl(`config set-credentials admin --token=${token}`);
    await this.kubectl('config set-context proof --cluster=proof --user=admin');
    await this.kubectl('config use-context proof');
    await this.until('the API server is ready', () => this.kubectl('get --raw /readyz').catch(() => ''));
    // The manager elects itself through the store, and exits if it cannot renew that election for ten seconds.
    this.spawn('kube-controller-manager', ['--kubeconfig=kubeconfig --secure-port=0']);
  }

  /** Starts a program that must run to the end of the proof. Returns a function that reads its output. */
  spawn(program: string, flags: readonly string[]): () => string[] {
    const path = join(this.dir, `${program}.log`);
    const log = openSync(path, 'w');
    this.#children.push(spawn(program, flags.join(' ').split(' '), { ...this.#options, stdio: ['ignore', log, log] }));
    return () => linesOf(readFileSync(path, 'utf8'));
  }

  async kubectl(command: string, input = ''): Promise<string> {
    const running = promisify(execFile)('kubectl', command.split(' '), { ...this.#options, maxBuffer: Infinity });
    running.child.stdin?.on('error', () => {}).end(input);
    return (await running).stdout;
  }

  async count(what: string): Promise<number> {
    return linesOf(await this.kubectl(`get ${what} -o name`)).length;
  }

  /** Creates ConfigMaps of 1 KiB. Returns the errors of kubectl. */
  create(names: readonly string[]): Promise<string[]> {
    const data = { text: 'x'.repeat(1024) };
    const objects = names.map((name) =>
      JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, labels: { proof: 'yes' } }, data }),
    );
    return this.kubectl('create --validate=false -f -', objects.join('\n')).then(
      () => [],
      ({ stderr }) => linesOf(stderr),
    );
  }

  async until(what: string, isMet: () => unknown): Promise<void> {
    const ask = () => {
      for (const child of this.#children)
        assert.equal(child.exitCode ?? child.signalCode, null, `${child.spawnfile} has ended`);
      return isMet();
    };
    assert(await poll(ask, { intervalMs: 500, timeoutMs: waitMsMax }), `timeout: ${what}`);
    print(`ok  ${what}`);
  }

  stop(): void {
    for (const child of this.#children) child.kill('SIGKILL');
  }
}

/** Each node dies once while ConfigMaps are created. So at least one dies as the leader, and one with the watch. */
async function killInTurn(cluster: RaftctlCluster, kube: Kubernetes, seen: () => string[]): Promise<void> {
  for (const id of [1, 2, 3]) {
    const role = (await cluster.leader()) === cluster.addressOf(id) ? 'the leader' : 'a follower';
    const before = seen().length;
    const creating = kube.create(Array.from({ length: 100 }, (_, at) => `kill-${id}-${at}`));
    await poll(() => seen().length !== before, { intervalMs: 10, timeoutMs: 30_000 });
    await cluster.kill(id);
    // The API server does not repeat a write that was in flight at the killed node.
    const errors = await creating;
    assert(errors.length <= 1, errors.join('\n'));
    const count = await kube.count('configmaps -l proof');
    await kube.until(
      `node ${id}, ${role}, is killed: the watch goes on; ${errors.length} of 100 writes fail`,
      () => seen().length >= count,
    );
    await cluster.start([id]);
    await cluster.untilCaughtUp(id);
  }
}

async function exercise(cluster: RaftctlCluster, kube: Kubernetes): Promise<void> {
  await kube.kubectl('create deployment web --image=nginx --replicas=3');
  await kube.until('a Deployment makes its ReplicaSet and 3 Pods', async () => (await kube.count('rs,pods')) === 4);

  const seen = kube.spawn('kubectl', ['get configmaps -l proof -w -o name']);
  const names = (part: number) => Array.from({ length: configMaps / 4 }, (_, at) => `map-${part}-${at}`);
  assert.deepEqual((await Promise.all([1, 2, 3, 4].map((part) => kube.create(names(part))))).flat(), []);
  for (const size of [0, 300]) assert.equal(await kube.count(`configmaps -l proof --chunk-size=${size}`), configMaps);
  await kube.until(`${configMaps} ConfigMaps are created, listed and watched`, () => seen().length === configMaps);

  await killInTurn(cluster, kube, seen);
  assert.deepEqual(seen().sort(), linesOf(await kube.kubectl('get configmaps -l proof -o name')).sort());
  print(`ok  one kubectl get -w has shown all ${seen().length} ConfigMaps, each once`);

  await kube.kubectl('scale deployment web --replicas=5');
  await kube.until('the Deployment grows to 5 Pods', async () => (await kube.count('pods')) === 5);
  await kube.kubectl('delete deployment web');
  await kube.until('its deletion removes the ReplicaSet and the Pods', async () => (await kube.count('rs,pods')) === 0);
}

for (const program of ['kube-apiserver', 'kube-controller-manager', 'kubectl']) {
  if (spawnSync(program, ['--help']).error === undefined) continue;
  throw new UsageError(`${program} is not on the PATH (conda-forge: kubernetes-server, kubernetes-client)`);
}
const [portBase = 0] = await freePorts(4);
const cluster = await startCluster({ nodes: 3, portBase });
const kube = new Kubernetes();
try {
  print(`${String(spawnSync('kube-apiserver', ['--version']).stdout).trim()}; a failure leaves logs in ${kube.dir}`);
  await kube.start(cluster.endpoints, portBase);
  await exercise(cluster, kube);
} finally {
  kube.stop();
  await cluster.stop();
}
rmSync(kube.dir, { recursive: true });
