import { once } from 'node:events';
import { createServer as createSecureServer } from 'node:https';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, test, vi } from 'vitest';
import { otherKinds } from '../../src/clusters/choosing/kinds.js';
import { GetResponse } from '../../src/gen/raftctl/v1/kv.js';
import { afterThisTest } from '../clean-up.js';
import { FakeNode, startTrio } from '../client/fake-node.js';
import { TestAuthority } from '../daemon/test-certificates.js';
import { allCommands } from './all-commands.js';
import { documentOf, runCommand } from './run-command.js';

const commands = await allCommands();
const run = (id: string, ...argv: string[]) => runCommand(commands.get(id)!, id, argv);

async function startNodes() {
  const nodes = await startTrio();
  afterThisTest(() => nodes.map((node) => node.stop()));
  nodes[0].on('get', () => GetResponse.create());
  return nodes;
}

test.each([
  ['kv:get', ['k'], 'get'],
  ['auth:whoami', [], 'whoAmI'],
])('%s probes once before its own calls, unless the kind is stated', async (id, args, method) => {
  const [leader] = await startNodes();
  const callsOf = async (...flags: string[]) => {
    await run(id, ...args, '-e', leader.address, '--no-discover', '--dial-timeout', '1m', '--timeout', '1m', ...flags);
    const methods = leader.calls.splice(0).map((call) => call.method);
    return methods.slice(0, methods.indexOf(method) + 1);
  };
  expect(await callsOf('--kind', 'raftctl')).toEqual(['getStatus', method]);
  expect(await callsOf()).toEqual(['getStatus', 'getStatus', method]);
});

test('a command goes on if only a later attempt of the probe is answered', async () => {
  const [leader] = await startNodes();
  leader.on('getStatus', () => (leader.calls.length === 1 ? 'expired' : { status: leader.status }));
  expect(await run('auth:whoami', '-e', leader.address)).toMatchObject({ exitCode: 0 });
});

test('a write ends with the error of the probe, and has changed nothing', async () => {
  const node = await FakeNode.start(1);
  afterThisTest(() => node.stop());
  node.on('getStatus', () => 'expired');
  const { errors } = documentOf(await run('kv:put', 'k', 'v', '-e', node.address, '--json'));
  expect(errors).toMatchObject([{ code: 'E_CONN_TIMEOUT', changed: 'no' }]);
  expect(node.requests('put')).toEqual([]);
});

test('node ready asks a silent node only once', async () => {
  const node = await FakeNode.start(1);
  afterThisTest(() => node.stop());
  node.on('getStatus', () => 'expired');
  expect(await run('node:ready', '-e', node.address, '--dial-timeout', '1m')).toMatchObject({ exitCode: 3 });
  expect(node.calls).toHaveLength(1);
});

test('snapshot list names each given node as failed if no endpoint answers', async () => {
  const sockets: Socket[] = [];
  const silent = createServer((socket) => sockets.push(socket.on('error', () => {})));
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  afterThisTest(() => [silent.close(), ...sockets.map((socket) => socket.destroy())]);
  const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const { data } = documentOf(await run('snapshot:list', '1', '2', '-e', address, '--timeout', '100ms', '--json'));
  expect(data).toMatchObject({ snapshots: [], failed: [{ node: 1 }, { node: 2 }] });
});

/** A server whose CA the nodes' client does not know. It completes handshakes, and answers no request. */
async function startSlowServer(): Promise<string> {
  const server = createSecureServer(new TestAuthority().certify(undefined), () => {});
  await once(server.listen(0, '127.0.0.1'), 'listening');
  afterThisTest(() => void server.close().closeAllConnections());
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('a server that is too slow to show its kind gives a timeout, and no advice to name a CA', async () => {
  const { errors } = documentOf(
    await run('status', '-e', await startSlowServer(), '--dial-timeout', '300ms', '--json'),
  );
  expect(errors).toMatchObject([{ code: 'E_CONN_TIMEOUT', retryable: true }]);
});

test('a change ends with that timeout too', async () => {
  const spies = otherKinds.map((kind) => vi.spyOn(kind, 'recognises').mockResolvedValue(undefined));
  afterThisTest(() => spies.map((spy) => spy.mockRestore()));
  const flags = ['-e', await startSlowServer(), '--dial-timeout', '1m', '--timeout', '1m', '--json'];
  const { errors } = documentOf(await run('leader:step-down', ...flags));
  expect(errors).toMatchObject([{ code: 'E_CONN_TIMEOUT', changed: 'no' }]);
});
