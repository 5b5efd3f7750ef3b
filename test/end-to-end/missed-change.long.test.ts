import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { seededPart } from '../harness/environment.js';
import { ProcessCluster } from '../harness/process-cluster.js';
import { raftctl } from '../harness/raftctl.js';

describe('node 4 is added while node 3 is down, and after an outage only node 3 runs', () => {
  let cluster: ProcessCluster;
  beforeAll(async () => {
    cluster = await ProcessCluster.start({ ids: [1, 2, 3, 4], voters: [1, 2, 3] });
    await cluster.succeed(['member', 'update', '1', '--zone', 'a', '--yes']);
    await cluster.succeed(['wait', 'node=3:caught-up']);
    await cluster.succeed(['member', 'export', 'members.yaml']);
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

  const refusals = [
    ['member remove 4 --yes', 'E_NO_QUORUM'],
    ['member remove n4 --yes', 'E_NO_QUORUM'],
    ['member plan --promote 4', 'E_NO_QUORUM'],
    ['member change status add-4', 'E_NO_QUORUM'],
    ['member change status', 'E_NO_QUORUM'],
    ['member remove 4 --yes --node 3', 'E_NO_QUORUM'],
    ['member diff -f members.yaml --detailed-exitcode', 'E_NO_QUORUM'],
    ['wait change=add-4 --timeout 0', 'E_PENDING'],
    ['wait config=stable --timeout 0', 'E_PENDING'],
  ] as const;
  test.each(seededPart(refusals, 3))('`%s` ends with %s', async (command, code) => {
    const { json } = await cluster.run(command.split(' '), [3]);
    expect(json.errors).toMatchObject([{ code }]);
  });

  test.each(['node drain 4', 'node ok-to-stop 4'])('`%s` says that it may have missed node 4', async (command) => {
    const { json } = await cluster.run(command.split(' '), [3]);
    expect(json.errors).toMatchObject([{ code: 'E_NOT_FOUND', facts: [expect.stringContaining('may be outdated')] }]);
  });

  const listings = ['member list', 'member show 1', 'member export', 'member change list'];
  test.each(seededPart(listings, 2))('`%s` answers with a warning', async (command) => {
    const result = await cluster.run(command.split(' '), [3]);
    expect(result).toMatchObject({ exitCode: 0, json: { warnings: [{ code: 'W_NO_LEADER' }] } });
  });
});

describe('the cluster moves to node 4 while node 3 is down', () => {
  let cluster: ProcessCluster;
  beforeAll(async () => {
    cluster = await ProcessCluster.start({ ids: [1, 2, 3, 4], voters: [1, 2, 3] });
    await cluster.succeed(['snapshot', 'save', 'old.snap']);
    await cluster.node(3).stop();
    await cluster.succeed(['member', 'change', '--voters', '4', '--peer', `4=${cluster.address(4)}`, '--yes'], [1, 2]);
    await cluster.kill(1, 2);
    await cluster.succeed(['wait', 'leader'], [4]);
    await offline(`recover collect --data-dir ${cluster.dataDir(3)} --out n3.json`);
    await mkdir(join(cluster.folder, 'raftctl'));
    const contexts = { moved: { endpoints: [cluster.address(4)] } };
    await writeFile(join(cluster.folder, 'raftctl/config.yaml'), JSON.stringify({ contexts }), { mode: 0o600 });
  });
  afterAll(() => cluster.close());

  const offline = (command: string) =>
    raftctl<{ clusterId: string }>([...command.split(' '), '--json'], cluster.folder);
  const plan = 'recover plan n3.json --lost 1,2';

  test.each([plan, 'snapshot restore plan old.snap --same-cluster'])(
    '`%s` finds it by the endpoints',
    async (command) => {
      const { json } = await offline(`${command} --dry-run --context moved`);
      expect(json.errors).toMatchObject([{ code: 'E_REFUSED', message: expect.stringContaining('node 4 leads it') }]);
    },
  );

  test('if node 3 is recovered anyway, `recover verify` names the second cluster', async () => {
    const { clusterId } = (await offline(`${plan} --dry-run`)).data;
    await offline(`${plan} --out rec.json --confirm ${clusterId}`);
    await offline(`recover apply rec.json --data-dir ${cluster.dataDir(3)} --confirm ${clusterId}`);
    await cluster.startNode(3);
    await cluster.succeed(['wait', 'leader'], [3]);

    const { json } = await cluster.run<{ checks: unknown[] }>(['recover', 'verify', 'rec.json'], [3, 4]);
    const message = `a second cluster with a leader runs at ${cluster.address(4)}`;
    const hint = expect.stringContaining('stop the second cluster');
    expect(json.data?.checks).toContainEqual({ id: 'lost-absent', ok: false, message, hint });
  });
});

describe('node 3 is recovered while the others are out of reach, and they go on', () => {
  let cluster: ProcessCluster;
  const offline = (command: string) =>
    raftctl<{ clusterId: string }>([...command.split(' '), '--json'], cluster.folder);
  beforeAll(async () => {
    cluster = await ProcessCluster.start({ ids: [1, 2, 3], voters: [1, 2, 3] });
    await cluster.succeed(['snapshot', 'save', 'old.snap']);
    await cluster.node(3).stop();
    await offline('recover collect --data-dir node-3 --out n3.json');
    await mkdir(join(cluster.folder, 'raftctl'));
    const config = { currentContext: 'prod', contexts: { prod: { endpoints: [cluster.address(3)] } } };
    await writeFile(join(cluster.folder, 'raftctl/config.yaml'), JSON.stringify(config), { mode: 0o600 });
    for (const id of [1, 2]) cluster.node(id).freeze();
  });
  afterAll(() => cluster.close());

  test('a restore plan warns of them, `recover verify` finds them, and `node reset` asks the current context', async () => {
    const restore = await offline('snapshot restore plan old.snap --same-cluster --dry-run');
    expect(restore.json).toMatchObject({ errors: [], warnings: [{ code: 'W_UNREACHABLE' }] });
    const { clusterId } = restore.data;
    await offline(`recover plan n3.json --lost 1,2 --out rec.json --confirm ${clusterId}`);
    await offline(`recover apply rec.json --data-dir node-3 --confirm ${clusterId}`);
    for (const id of [1, 2]) cluster.node(id).thaw();
    await cluster.succeed(['kv', 'put', 'side', 'old', '--timeout', '30s'], [1, 2]);
    await cluster.startNode(3);
    await cluster.succeed(['wait', 'leader'], [3]);

    const { json } = await offline('recover verify rec.json');
    expect(json.errors).toMatchObject([{ facts: [expect.stringContaining('a second cluster with a leader')] }]);
    expect(json.errors).toMatchObject([{ hint: expect.stringContaining('stop the second cluster') }]);

    await cluster.kill(1, 2);
    expect((await offline(`node reset --data-dir node-1 --confirm ${clusterId}`)).exitCode).toBe(0);
    expect((await offline('recover verify rec.json')).exitCode).toBe(0);
  });
});
