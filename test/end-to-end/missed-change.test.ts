import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ProcessCluster } from './process-cluster.js';

describe('node 4 is added while node 3 is down, and after an outage only node 3 runs', () => {
  let cluster: ProcessCluster;
  beforeAll(async () => {
    cluster = await ProcessCluster.start({ ids: [1, 2, 3, 4], voters: [1, 2, 3] });
    await cluster.node(3).stop();
    await cluster.succeed(['member', 'add', cluster.address(4), '--request-id', 'add-4', '--yes'], [1, 2]);
    await cluster.succeed(['wait', 'node=4:caught-up'], [1, 2]);
    await cluster.kill(1, 2, 4);
    await cluster.startNode(3);
  });
  afterAll(() => cluster.close());

  test('`node reset` keeps the data of node 4', async () => {
    const { json } = await cluster.run(['node', 'reset', '--data-dir', cluster.dataDir(4)], [3]);
    expect(json.errors).toMatchObject([{ code: 'E_REFUSED', message: 'node 4 may still be a member of its cluster' }]);
  });

  test.each([
    ['member remove 4 --yes', 'E_NO_QUORUM'],
    ['member remove n4 --yes', 'E_NO_QUORUM'],
    ['member plan --promote 4', 'E_NO_QUORUM'],
    ['member change status add-4', 'E_NO_QUORUM'],
    ['wait change=add-4 --timeout 0', 'E_PENDING'],
    ['wait config=stable --timeout 0', 'E_PENDING'],
  ])('`%s` ends with %s', async (command, code) => {
    const { json } = await cluster.run(command.split(' '), [3]);
    expect(json.errors).toMatchObject([{ code }]);
  });

  test.each(['member list', 'member show 1', 'member export'])('`%s` answers with a warning', async (command) => {
    const result = await cluster.run(command.split(' '), [3]);
    expect(result).toMatchObject({ exitCode: 0, json: { warnings: [{ code: 'W_NO_LEADER' }] } });
  });
});
