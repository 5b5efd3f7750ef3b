import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ClusterStatus, Transfer } from '../harness/documents.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

describe('leader transfer', () => {
  let cluster: InProcessCluster;
  beforeAll(async () => {
    cluster = await InProcessCluster.start({ ids: [1, 2, 3, 4], voters: [1, 2, 3] });
  });
  afterAll(() => cluster.close());

  const leader = async () => {
    const status = await cluster.succeed<ClusterStatus>(['status']);
    return { id: status.leader?.id, term: status.leader?.term };
  };

  test('makes each voter the leader in turn', async () => {
    for (const target of [3, 1, 2, 3]) {
      const before = await leader();
      const transfer = await cluster.succeed<Transfer>(['leader', 'transfer', String(target)]);
      expect(transfer).toMatchObject({ from: before.id, to: target });
      expect(await leader()).toEqual({ id: target, term: transfer.term });
      expect((await cluster.run(['kv', 'put', 'key', String(target)])).exitCode).toBe(0);
    }
  });

  test('to the current leader changes nothing', async () => {
    const before = await leader();
    const transfer = await cluster.run<Transfer>(['leader', 'transfer', '3']);
    expect(transfer.exitCode).toBe(0);
    expect(await leader()).toEqual(before);
  });

  test('to a learner is refused, and nothing changes', async () => {
    await cluster.succeed(['member', 'change', '--yes', '--learners', '4', '--peer', `4=${cluster.address(4)}`]);
    const before = await leader();
    const refused = await cluster.run<Transfer>(['leader', 'transfer', '4']);
    expect([refused.exitCode, refused.json.errors[0]?.code]).toEqual([9, 'E_TARGET_LEARNER']);
    expect(await leader()).toEqual(before);
  });

  test('step-down hands over to another voter', async () => {
    const stepped = await cluster.succeed<Transfer>(['leader', 'step-down']);
    expect(stepped.from).toBe(3);
    expect([1, 2]).toContain(stepped.to);
    expect((await leader()).id).toBe(stepped.to);
  });

  test('node show names the cooldown of a leader that has stepped down', async () => {
    const { from, to } = await cluster.succeed<Transfer>(['leader', 'step-down', '--cooldown', '5m']);
    const shown = async (id: number) => (await cluster.runText(['node', 'show', String(id)])).stdout;
    expect(await shown(from)).toMatch(/^SERVICE +has stepped down, and does not campaign for another \d/m);
    expect(await shown(to)).not.toContain('SERVICE');
  });
});
