import { renameSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { InProcessCluster } from '../harness/in-process-cluster.js';
import { Load, missingWrites } from './load.js';
import { localPairs } from './plain-client.js';

const ids = [1, 2, 3, 4, 5];
let before: InProcessCluster;
let after: InProcessCluster;
beforeAll(async () => {
  before = await InProcessCluster.start({ ids, voters: ids });
  after = await InProcessCluster.prepare({ ids });
});
afterAll(() => Promise.all([before.close(), after.close()]));

interface Listed {
  readonly members: readonly { readonly address: string }[];
}

test('all nodes change their addresses at once, find each other, and keep every acknowledged write', async () => {
  const load = Load.start(ids.map((id) => before.address(id)));
  await load.acknowledges(100);
  await load.stop();
  await before.stop(...ids);
  for (const id of ids) renameSync(before.dataDir(id), after.dataDir(id));

  // No node knows where another one is. Errors and the doctor say what to do.
  await Promise.all(ids.map((id) => after.startNode(id)));
  const refused = await after.run(['kv', 'put', 'a', '1', '--timeout', '2s']);
  const hint = `start the other nodes again, each with --join ${after.address(1)}`;
  expect(refused.json.errors[0]?.hint).toContain(hint);
  const doctor = await after.run<{ findings: { id: string; next: string[] }[] }>(['doctor']);
  expect(doctor.json.data?.findings).toMatchObject([{ id: 'moved-node', next: [hint, expect.anything()] }]);

  await after.stop(...ids.slice(1));
  await Promise.all(ids.slice(1).map((id) => after.startNode(id, { join: [after.address(1)] })));
  const listed = () => after.run<Listed>(['member', 'list'], [1]);
  const addresses = ids.map((id) => after.address(id));
  await after.until('in the member list', listed, ({ json }) => {
    return `${json.data?.members.map(({ address }) => address)}` === `${addresses}`;
  });
  for (const id of ids) await after.succeed(['wait', `node=${id}:caught-up`, '--timeout', '30s'], [1]);
  expect(missingWrites(load.acknowledged.values(), await localPairs(after.address(5)))).toEqual([]);

  // From now on they start without --join.
  await after.stop(...ids);
  await Promise.all(ids.map((id) => after.startNode(id)));
  await after.succeed(['wait', 'leader', '--timeout', '30s'], [1]);
  const examine = () => after.runText(['doctor'], [1]);
  await after.until('well', examine, ({ exitCode }) => exitCode === 0);
}, 120_000);
