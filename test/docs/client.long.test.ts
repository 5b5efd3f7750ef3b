import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { createClient } from '../../src/client/library/index.js';
import { Role } from '../../src/gen/raftctl/v1/cluster.js';
import { afterThisTest } from '../clean-up.js';
import { FakeNode } from '../client/fake-node.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

const page = readFileSync('docs/library/client.md', 'utf8');

/** Runs a program on the built package. Resolves when the process exits by itself. */
function run(program: string, address: string) {
  const running = promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program, 'main', address]);
  afterThisTest(() => running.child.kill());
  return running;
}

async function startCluster() {
  const running = new InProcessCluster();
  afterThisTest(() => running.close());
  const start = (id: number) => running.startNode(id, { config: {} });
  const nodes = await Promise.all([start(1), start(2), start(3)]);
  await running.bootstrapOverGrpc(nodes);
  return nodes;
}

test('the program of the page prints what the page says', async () => {
  const program = readFileSync('docs/examples/client/counter.ts', 'utf8');
  expect(page).toContain(program);
  const nodes = await startCluster();
  const { stdout, stderr } = await run(program, nodes[0].address);
  expect(page).toContain(`It prints \`${stdout.trim()}\``);
  expect(stderr).toBe('');
});

test('the lock of the page is that of the program', () => {
  const [lock] = /(?<=```ts\n)async function nextChange.*?(?=```)/s.exec(page)!;
  expect(readFileSync('docs/examples/client/locks.ts', 'utf8')).toContain(lock);
});

test.each(['locks', 'locks-etcd3'])('the program %s.ts prints what the page says', async (name) => {
  const program = readFileSync(`docs/examples/client/${name}.ts`, 'utf8');
  const [node] = await startCluster();
  const client = createClient({ endpoints: [node.address], timeoutMs: 60_000 });
  afterThisTest(() => client.close());
  // A dead process still has the lock, and a claim on a job.
  await client.kv.put('locks/account', 'dead', { ttlSeconds: 2 });
  await client.kv.put('queue/claims/1', 'dead', { ttlSeconds: 4 });
  expect(await run(program, node.address)).toEqual({ stdout: /```text\n(.*?)```/s.exec(page)![1], stderr: '' });
});

test('a call has its own timeout, and the process exits after close although the leader never answers', async () => {
  const node = await FakeNode.start(1);
  afterThisTest(() => node.stop());
  node.status = { ...node.status, clusterId: 'ab'.repeat(16), leader: 1, role: Role.LEADER };
  for (const method of ['get', 'put']) node.on(method, () => Promise.withResolvers<object>().promise);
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
