import { expect, test } from 'vitest';
import { silentLogger } from '../../src/base/logger.js';
import { unfenceNode } from '../../src/offline/index.js';
import { openStore } from '../../src/storage/index.js';
import { stoppedNode } from './offline-fixture.js';

const start = (dataDir: string) => openStore({ dataDir, nodeId: 3, stateMachine: 'kv', logger: silentLogger });
const permit = async () => {};

test('an unfenced node takes part again, and treats the later incarnation as a copy', async () => {
  const dataDir = await stoppedNode(3, { terms: [1], commit: 2, term: 1 });
  await expect(unfenceNode(dataDir, permit)).rejects.toThrow('node 3 is not fenced off');
  const store = await start(dataDir);
  await store.noteFindings({ supersededBy: 99 });
  await expect(unfenceNode(dataDir, permit)).rejects.toMatchObject({ code: 'E_DATA_DIR_LOCKED' });
  await store.close();

  const refuse = () => Promise.reject(new Error('the other cluster runs'));
  await expect(unfenceNode(dataDir, refuse)).rejects.toThrow('the other cluster runs');
  const node = await unfenceNode(dataDir, permit);
  expect(node).toMatchObject({ nodeId: 3, clusterName: 'prod', incarnation: 1, supersededBy: 99 });
  expect(node.members.map(({ id }) => id)).toEqual([1, 2, 3, 4, 5]);
  const again = await start(dataDir);
  expect(again.identity).toMatchObject({ supersededBy: undefined, copies: [99] });
  await again.close();
});
