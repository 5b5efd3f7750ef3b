/** A real control plane on loopback, from kubeadm's own certificates and manifest. Its files lie below `root`. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { parse } from 'yaml';
import { binary, ending, killAtExit, temporaryFolder } from '../harness/binary.js';
import { cleanEnvironment } from '../harness/environment.js';
import { freePorts } from '../harness/ports.js';
import { waitUntil } from '../wait-until.js';

export class ControlPlane {
  readonly #folder = temporaryFolder();
  readonly root = this.#folder.path;
  readonly #running = new Map<string, ChildProcess>();
  #apiFlags: readonly string[] = [];

  /** Runs bash in the root, as on the host: nothing names a cluster for raftctl. */
  async run(script: string) {
    const raftctl = `raftctl() { '${process.execPath}' '${binary}' "$@"; }`;
    const child = this.#spawn('bash', ['--norc', '-eo', 'pipefail', '-c', `${raftctl}\n${script}`], 'pipe');
    const [stdout, stderr, { exitCode }] = await Promise.all([text(child.stdout!), text(child.stderr!), ending(child)]);
    return { stdout, stderr, exitCode };
  }

  /** Returns stdout. @throws Error if it fails */
  async sh(script: string): Promise<string> {
    const { stdout, stderr, exitCode } = await this.run(script);
    if (exitCode !== 0) throw new Error(`${script}\nexit ${exitCode}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Waits until a script succeeds. */
  async holds(script: string): Promise<void> {
    await waitUntil(async () => (await this.run(script)).exitCode === 0, { interval: 500 });
  }

  async start(): Promise<void> {
    const [client, peer, metrics, api] = await freePorts(4);
    const [clientUrl, peerUrl] = [client, peer].map((port) => `https://127.0.0.1:${port}`);
    const urls = {
      'listen-client-urls': clientUrl,
      'advertise-client-urls': clientUrl,
      'listen-peer-urls': peerUrl,
      'initial-advertise-peer-urls': peerUrl,
      'initial-cluster': `cp1=${peerUrl}`,
      'listen-metrics-urls': `http://127.0.0.1:${metrics}`,
    };
    const extraArgs = Object.entries(urls).map(([name, value]) => ({ name, value }));
    const apiVersion = 'kubeadm.k8s.io/v1beta4';
    const version = (await this.sh('kubeadm version -o short')).trim();
    const config = [
      {
        apiVersion,
        kind: 'InitConfiguration',
        localAPIEndpoint: { advertiseAddress: '192.0.2.1' },
        nodeRegistration: { name: 'cp1', criSocket: 'unix:///none' },
      },
      {
        apiVersion,
        kind: 'ClusterConfiguration',
        kubernetesVersion: version,
        controlPlaneEndpoint: `127.0.0.1:${api}`,
        encryptionAlgorithm: 'ECDSA-P256',
        etcd: { local: { extraArgs } },
      },
    ];
    writeFileSync(join(this.root, 'kubeadm.yaml'), config.map((document) => JSON.stringify(document)).join('\n---\n'));
    mkdirSync(join(this.root, 'tmp'));
    await this.sh(`for phase in 'certs all' 'kubeconfig super-admin' 'etcd local'; do
      TMPDIR=/tmp unshare --map-root-user kubeadm --rootfs . init phase $phase --config /kubeadm.yaml; done`);
    const pki = (name: string) => `etc/kubernetes/pki/${name}`;
    this.#apiFlags = [
      `--etcd-servers=${clientUrl} --etcd-cafile=${pki('etcd/ca.crt')} --etcd-certfile=${pki('apiserver-etcd-client.crt')}`,
      `--etcd-keyfile=${pki('apiserver-etcd-client.key')} --bind-address=127.0.0.1 --secure-port=${api}`,
      `--tls-cert-file=${pki('apiserver.crt')} --tls-private-key-file=${pki('apiserver.key')} --client-ca-file=${pki('ca.crt')}`,
      `--service-account-key-file=${pki('sa.pub')} --service-account-signing-key-file=${pki('sa.key')}`,
      '--service-account-issuer=https://test --service-cluster-ip-range=10.96.0.0/24 --advertise-address=192.0.2.1',
      '--authorization-mode=RBAC',
    ].flatMap((line) => line.split(' '));
    this.startEtcd();
    await this.startApiServer();
  }

  /** Runs the command of the manifest, as the kubelet would. */
  startEtcd(): void {
    const manifest = parse(readFileSync(join(this.root, 'etc/kubernetes/manifests/etcd.yaml'), 'utf8'));
    const [program, ...flags] = manifest.spec.containers[0].command as string[];
    // This etcd is newer than kubeadm's, and has dropped a feature gate.
    this.#start(
      program!,
      flags.filter((flag) => !flag.includes('feature-gates')).map((flag) => flag.replace('=/', `=${this.root}/`)),
    );
  }

  async startApiServer(...flags: string[]): Promise<void> {
    await this.stop('kube-apiserver');
    const child = this.#start('kube-apiserver', [...this.#apiFlags, ...flags]);
    await waitUntil(
      async () => {
        if (child.exitCode !== null)
          throw new Error(readFileSync(join(this.root, 'kube-apiserver.log'), 'utf8').slice(-2000));
        return (await this.run('kubectl get --raw /readyz')).exitCode === 0;
      },
      { interval: 500 },
    );
  }

  startControllers(): void {
    const flags =
      '--kubeconfig=etc/kubernetes/super-admin.conf --secure-port=0 --leader-elect=false --root-ca-file=etc/kubernetes/pki/ca.crt';
    this.#start('kube-controller-manager', [
      ...flags.split(' '),
      '--service-account-private-key-file=etc/kubernetes/pki/sa.key',
    ]);
  }

  async stop(program: string): Promise<void> {
    const child = this.#running.get(program);
    this.#running.delete(program);
    if (child?.kill('SIGKILL')) await ending(child);
  }

  async remove(): Promise<void> {
    for (const program of [...this.#running.keys()]) await this.stop(program);
    this.#folder.remove();
  }

  #start(program: string, flags: readonly string[]): ChildProcess {
    const child = this.#spawn(program, flags, openSync(join(this.root, `${program}.log`), 'w'));
    this.#running.set(program, child);
    return child;
  }

  #spawn(program: string, args: readonly string[], output: number | 'pipe'): ChildProcess {
    const env = { ...cleanEnvironment(this.root), KUBECONFIG: 'etc/kubernetes/super-admin.conf' };
    const child = spawn(program, args, { cwd: this.root, env, stdio: ['ignore', output, output] });
    killAtExit(child);
    return child;
  }
}
