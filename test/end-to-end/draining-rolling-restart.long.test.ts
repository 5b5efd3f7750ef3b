import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ClusterStatus } from '../harness/documents.js';
import { ProcessCluster } from '../harness/process-cluster.js';
import { Load } from './load.js';

describe('a rolling restart by hand, with drains', () => {
  let cluster: ProcessCluster;
  let load: Load;
  beforeAll(async () => {
    cluster = await ProcessCluster.start({ ids: [1, 2, 3], voters: [1, 2, 3] });
    load = Load.start([1, 2, 3].map((id) => cluster.address(id)));
    await load.acknowledges(20);
  });
  afterAll(() => cluster.close());

  test('restarts every node, the leader last, while writes continue', async () => {
    const { members } = await cluster.succeed<{ members: { id: number; role: string }[] }>([
      ...['member', 'list', '--sort-by', 'leader-last'],
    ]);
    expect(members.map(({ role }) => role)).toEqual(['follower', 'follower', 'leader']);
    const order = members.map(({ id }) => id);
    for (const id of order) {
      expect((await cluster.runText(['node', 'ok-to-stop', String(id)])).exitCode).toBe(0);
      const drained = await cluster.succeed<{ leader: number }>(['node', 'drain', String(id)]);
      expect(drained.leader).not.toBe(id);
      expect(await cluster.node(id).stop()).toMatchObject({ exitCode: 0 });
      await cluster.startNode(id);
      await cluster.succeed(['wait', `node=${id}:caught-up`, 'healthy', '--timeout', '30s']);
      // The drain survives the restart.
      const { nodes } = await cluster.succeed<{ nodes: { id: number; drained: boolean }[] }>(['status']);
      expect(nodes.find((node) => node.id === id)?.drained).toBe(true);
      expect((await cluster.runText(['node', 'show', String(id)])).stdout).toMatch(/^SERVICE +drained/m);
      await cluster.succeed(['node', 'undrain', String(id)]);
    }
    expect((await cluster.runText(['node', 'ready', '1'])).exitCode).toBe(0);
    await load.acknowledges(20);
    await load.stop();
  });

  test('the last reachable node is not ok to stop', async () => {
    await cluster.kill(2, 3);
    await cluster.until(
      'without a leader',
      () => cluster.run<ClusterStatus>(['status']),
      ({ json }) => json.data !== null && json.data.leader === null,
    );
    const asked = await cluster.runText(['node', 'ok-to-stop', '1', '-q']);
    expect([asked.exitCode, asked.stdout]).toEqual([5, '']);
    expect((await cluster.runText(['cluster', 'health', '--require-tolerance', '1', '-q'])).exitCode).toBe(6);
  });
});
