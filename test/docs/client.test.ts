import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { deferred } from '../../src/base/deferred.js';
import { Role } from '../../src/gen/raftctl/v1/cluster.js';
import { afterThisTest } from '../clean-up.js';
import { FakeNode } from '../client/fake-node.js';
import { RunningDaemons } from '../daemon/running-daemons.js';

/** Runs a program on the built package. Resolves when the process exits by itself. */
function run(program: string, address: string) {
  const running = promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program, 'main', address]);
  afterThisTest(() => running.child.kill());
  return running;
}

test('the program of the page prints what the page says', async () => {
  const page = readFileSync('docs/client.md', 'utf8');
  const program = readFileSync('docs/examples/client/counter.ts', 'utf8');
  expect(page).toContain(program);
  const running = new RunningDaemons();
  afterThisTest(() => running.close());
  const start = (id: number) => running.start(id, { config: {} });
  const nodes = await Promise.all([start(1), start(2), start(3)]);
  await running.bootstrap(nodes);
  const { stdout, stderr } = await run(program, nodes[0].address);
  expect(page).toContain(`It prints \`${stdout.trim()}\``);
  expect(stderr).toBe('');
});

test('a call has its own timeout, and the process exits after close although the leader never answers', async () => {
  const node = await FakeNode.start(1);
  afterThisTest(() => node.stop());
  node.status = { ...node.status, clusterId: 'ab'.repeat(16), leader: 1, role: Role.LEADER };
  for (const method of ['get', 'put']) node.on(method, () => deferred<object>().promise);
  const program = `
    import { createClient } from 'raftctl/client';
    const client = createClient({ endpoints: [process.argv[2]], timeoutMs: 1e9 });
    const report = (error) => console.log(error.code);
    await client.leader();
    await client.watchStatus({ timeoutMs: 1e9 }).next();
    client.kv.put('a', '1').catch(report);
    await client.kv.get('a', { timeoutMs: 300 }).catch(report);
    client.close();`;
  expect(await run(program, node.address)).toEqual({ stdout: 'E_CONN_TIMEOUT\nE_STOPPED\n', stderr: '' });
});
