import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { afterThisTest } from '../clean-up.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { freePorts } from '../harness/ports.js';
import { describeWith } from './describe-with.js';
import { startEtcd } from './etcd/cluster.js';
import { poll } from './hashicorp/servers.js';
import { startVault } from './vault/cluster.js';

interface Fleet {
  readonly contexts: readonly { context: string; kind: string | null; verdict: string; result: { data: unknown } }[];
}

/** Accepts connections, and answers nothing. */
async function hang(onConnection: (socket: Socket) => void): Promise<string> {
  const server = createServer((socket) => onConnection(socket.on('error', () => {}).resume()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  afterThisTest(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describeWith('etcd', 'a fleet with etcd', () => {
  describeWith('vault', 'and Vault', () => {
    test('is saved from variables, and shown at once with dead and hanging clusters', async () => {
      const [etcd, vault, own] = await Promise.all([
        startEtcd({ members: 1, tls: true, password: 'top secret' }),
        startVault({ tls: true }),
        InProcessCluster.start({ ids: [1, 2], voters: [1, 2] }),
      ]);
      afterThisTest(() => own.close());
      const RAFTCTL_CONFIG = join(own.folder, 'config.yaml');
      const addByHint = (name: string) => `export RAFTCTL_CONFIG=${RAFTCTL_CONFIG}
        eval "$(raftctl context add ${name} 2>&1 | sed -n 's/^hint: //p')"`;
      expect(await etcd.shell(addByHint('keys'))).toMatchObject({ exitCode: 0, stderr: '' });
      expect(await vault.shell(addByHint('secrets'))).toMatchObject({ exitCode: 0, stderr: '' });
      const bare = { ...Object.fromEntries(Object.keys(vault.env).map((name) => [name, undefined])), RAFTCTL_CONFIG };
      const run = (line: string, env = {}) => vault.raftctl<Fleet>(line.split(' '), { ...bare, ...env });
      await run('context add ours', { RAFTCTL_ENDPOINTS: own.address(1) });
      await run('context add ours-by-etcdctl', { ETCDCTL_ENDPOINTS: own.address(1) });
      // This needs the password.
      expect(await run('kv put a 1 --context keys')).toMatchObject({ exitCode: 0 });
      writeFileSync(join(etcd.home, 'wrong'), 'wrong', { mode: 0o600 });
      await etcd.raftctl(['context', 'add', 'wrong', '--password-file', 'wrong'], { RAFTCTL_CONFIG });
      expect((await run('kv put a 1 --context wrong')).stderr).toContain(`hint: the secret in ${etcd.home}/wrong`);
      await run('context remove wrong');
      expect(await run('status --all-contexts')).toMatchObject({ exitCode: 0, stderr: '' });

      const events: string[] = [];
      const [dead] = await freePorts(1);
      await run(`context add dead -e 127.0.0.1:${dead}`);
      for (const name of ['hung1', 'hung2']) {
        const address = await hang((socket) => {
          events.push(name);
          socket.on('close', () => events.push('closed'));
        });
        await run(`context add ${name} -e ${address}`);
      }
      const { json } = await run('status --all-contexts --json');
      expect(json.data?.contexts.map(({ context, kind, verdict }) => `${context} ${kind} ${verdict}`)).toEqual([
        'keys etcd healthy',
        'secrets vault healthy',
        'ours raftctl healthy',
        'ours-by-etcdctl raftctl healthy',
        'dead null unreachable',
        'hung1 null unreachable',
        'hung2 null unreachable',
      ]);
      expect(json.exitCode).toBe(3);
      // Both were asked before either was given up.
      expect(new Set(events.slice(0, events.indexOf('closed')))).toEqual(new Set(['hung1', 'hung2']));

      // A known outage is worse than a cluster that cannot be asked.
      await own.stop(2);
      await poll(async () => (await run('status --context ours')).exitCode === 6);
      for (const [command, exitCode] of [['status', 6] as const, ['doctor', 5] as const]) {
        const stderr = expect.stringContaining('the worst is ours');
        expect(await run(`${command} --all-contexts`)).toMatchObject({ exitCode, stderr });
      }
    });
  });
});
