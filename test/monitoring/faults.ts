import { spawn } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { killAtExit } from '../harness/binary.js';
import type { Prometheus } from './prometheus.js';
import { diskMebibytes, ids, type Site } from './site.js';

/** A real fault of a cluster that node 1 leads. */
export interface Fault {
  /** The alerts that must fire. */
  readonly fires: readonly string[];
  /** Alerts about true consequences, which depend on timing. Any other alert is a false alarm. */
  readonly mayFire?: readonly string[];
  /** Causes the fault, waits for `fired`, and repairs it. */
  during(site: Site, fired: () => Promise<void>, prometheus: Prometheus): Promise<void>;
}

/** A restart takes seconds, which count as minutes here. */
const ofRestart = ['NodeDown', 'PeerUnreachable'];

const inShell =
  (cause: string, repair: string): Fault['during'] =>
  async (site, fired) => {
    await site.shell(cause);
    await fired();
    await site.shell(repair);
  };

const resize = (id: number, mebibytes = diskMebibytes) =>
  `mount -o remount,size=${mebibytes}m tmpfs "$PWD/disk-${id}";`;

const killed =
  (...victims: number[]): Fault['during'] =>
  async (site, fired) => {
    for (const id of victims) await site.node(id).kill();
    await fired();
    for (const id of victims) await site.restart(id);
  };

/** The faults by name. The last one is not repaired. */
export const faults: Readonly<Record<string, Fault>> = {
  'dead-node': { fires: ['NodeDown', 'PeerUnreachable'], during: killed(3) },
  'hung-node': {
    fires: ['NodeDown', 'PeerUnreachable'],
    async during(site, fired) {
      site.node(3).freeze();
      await fired();
      site.node(3).thaw();
    },
  },
  'no-quorum': { fires: ['NoLeader', 'NodeDown', 'NodeNotReady'], during: killed(2, 3) },
  'all-dead': { fires: ['NoLeader', 'NodeDown'], mayFire: ofRestart, during: killed(...ids) },
  'no-targets': {
    fires: ['NoTargets'],
    async during(_, fired, prometheus) {
      prometheus.listTargets(false);
      await fired();
      prometheus.listTargets(true);
    },
  },
  elections: {
    fires: ['FrequentLeaderChanges'],
    async during(site, fired) {
      // Six of them must fit into the 15 s of the rule. On a busy machine, six commands take longer to start.
      const client = site.openClient(30_000);
      for (const id of [2, 3, 1, 2, 3, 1, 2, 3, 1]) await client.transferLeader(id);
      client.close();
      await fired();
    },
  },
  'shrinking-disk': {
    fires: ['DiskFillingUp'],
    async during(site, fired) {
      const hasFired = fired().then(() => true);
      for (let seconds = 1; !(await Promise.race([hasFired, pause(1000)])); seconds++) {
        await site.shell(resize(3, diskMebibytes - 700 * seconds));
      }
      await site.shell(resize(3));
    },
  },
  'full-disk': {
    // The other two nodes commit further entries. A node that applies none of them is not ready.
    fires: ['NoSpace', 'DiskFillingUp', 'FollowerLagging', 'NodeNotReady'],
    during: inShell(resize(3, 60), resize(3)),
  },
  'two-full-disks': {
    fires: ['NoSpace', 'DiskFillingUp', 'WritesFailing'],
    // The node that first notices its full disk may miss entries that the other still accepts.
    mayFire: ['FollowerLagging', 'NodeNotReady'],
    during: inShell(resize(2, 60) + resize(3, 60), resize(2) + resize(3)),
  },
  'slow-disk': {
    fires: ['SlowDisk'],
    async during(site, fired) {
      const delay = ['--trace=pwrite64', '--inject=pwrite64:delay_enter=300ms'];
      const strace = spawn('strace', ['-fq', '-o/dev/null', ...delay, `-p${site.node(3).pid}`], { stdio: 'inherit' });
      killAtExit(strace);
      await fired().finally(() => strace.kill());
    },
  },
  'slow-network': {
    fires: ['SlowNetwork', 'SlowReads', 'SlowWrites'],
    async during(site, fired) {
      site.delayMs = 270;
      await fired();
      site.delayMs = 0;
    },
  },
  'slow-apply': {
    fires: ['SlowApplies'],
    // A blocked event loop delays everything.
    mayFire: ['SlowReads', 'SlowWrites', 'SlowDisk', 'SlowNetwork'],
    during: inShell('touch slow-apply', 'rm slow-apply'),
  },
  'broken-read': { fires: ['CallsFailing'], during: inShell('touch broken-read', 'rm broken-read') },
  'forgotten-change': {
    fires: ['ChangeStuck'],
    async during(site, fired) {
      await site.type('member change --voters=1,2 --learners=3 --explicit-leave --yes');
      await fired();
      await site.type('member change leave');
      await site.type('member promote 3 --yes');
    },
  },
  'old-certificate': {
    fires: ['CertificateExpiring'],
    mayFire: ['CredentialsUnusable'],
    async during(site, fired) {
      await site.shell('mkdir kept; mv node-3*.pem kept');
      await site.createCertificates('--node=3=127.0.0.1', '--days=13');
      await fired();
      await site.shell('mv kept/* .');
    },
  },
  'broken-certificate': {
    fires: ['CredentialsUnusable'],
    during: inShell('mv node-3.pem kept.pem; echo x >node-3.pem', 'mv kept.pem node-3.pem'),
  },
  'many-connections': {
    fires: ['FileDescriptorsLow'],
    mayFire: ofRestart,
    async during(site, fired) {
      await site.restart(3, 'ulimit -n 80');
      const length = 68 - readdirSync(`/proc/${site.node(3).pid}/fd`).length;
      const sockets = Array.from({ length }, () => connect(site.port(3, 'metrics'), '127.0.0.1').on('error', () => {}));
      await fired();
      for (const socket of sockets) socket.destroy();
    },
  },
  'older-disk': {
    fires: ['LostEntries'],
    mayFire: ofRestart,
    async during(site, fired) {
      await site.restart(3, 'cp -a disk-3/data older');
      await site.type('wait node=3:caught-up');
      await site.restart(3, 'rm -r disk-3/data; mv older disk-3/data');
      await fired();
    },
  },
};
