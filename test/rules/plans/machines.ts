/** Machines on loopback, into which a plan is typed as it is printed. Each has its own /etc, /var/lib and home. */
import { spawn } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterThisTest } from '../../clean-up.js';
import { binary, ending, killAtExit, temporaryFolder } from '../../harness/binary.js';
import { checkout, cleanEnvironment } from '../../harness/environment.js';
import { freePorts } from '../../harness/ports.js';

const standIns = ['scp', 'systemctl', 'k3s', 'rke2', 'rke2-killall.sh', 'kubelet', 'crictl'];

export class Machine {
  readonly folder: string;

  constructor(
    private readonly root: string,
    readonly name: string,
    readonly address: string,
    readonly clientUrl: string,
    readonly peerUrl: string,
  ) {
    this.folder = join(root, address);
    for (const path of ['home', 'etc', 'var/lib']) mkdirSync(join(this.folder, path), { recursive: true });
    // Debian finds awk through these links.
    if (existsSync('/etc/alternatives'))
      cpSync('/etc/alternatives', join(this.folder, 'etc/alternatives'), { recursive: true, verbatimSymlinks: true });
  }

  write(path: string, contents: string): void {
    mkdirSync(dirname(join(this.folder, path)), { recursive: true });
    writeFileSync(join(this.folder, path), contents);
  }

  read = (path: string) => readFileSync(join(this.folder, path), 'utf8');
  list = (path: string) => readdirSync(join(this.folder, path)).filter((name) => !name.startsWith('.'));

  /** Runs a POSIX shell as root of this machine. */
  async run(script: string) {
    const home = join(this.folder, 'home');
    const PATH = `${this.root}/bin:${process.env['PATH']}`;
    const env = { ...cleanEnvironment(home), PATH, MACHINE: this.folder, MACHINES: this.root };
    const enter = 'mount --bind "$MACHINE/etc" /etc && mount --bind "$MACHINE/var/lib" /var/lib && exec sh -c "$0"';
    const child = spawn('unshare', ['--map-root-user', '--mount', 'sh', '-c', enter, script], { cwd: home, env });
    killAtExit(child);
    const [stdout, stderr, { exitCode }] = await Promise.all([text(child.stdout), text(child.stderr), ending(child)]);
    return { stdout, stderr, exitCode };
  }

  /** Returns stdout. @throws Error if it fails */
  async sh(script: string): Promise<string> {
    const { stdout, stderr, exitCode } = await this.run(script);
    if (exitCode !== 0) throw new Error(`${this.name}: ${script}\nexit ${exitCode}\n${stdout}${stderr}`);
    return stdout;
  }

  etcdctl = (args: string) => this.sh(`etcdctl --command-timeout 30s --endpoints ${this.clientUrl} ${args}`);

  /** Kills its etcd. */
  crash(): void {
    if (!existsSync(join(this.folder, 'pid'))) return;
    const pid = Number(this.read('pid'));
    this.write('pid', '');
    if (pid > 0 && existsSync(`/proc/${pid}`)) process.kill(pid, 'SIGKILL');
  }
}

/** m1, m2 and so on. Nothing runs on them yet. */
export async function newMachines(count: number): Promise<Machine[]> {
  const folder = temporaryFolder();
  const bin = join(folder.path, 'bin');
  mkdirSync(bin);
  for (const name of standIns) symlinkSync(join(checkout, 'test/rules/plans/stand-in.sh'), join(bin, name));
  writeFileSync(join(bin, 'raftctl'), `#!/bin/sh\nexec '${process.execPath}' '${binary}' "$@"\n`, { mode: 0o755 });
  const ports = await freePorts(2 * count);
  const machines = Array.from({ length: count }, (_, at) => {
    const address = `127.0.0.${at + 1}`;
    const url = (offset: number) => `http://${address}:${ports[2 * at + offset]}`;
    return new Machine(folder.path, `m${at + 1}`, address, url(0), url(1));
  });
  const cluster = machines.map(({ name, peerUrl }) => `${name}=${peerUrl}`);
  for (const one of machines)
    one.write('machine', `NAME=${one.name} CLIENT=${one.clientUrl} PEER=${one.peerUrl} CLUSTER=${cluster}\n`);
  afterThisTest(() => {
    for (const machine of machines) machine.crash();
    folder.remove();
  });
  return machines;
}

/** The blocks of a printed plan, in their order. @param here the machine that has made the plan */
export function blocksOf(plan: string, machines: readonly Machine[], here: Machine) {
  return [...plan.matchAll(/^ {2}# (?:here|on (\S+))\n((?: {4}.*\n)+)/gm)].map(([, member, script = '']) => ({
    machine: member === undefined ? here : machines.find(({ name }) => name === member)!,
    script,
  }));
}
