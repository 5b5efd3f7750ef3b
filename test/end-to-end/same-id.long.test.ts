import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openClient } from '../../src/client/library/client.js';
import { updateMember } from '../../src/client/member-changes.js';
import { statusAt } from '../../src/client/node-calls.js';
import { UpdateMemberRequest } from '../../src/gen/raftctl/v1/member.js';
import type { MemberListData } from '../../src/operations/members/member-list.js';
import { afterThisTest } from '../clean-up.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

// A node is its id and its data directory. The place of node 5 is for the node that only has the id of a member.

let cluster: InProcessCluster;
const voters = [1, 2, 3];
const run = (line: string, via = voters) => cluster.runText(line.split(' '), via);
const listed = async () => (await cluster.succeed<MemberListData>(['member', 'list'], voters)).members;

beforeEach(async () => {
  cluster = await InProcessCluster.prepare({ ids: [1, 2, 3, 4, 5] });
  await Promise.all(voters.map((id) => cluster.startNode(id)));
  await cluster.bootstrap(voters);
});
afterEach(() => cluster.close());

test('no command or hint gives a member the address of an empty node with its id', async () => {
  await cluster.startNode(5, { id: 1, join: [cluster.address(2)] });
  const other = cluster.address(5);
  for (const line of [
    `member add ${other} --voter --yes`,
    `member add 1=${other} --yes`,
    `member replace 3 --with ${other} --yes`,
    `member replace 1 --with ${other} --yes`,
    `member plan --add ${other}`,
    `member change --voters 1,2,3 --peer 1=${other} --yes`,
    `member update 1 --address ${other} --yes`,
  ]) {
    const { stderr } = await run(line);
    expect(stderr, line).toMatch(/has the id of member 1, but has another\s+data directory.*--id 4.*E_WRONG_NODE/s);
    expect(stderr, line).not.toContain('member update');
  }
  const { json } = await cluster.run(['doctor'], [5, ...voters]);
  expect(json.data).toMatchObject({ findings: [{ id: 'duplicate-id', what: expect.stringContaining(other) }] });

  // The leader refuses too, for callers that do not ask the new address.
  const client = openClient({ endpoints: [cluster.address(1)] });
  afterThisTest(() => client.close());
  await expect.poll(async () => (await statusAt(client.context, other)).joinError).toContain('another data directory');
  const moving = updateMember(client.context, UpdateMemberRequest.create({ id: 1, address: other }));
  await expect(moving).rejects.toMatchObject({ code: 'E_WRONG_NODE' });
  expect((await listed())[0]?.address).toBe(cluster.address(1));
});

test('a running member does not get the address of a copy of its directory', async () => {
  await cluster.stop(3);
  cpSync(cluster.dataDir(3), cluster.dataDir(5), { recursive: true });
  await cluster.startNode(3);
  await cluster.succeed(['wait', 'healthy'], voters);
  await cluster.startNode(5, { id: 3 });
  const { stderr } = await run(`member update 3 --address ${cluster.address(5)} --yes`);
  expect(stderr).toMatch(/runs on a copy of its\s+data directory/);
  expect((await listed())[2]?.address).toBe(cluster.address(3));
});

test.each([
  ['at its address', 3],
  ['elsewhere', 5],
])('every plan names a voter that was wiped and runs %s', async (_, place) => {
  await cluster.stop(3);
  cluster.wipe(3);
  await cluster.succeed(['wait', 'leader'], [1, 2]);
  await cluster.startNode(place, { id: 3, join: [cluster.address(1)] });
  const warning = /n3 runs without its data\s+directory/;
  await expect.poll(async () => (await run('member change --voters 1,2,3')).stderr).toMatch(warning);
  for (const line of ['member plan --voters 1,2,3', 'member promote 3', 'member demote 3 --dry-run']) {
    const { exitCode, stdout, stderr } = await run(line);
    expect([exitCode, stdout + stderr], line).toEqual([0, expect.stringMatching(warning)]);
  }
  if (place === 3) expect((await run('node drain 3')).stderr).toContain('E_WRONG_NODE');
  const file = join(cluster.folder, 'members.yaml');
  await run(`member export ${file}`);
  expect((await run(`member diff -f ${file}`, [...voters, place])).stderr).toContain('its data is gone');
});

test('a removed learner that still runs is not taken for the new member with its id', async () => {
  const add = async (place: number) => {
    await cluster.startNode(place, { id: 4 });
    await cluster.succeed(['member', 'add', cluster.address(place), '--keep-spare', '--yes'], voters);
    await expect.poll(async () => (await listed())[3]?.instance).toBeTruthy();
  };
  await add(5);
  await cluster.succeed(['member', 'remove', '4', '--yes'], voters);
  await add(4);

  const { json } = await cluster.run(['doctor'], [5, ...voters]);
  expect(json.data).toMatchObject({ findings: [{ id: 'duplicate-id' }] });
  await cluster.succeed(['node', 'drain', '4'], [5, ...voters]);
  const client = openClient({ endpoints: [cluster.address(1)] });
  afterThisTest(() => client.close());
  const statuses = await Promise.all([4, 5].map((place) => statusAt(client.context, cluster.address(place))));
  expect(statuses.map(({ drained }) => drained === true)).toEqual([true, false]);
});
