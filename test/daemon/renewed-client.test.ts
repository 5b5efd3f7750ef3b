import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { openClient } from '../../src/cli/command/cluster-command.js';
import { readSecret, readTls, watchTlsFiles } from '../../src/cli/command/credential-files.js';
import { RunningDaemons } from './running-daemons.js';
import { TestAuthority, testClusterId } from './test-certificates.js';

const running = new RunningDaemons();
afterEach(() => running.close());

test('a running command connects with its renewed certificate', async () => {
  const [authority, former] = [new TestAuthority(), new TestAuthority()];
  const { address } = await running.start(1, { tls: authority.issueNode(join(running.folder, 'tls'), 1) });
  const viewer = { kind: 'client', clusterId: testClusterId, role: 'viewer', name: 'v' } as const;
  const { cert, key } = former.issue(join(running.folder, 'old'), viewer);
  const renewed = authority.issue(join(running.folder, 'new'), viewer);
  const files = { cacert: renewed.ca, cert, key };
  const tls = (await readTls(files, true, readSecret))!;
  const client = await openClient({ endpoints: [address], tls });
  await expect(client.identify(address)).rejects.toMatchObject({ exitCode: 3 });

  let stop = () => {};
  const reloaded = new Promise<typeof tls>((resolve) => {
    stop = watchTlsFiles(files, tls, resolve, 1);
  });
  copyFileSync(renewed.key, key);
  copyFileSync(renewed.cert, cert);
  client.useTls(await reloaded.finally(stop));
  expect(await client.identify(address).finally(() => client.close())).toMatchObject({ id: 1 });
});
