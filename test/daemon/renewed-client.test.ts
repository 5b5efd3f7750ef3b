import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { ClusterCommand } from '../../src/cli/command/cluster-command.js';
import { runCommand } from '../cli/run-command.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { waitUntil } from '../wait-until.js';
import { TestAuthority, testClusterId } from './test-certificates.js';

// Commands read their TLS files every millisecond here, instead of every ten seconds.
vi.mock('../../src/clusters/access/credential-files.js', async (original) => {
  const real = await original<typeof import('../../src/clusters/access/credential-files.js')>();
  const watchTlsFiles: typeof real.watchTlsFiles = (files, tls, onChange) =>
    real.watchTlsFiles(files, tls, onChange, 1);
  return { ...real, watchTlsFiles };
});

const running = new InProcessCluster();
afterEach(() => running.close());

test.each([
  ['one client', false],
  ['several clients, like bench', true],
])('a running command with %s connects with its renewed certificate', async (_, hasSeveral) => {
  const [authority, former] = [new TestAuthority(), new TestAuthority()];
  const { address } = await running.startNode(1, { tls: authority.issueNode(join(running.folder, 'tls'), 1) });
  const viewer = { kind: 'client', clusterId: testClusterId, role: 'viewer', name: 'v' } as const;
  const { cert, key } = former.issue(join(running.folder, 'old'), viewer);
  const renewed = authority.issue(join(running.folder, 'new'), viewer);

  class Renewing extends ClusterCommand<typeof Renewing> {
    async execute() {
      const clients = [await this.nodes(), ...(hasSeveral ? [await this.connector.client({})] : [])];
      const identify = () => Promise.all(clients.map((client) => client.whoAmI()));
      await expect(identify()).rejects.toMatchObject({ exitCode: 3 });
      copyFileSync(renewed.key, key);
      copyFileSync(renewed.cert, cert);
      await waitUntil(() => identify().catch(() => false), { interval: 20 });
    }
  }
  const flags = ['-e', address, '--kind', 'raftctl', '--cacert', renewed.ca, '--cert', cert, '--key', key];
  expect(await runCommand(Renewing, 'status', flags)).toMatchObject({ exitCode: 0, stderr: '' });
});
