import { afterEach, describe, expect, test } from 'vitest';
import type { KvValue } from '../harness/documents.js';
import { ProcessCluster } from '../harness/process-cluster.js';

interface Health {
  readonly checks: readonly { readonly id: string; readonly message: string; readonly nodes: readonly number[] }[];
}

interface Doctor {
  readonly findings: readonly { readonly id: string; readonly what: string; readonly next: readonly string[] }[];
}

/** After a volume or a virtual machine is rolled back, a node lacks entries that it has acknowledged. */
describe('a voter back with an older copy of its disk', () => {
  let cluster: ProcessCluster;
  afterEach(() => cluster.close());

  const write = async (...keys: string[]) => {
    for (const key of keys) await cluster.succeed(['kv', 'put', key, 'kept']);
  };
  const caughtUp = (id: number) => cluster.succeed(['wait', `node=${id}:caught-up`, '--timeout', '30s']);
  // A peer may have heard of only the first of the lost entries.
  const lossOf3 = /^n3 has lost entr(y|ies) \d+/;

  async function start(): Promise<void> {
    cluster = await ProcessCluster.start({ ids: [1, 2, 3], voters: [1, 2, 3] });
    await cluster.succeed(['leader', 'transfer', '1']);
  }

  test('is reported by health, doctor and status, with a replace command that works', async () => {
    cluster = await ProcessCluster.prepare({ ids: [1, 2, 3, 4] });
    for (const id of [1, 2, 3]) await cluster.startNode(id);
    await cluster.bootstrap([1, 2, 3]);
    await cluster.succeed(['leader', 'transfer', '1']);
    const putBack = await cluster.copyDisk(3);
    await cluster.startNode(3);
    await write('a', 'b', 'c');
    await caughtUp(3);
    await putBack();
    await cluster.startNode(3);

    const health = await cluster.until(
      'named',
      () => cluster.run<Health>(['cluster', 'health']),
      ({ json }) => json.data?.checks.some(({ message }) => lossOf3.test(message)) === true,
    );
    expect(health.exitCode).toBe(5);
    const command = 'raftctl member replace 3 --with HOST:PORT';
    expect(health.json.errors[0]?.hint).toContain(`${command} -e `);
    const doctor = await cluster.run<Doctor>(['doctor']);
    expect(doctor.exitCode).toBe(5);
    expect(doctor.json.data?.findings).toMatchObject([
      { id: 'lost-entries', what: expect.stringMatching(lossOf3), next: [expect.stringContaining(`${command} -e `)] },
    ]);
    const verify = await cluster.run(['cluster', 'verify']);
    expect([verify.exitCode, verify.json.errors[0]?.facts.join()]).toEqual([
      12,
      expect.stringContaining('n3 has lost'),
    ]);
    const ready = await cluster.run(['node', 'ready', '3']);
    expect([ready.exitCode, ready.json.errors[0]?.facts.join()]).toEqual([5, expect.stringContaining(command)]);
    for (const args of [['status'], ['node', 'list'], ['node', 'show', '3']]) {
      expect((await cluster.runText(args)).stdout).toMatch(/\blost\b/);
    }

    await cluster.startNode(4, ['--join', cluster.address(1)]);
    await cluster.succeed(['member', 'replace', '3', '--with', cluster.address(4)]);
    await cluster.kill(3);
    expect((await cluster.run(['cluster', 'health'])).exitCode).toBe(0);
    expect(await cluster.succeed<KvValue>(['kv', 'get', 'c'])).toMatchObject({ value: 'kept' });
  }, 120_000);

  test('does not count towards a quorum, and no acknowledged write is lost', async () => {
    await start();
    const putBack = await cluster.copyDisk(3);
    await cluster.startNode(3);
    await caughtUp(3);
    await cluster.kill(2);
    await write('a', 'b', 'c');
    await caughtUp(3);
    await putBack();
    await cluster.startNode(3);
    // A leader would still take the write, and its outcome would be unknown.
    await cluster.until(
      'without a leader',
      () => cluster.succeed<{ softState: { role: string } }>(['node', 'show', '1']),
      ({ softState }) => softState.role !== 'leader',
    );
    const refused = await cluster.until(
      'refused',
      () => cluster.run(['kv', 'put', 'd', '1', '--timeout', '3s']),
      ({ json }) => json.errors[0]?.facts.some((fact) => /^n3 .* has lost entr(y|ies) \d+/.test(fact)) === true,
    );
    expect(refused.exitCode).toBe(6);

    await cluster.startNode(2);
    await cluster.succeed(['wait', 'leader', '--timeout', '30s']);
    await write('d');
    for (const key of ['a', 'b', 'c', 'd']) {
      expect(await cluster.succeed<KvValue>(['kv', 'get', key])).toMatchObject({ value: 'kept' });
    }
  }, 120_000);
});
