import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ProcessCluster } from '../harness/process-cluster.js';
import { raftctl } from '../harness/raftctl.js';

const ids = [1, 2, 3];
let production: ProcessCluster;
let drill: ProcessCluster;
let snapshot: string;
beforeAll(async () => {
  production = await ProcessCluster.start({ ids, voters: ids });
  drill = await ProcessCluster.prepare({ ids });
  snapshot = join(production.folder, 'prod.snap');
  await production.succeed(['kv', 'put', 'colour', 'green']);
  await production.succeed(['snapshot', 'save', snapshot]);
});
afterAll(() => Promise.all([production.close(), drill.close()]));

interface Planned {
  readonly clusterId: string;
  readonly snapshot: { readonly clusterId: string };
}

/** Creates a restore plan. Returns its document, with the warnings as codes. */
async function plan(file: string, ...flags: string[]) {
  const args = ['snapshot', 'restore', 'plan', snapshot, '--out', file, '--json', ...flags];
  const { json } = await raftctl<Planned>(args, drill.folder);
  return { ...json, warnings: json.warnings.map(({ code }) => code) };
}

/** Applies a plan to one node of the drill, and starts the node. */
async function restore(id: number, file: string, confirmed: string): Promise<void> {
  const args = ['--snapshot', snapshot, '--data-dir', drill.dataDir(id), '--id', `${id}`, '--confirm', confirmed];
  await raftctl(['snapshot', 'restore', 'apply', file, ...args, '--json'], drill.folder).then(({ data }) => data);
  await drill.startNode(id);
}

/** Production has a leader and all its nodes, and takes writes. */
async function expectHealthy(): Promise<void> {
  expect((await production.run(['cluster', 'health'])).exitCode).toBe(0);
  await production.succeed(['kv', 'put', 'still', 'written']);
}

test('a restored cluster runs next to the original without affecting it', async () => {
  // Without addresses of its own the copy dials production. The plan warns, and nothing is harmed.
  const clusterId = (await plan('none.json', '--dry-run')).data?.snapshot.clusterId ?? '';
  const forgetful = await plan('forgetful.json', '--confirm', clusterId);
  expect([forgetful.exitCode, forgetful.warnings]).toEqual([0, ['W_ADDRESS_TAKEN']]);
  await restore(3, 'forgetful.json', clusterId);
  const refused = () => drill.runText(['node', 'show', '3'], [3]);
  await drill.until('refused by production', refused, ({ stdout }) => stdout.includes('belongs to cluster'));
  await expectHealthy();
  await drill.kill(3);
  drill.wipe(3);

  const nodes = ids.flatMap((id) => ['--peer', `${id}=${drill.address(id)}`]);
  const { data, warnings } = await plan('drill.json', '--name', 'drill', '--confirm', 'drill', ...nodes);
  expect([data?.snapshot.clusterId, warnings]).toEqual([clusterId, []]);
  expect(data?.clusterId).not.toBe(clusterId);
  for (const id of ids) await restore(id, 'drill.json', 'drill');
  await drill.succeed(['wait', 'leader', '--timeout', '30s']);
  await drill.succeed(['kv', 'put', 'colour', 'red']);
  expect(await production.succeed(['kv', 'get', 'colour'])).toMatchObject({ value: 'green' });
  await expectHealthy();
  await drill.kill(...ids);
  for (const id of ids) drill.wipe(id);
}, 120_000);

test('a copy restored with --same-cluster does not disturb the original, and the doctor reports it', async () => {
  expect((await plan('same.json', '--same-cluster', '--confirm', 'x')).errors[0]?.message).toMatch(/^cluster .* runs/);
  await production.kill(...ids);
  const { clusterId } = (await plan('same.json', '--same-cluster', '--dry-run')).data ?? { clusterId: '' };
  expect((await plan('same.json', '--same-cluster', '--confirm', clusterId)).exitCode).toBe(0);
  await Promise.all(ids.map((id) => production.startNode(id)));
  await production.succeed(['wait', 'leader', '--timeout', '30s']);
  await restore(3, 'same.json', clusterId);

  const doctor = () => production.runText(['doctor']);
  const told = `a node that says it is n3, at ${drill.address(3)}, belongs to a restored or recovered copy of this cluster`;
  await production.until('named', doctor, ({ stdout }) => stdout.replace(/\s+/g, ' ').includes(told));
  // Production must also survive an election and a restart of all nodes.
  const { id } = await production.succeed<{ id: number }>(['leader', 'show']);
  await production.kill(id);
  await production.succeed(['wait', 'leader', '--timeout', '30s']);
  await production.startNode(id);
  await production.kill(...ids);
  await Promise.all(ids.map((each) => production.startNode(each)));
  await production.succeed(['wait', 'leader', '--timeout', '30s']);
  for (const each of ids) await production.succeed(['wait', `node=${each}:caught-up`, '--timeout', '30s']);
  await expectHealthy();
}, 120_000);
