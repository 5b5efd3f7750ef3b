import dns from 'node:dns/promises';
import { syncBuiltinESMExports } from 'node:module';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import ClusterBootstrap from '../../commands/cluster/bootstrap.js';
import { FakeNode } from '../client/fake-node.js';
import { documentOf, runCommand } from './run-command.js';

/** The node to bootstrap. It may be a wiped member of a cluster that it cannot reach. */
let empty: FakeNode;
/** The other address in RAFTCTL_ENDPOINTS. */
let other: FakeNode;

beforeEach(async () => {
  [empty, other] = [await FakeNode.start(1), await FakeNode.start(2)];
  empty.acceptBootstrap();
  vi.stubEnv('RAFTCTL_ENDPOINTS', `${empty.address},${other.address}`);
  return () => {
    for (const node of [empty, other]) node.stop();
  };
});

async function bootstrap(...flags: string[]) {
  const argv = ['--peer', `1=${empty.address}`, '--json', ...flags];
  return documentOf(await runCommand(ClusterBootstrap, 'cluster:bootstrap', argv));
}

test('a bootstrap is refused while another endpoint is silent, and its hint overrides that', async () => {
  other.on('getStatus', () => new Promise<never>(() => {}));
  const [error] = (await bootstrap()).errors;
  expect(error).toMatchObject({ code: 'E_REFUSED', facts: [expect.stringContaining(other.address)] });
  expect(empty.bootstrapped).toBeUndefined();

  const flags = error?.hint?.split('endpoints: ')[1]?.split(' ') ?? [];
  expect(await bootstrap(...flags)).toMatchObject({ ok: true, data: { changed: true } });
});

test('a bootstrap is refused if another endpoint is a member of a cluster', async () => {
  other.status.clusterId = 'a'.repeat(32);
  const [error] = (await bootstrap()).errors;
  expect(error?.facts).toEqual([`${other.address} is node 2 of cluster ${'a'.repeat(32)}`]);
  expect(empty.bootstrapped).toBeUndefined();
});

test('an endpoint names a node also by the host name of its IP address', async () => {
  const byName = empty.address.replace('127.0.0.1', 'localhost');
  vi.stubEnv('RAFTCTL_ENDPOINTS', `${byName},${other.address}`);
  other.status.clusterId = 'a'.repeat(32);
  const [error] = (await bootstrap()).errors;
  expect(error).toMatchObject({ code: 'E_REFUSED', hint: expect.stringMatching(`--endpoints ${byName}$`) });
  expect(empty.bootstrapped).toBeUndefined();
  expect((await bootstrap('--endpoints', byName)).ok).toBe(true);
});

test('a name without an answer from DNS may be the node, unless its port differs', async () => {
  const lookup = vi.spyOn(dns, 'lookup').mockImplementation(async (host) => {
    if (host !== '127.0.0.1') throw new Error('EAI_AGAIN');
    return [{ address: host, family: 4 }] as never;
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    lookup.mockRestore();
    syncBuiltinESMExports();
  });
  vi.stubEnv('RAFTCTL_ENDPOINTS', empty.address.replace('127.0.0.1', 'n1.invalid'));
  const [error] = (await bootstrap()).errors;
  expect(error).toMatchObject({ code: 'E_REFUSED', hint: expect.stringMatching(`--endpoints ${empty.address}$`) });
  vi.stubEnv('RAFTCTL_ENDPOINTS', other.address.replace('127.0.0.1', 'n2.invalid'));
  expect((await bootstrap()).ok).toBe(true);
});

test('a bootstrap goes on if the other endpoint is a fresh node', async () => {
  expect((await bootstrap()).ok).toBe(true);
});

test('a bootstrap goes on if the other endpoint is an unused port of this machine', async () => {
  other.stop();
  expect((await bootstrap()).ok).toBe(true);
});

test('a bootstrap can be repeated, whatever runs at the other endpoints by then', async () => {
  await bootstrap();
  other.status.clusterId = empty.status.clusterId;
  expect(await bootstrap()).toMatchObject({ ok: true, data: { changed: false } });
});

test('a bootstrap does not contact endpoints that name none of its nodes', async () => {
  other.status.clusterId = 'a'.repeat(32);
  vi.stubEnv('RAFTCTL_ENDPOINTS', other.address);
  expect((await bootstrap()).ok).toBe(true);
  expect(other.calls).toEqual([]);
});
