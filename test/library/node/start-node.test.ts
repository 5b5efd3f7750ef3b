import { once } from 'node:events';
import { expect, test } from 'vitest';
import { silentLogger } from '../../../src/base/logger.js';
import { startNode } from '../../../src/library/node/index.js';
import { openStore } from '../../../src/storage/index.js';
import { afterThisTest } from '../../clean-up.js';
import { listen } from '../../harness/ports.js';
import { nodeOptions, startJournal } from './nodes.js';

test('each command gets its own number and the time, also if it shares an entry or writes nothing', async () => {
  const node = await startJournal(nodeOptions({ bootstrap: true }));
  expect(await once(node, 'leader')).toMatchObject([{ id: 1, isSelf: true, address: node.address }]);
  const beforeMs = Date.now();
  const lines = await Promise.all(Array.from({ length: 2500 }, (_, at) => node.propose(at % 2 ? 'peek' : 'write')));
  expect(lines.map(({ revision }) => revision)).toEqual(lines.map((_, at) => at + 1));
  expect(lines[0]?.timeMs).toBeGreaterThanOrEqual(beforeMs);
});

test('a restart with the same options keeps the state, and the port if it is free', async () => {
  const options = nodeOptions({ bootstrap: true });
  const first = await startJournal(options);
  const line = await first.propose('a');
  await expect(startJournal(options)).rejects.toMatchObject({ code: 'E_DATA_DIR_LOCKED' });
  await first.stop();
  await expect(first.propose('b')).rejects.toMatchObject({ code: 'E_STOPPED' });
  await expect(first.query()).rejects.toMatchObject({ code: 'E_STOPPED' });
  const second = await startJournal(options);
  expect([second.address, await second.query()]).toEqual([first.address, [line]]);
  await second.stop();
  afterThisTest((await listen(Number(first.address.split(':')[1]))).close);
  expect(await (await startJournal(options)).propose('c')).toMatchObject({ revision: 2 });
});

test('calls on a node without a cluster wait until the timeout, the abort or the stop', async () => {
  const node = await startJournal(nodeOptions());
  const stopped = expect(node.propose('a', { timeoutMs: Infinity })).rejects.toMatchObject({ code: 'E_STOPPED' });
  await expect(node.propose('a', { timeoutMs: 5 })).rejects.toMatchObject({ code: 'E_NOT_BOOTSTRAPPED' });
  await expect(node.propose('a', { timeoutMs: 1 })).rejects.toMatchObject({ code: 'E_NOT_BOOTSTRAPPED' });
  await expect(node.query(undefined, { timeoutMs: 5 })).rejects.toMatchObject({ code: 'E_NOT_BOOTSTRAPPED' });
  const signal = AbortSignal.timeout(5);
  await expect(node.query(undefined, { signal })).rejects.toMatchObject({ code: 'E_ABORTED' });
  await expect(node.propose('a', { signal })).rejects.toMatchObject({ code: 'E_ABORTED' });
  await node.stop();
  await stopped;
});

test('an invalid command is refused, but an exception in apply stops the node and reaches the program', async () => {
  const node = await startJournal(nodeOptions({ bootstrap: true }));
  await expect(node.propose('invalid')).rejects.toMatchObject({ code: 'E_USAGE' });
  await expect(node.propose('x'.repeat(2 ** 21))).rejects.toMatchObject({ code: 'E_TOO_LARGE' });
  const failed = once(node, 'error');
  await expect(node.propose('boom')).rejects.toMatchObject({ code: 'E_OUTCOME_UNKNOWN' });
  expect(await failed).toMatchObject([{ message: 'cannot apply' }]);
});

test('a call names a wrong option, and the option that founds a cluster', async () => {
  const node = await startJournal(nodeOptions());
  await expect(node.propose('a', { timeout: 5 } as object)).rejects.toThrow('there is no option timeout');
  await expect(node.query(undefined, { signal: new AbortController() } as object)).rejects.toThrow('an AbortSignal');
  const hint = expect.stringContaining('bootstrap: true');
  await expect(node.propose('a', { timeoutMs: 5 })).rejects.toMatchObject({ hint });
});

test('a node that is fenced off tells the program', async () => {
  const options = nodeOptions({ bootstrap: true });
  await (await startJournal(options)).stop();
  const store = await openStore({ dataDir: options.dataDir, nodeId: 1, stateMachine: 'journal', logger: silentLogger });
  await store.noteFindings?.({ supersededBy: 7 });
  await store.close();
  const [error] = await once(await startJournal(options), 'error');
  expect(error).toMatchObject({ code: 'E_STOPPED', message: expect.stringContaining('fenced off') });
});

test('the default state machine is the key-value store', async () => {
  const node = await startNode(nodeOptions({ bootstrap: true }));
  afterThisTest(() => node.stop());
  expect(await node.propose({ op: 'put', key: 'a', value: 'one' })).toEqual({ applied: true, version: 2 });
  expect(await node.propose({ op: 'cas', key: 'a', version: 0, value: 'two' })).toEqual({ applied: false, version: 2 });
  expect((await node.query({ op: 'list' })).pairs).toEqual([{ key: 'a', value: 'one', version: 2 }]);
  await node.propose({ op: 'delete', key: 'a' });
  expect((await node.query({ op: 'get', key: 'a' })).pairs).toEqual([]);
  await expect(node.propose({ op: 'put', key: 'a', value: '\ud800' })).rejects.toMatchObject({ code: 'E_USAGE' });
  const expiring = { op: 'put', key: 'a', value: 'one', ttlSeconds: 5 } as const;
  await expect(node.propose(expiring)).rejects.toThrow('put has no field ttlSeconds');
});

test.each<[object, RegExp]>([
  [{ id: 0 }, /^id 0: must be 1 or more/],
  [{ dataDir: undefined }, /^dataDir: must be a string/],
  [{ peers: [] }, /no option peers/],
  [{ config: { tick: 1 } }, /no setting tick/],
  [{ listen: '10.0.0.1:7400' }, /^listen .* no TLS/],
  [{ bootstrap: true, join: ['127.0.0.1:1'] }, /bootstrap to the first node/],
  [{ stateMachine: { name: 'mine' } }, /lacks apply/],
])('the options %j are refused', (wrong, message) => expect(startNode(nodeOptions(wrong))).rejects.toThrow(message));

test('a program that polls or retries without a pause lets the node run', async () => {
  const node = await startJournal(nodeOptions({ bootstrap: true, config: { tickMs: 5, callsMax: 1 } }));
  await node.query();
  const triesMax = 1_000_000;
  let tries = 0;
  const first = node.propose('first');
  while (++tries < triesMax && (await node.query(undefined, { consistency: 'local' })).length === 0);
  await first;
  const second = node.propose('second');
  while (++tries < triesMax && (await node.propose('third').catch(({ code }) => code)) === 'E_OVERLOADED');
  await second;
  expect(tries).toBeLessThan(triesMax);
});
