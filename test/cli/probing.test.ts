import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { GetResponse } from '../../src/gen/raftctl/v1/kv.js';
import { afterThisTest } from '../clean-up.js';
import { FakeNode, startTrio } from '../client/fake-node.js';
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
