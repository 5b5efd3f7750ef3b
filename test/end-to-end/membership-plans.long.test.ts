import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { ClusterStatus } from '../harness/documents.js';
import { InProcessCluster } from '../harness/in-process-cluster.js';

interface Change {
  readonly id: string;
  readonly phase: string;
  readonly unchanged: boolean;
}

describe('a plan file', () => {
  let cluster: InProcessCluster;
  let file: string;
  const voters = async () => (await cluster.succeed<ClusterStatus>(['status'], [1, 2, 3])).config.voters;
  const peer = (id: number) => ['--peer', `${id}=${cluster.address(id)}`];
  beforeAll(async () => {
    cluster = await InProcessCluster.start({ ids: [1, 2, 3, 4], voters: [1, 2, 3] });
    file = join(cluster.folder, 'plan.json');
  });
  afterAll(() => cluster.close());

  test('takes effect once, however often it is applied', async () => {
    await cluster.succeed(['member', 'plan', '--voters', '1,2,3,4', ...peer(4), '--out', file]);
    expect(await voters()).toEqual([1, 2, 3]);
    const first = await cluster.succeed<Change>(['member', 'apply', '--yes', file, '--yes', '--reason', 'OPS-1']);
    expect(first).toMatchObject({ phase: 'done', unchanged: false });
    expect(await voters()).toEqual([1, 2, 3, 4]);
    const again = await cluster.succeed<Change>(['member', 'apply', '--yes', file]);
    expect(again).toMatchObject({ id: first.id, unchanged: true });
  });

  test('is refused with exit 10 after it was applied and reverted', async () => {
    await cluster.succeed(['member', 'plan', '--demote', '4', '--out', file, '--overwrite']);
    await cluster.succeed(['member', 'apply', '--yes', file]);
    await cluster.succeed(['member', 'change', 'revert', '--yes']);
    expect((await cluster.run(['member', 'apply', '--yes', file])).exitCode).toBe(10);
  });

  test('is refused with exit 10 if the configuration has changed', async () => {
    await cluster.succeed(['member', 'plan', '--demote', '4', '--out', file, '--overwrite']);
    await cluster.succeed(['member', 'remove', '--yes', '4']);
    const stale = await cluster.run(['member', 'apply', '--yes', file]);
    expect([stale.exitCode, stale.json.errors[0]?.code]).toEqual([10, 'E_CONFLICT']);
    expect(await voters()).toEqual([1, 2, 3]);
  });

  test('is refused with exit 2 if it was edited', async () => {
    writeFileSync(file, readFileSync(file, 'utf8').replace('"explicitLeave": false', '"explicitLeave": true'));
    expect(await cluster.runText(['member', 'apply', '--yes', file])).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining('it was edited'),
    });
  });
});

describe('a change that is requested twice', () => {
  let cluster: InProcessCluster;
  const demote = (id: number, ...flags: string[]) =>
    cluster.run<Change>(['member', 'demote', '--yes', String(id), ...flags]);
  beforeAll(async () => {
    cluster = await InProcessCluster.start({ ids: [1, 2, 3, 4, 5], voters: [1, 2, 3, 4, 5] });
  });
  afterAll(() => cluster.close());

  test('under the same request id is one change', async () => {
    const request = ['member', 'change', '--yes', '--voters', '1,2,3,4', '--request-id', 'ticket-7'];
    const first = await cluster.succeed<Change>(request);
    const again = await cluster.succeed<Change>(request);
    expect([first.id, again.id]).toEqual(['ticket-7', 'ticket-7']);
    const other = await cluster.run(['member', 'change', '--yes', '--voters', '1,2', '--request-id', 'ticket-7']);
    expect([other.exitCode, other.json.errors[0]?.code]).toEqual([10, 'E_CONFLICT']);
    expect((await cluster.succeed<{ changes: Change[] }>(['member', 'change', 'list'])).changes).toHaveLength(1);
  });

  test('by two operators at once succeeds for one, and exits 10 for the other', async () => {
    // Both operators saw the same configuration, so the second request is out of date.
    const { config: seen } = await cluster.succeed<ClusterStatus>(['status']);
    const ifSeen = ['--if-config-index', String(seen.index)];
    const outcomes = await Promise.all([demote(3, ...ifSeen), demote(4, ...ifSeen)]);
    const codes = outcomes.map(({ exitCode }) => exitCode).sort((a, b) => a - b);
    expect(codes).toEqual([0, 10]);
    const { config } = await cluster.succeed<ClusterStatus>(['status']);
    const [winner] = outcomes[0]?.exitCode === 0 ? [3] : [4];
    expect(config.learners).toEqual([winner]);
  });
});

describe('a script that changes the members', () => {
  let cluster: InProcessCluster;
  const member = (...args: string[]) => cluster.succeed<Change>(['member', ...args], [1]);
  beforeAll(async () => {
    cluster = await InProcessCluster.prepare({ ids: [1, 4, 5] });
    await cluster.startNode(1);
    await cluster.bootstrap([1]);
  });
  afterAll(() => cluster.close());

  test('can start the new node between the plan and its application', async () => {
    const file = join(cluster.folder, 'plan.json');
    await member('plan', '--add', `4=${cluster.address(4)}`, '--out', file);
    await cluster.startNode(4, { join: [cluster.address(1)] });
    await expect.poll(async () => JSON.stringify(await member('list'))).toContain(cluster.address(4));
    expect(await member('apply', '--yes', file)).toMatchObject({ phase: 'done' });
  });

  test('can repeat an addition and its revert under their request ids', async () => {
    await cluster.startNode(5);
    for (const _ of [1, 2])
      expect((await member('add', cluster.address(5), '--request-id', 'a', '--yes')).id).toBe('a');
    const elsewhere = await cluster.run(['member', 'add', '5=127.0.0.1:1', '--yes'], [1]);
    expect(elsewhere.json.errors[0]?.code).toBe('E_CONFLICT');
    for (const _ of [1, 2]) expect((await member('change', 'revert', '--request-id', 'r', '--yes')).id).toBe('r');
    expect((await cluster.succeed<ClusterStatus>(['status'], [1])).config.learners).toEqual([4]);
  });

  test('can try an accepted risk in a dry run', async () => {
    await cluster.succeed(['wait', 'node=4:caught-up'], [1]);
    const promote = ['member', 'promote', '4', '--dry-run'];
    await cluster.stop(4);
    await expect.poll(async () => (await cluster.run(promote, [1])).exitCode).toBe(9);
    await cluster.succeed([...promote, '--accept-risk', 'learner-ready,incoming-quorum-live'], [1]);
  });

  test('can repeat a removal with other options', async () => {
    await member('remove', '4', '--leader-after', '1', '--yes');
    expect(await member('remove', '4', '--ignore-missing')).toMatchObject({ unchanged: true });
  });
});

describe('a suggested change works as printed', () => {
  let cluster: InProcessCluster;
  const change = (flags: string) => cluster.succeed<Change>(['member', 'change', '--yes', ...flags.split(' ')], [1]);
  const members = async () => {
    const { members } = await cluster.succeed<{ members: { id: number; zone: string | null }[] }>(
      ['member', 'list'],
      [1],
    );
    return members.map(({ id, zone }) => (zone === null ? `${id}` : `${id}@${zone}`)).join(' ');
  };
  beforeAll(async () => {
    cluster = await InProcessCluster.start({ ids: [1, 2, 3, 4, 5], voters: [1, 2, 3] });
  });
  afterAll(() => cluster.close());

  test('if a plan offers a better target with a new node', async () => {
    const peer = `4=${cluster.address(4)}@paris`;
    const plan = ['member', 'plan', '--voters', '1,3', '--learners', '4', '--peer', peer];
    const { instead } = await cluster.succeed<{ instead: string }>(plan, [1]);
    await change(instead);
    expect(await members()).toBe('1 3 4@paris');
  });

  test('if a late revert would bring back a removed learner', async () => {
    await change(`--learners 5 --peer 5=${cluster.address(5)}@rome`);
    const { id } = await change('--learners none');
    await change('--voters 1,3 --learners 4');
    const { json } = await cluster.run(['member', 'change', 'revert', id, '--yes'], [1]);
    await change(String(json.errors[0]?.hint).replace(/.* member change (.*) -e \S+$/, '$1'));
    expect(await members()).toBe('1 3 4@paris 5@rome');
  });
});

describe('a new node that was started without --join', () => {
  let cluster: InProcessCluster;
  const member = (command: string) =>
    cluster.succeed<Change & { instead: string; members: { name: string }[] }>(['member', ...command.split(' ')], [1]);
  beforeEach(async () => {
    cluster = await InProcessCluster.start({ ids: [1, 2, 3, 4], voters: [1, 2, 3] });
    await cluster.stop(4);
    await cluster.startNode(4, { name: 'oslo' });
  });
  afterEach(() => cluster.close());

  test('keeps its name, and the command can be repeated', async () => {
    const target = `--learners 4 --peer 4=${cluster.address(4)} --request-id grow`;
    expect((await member(`plan ${target}`)).members.at(-1)?.name).toBe('oslo');
    await member(`change ${target} --yes`);
    expect((await member('list')).members.at(-1)?.name).toBe('oslo');
    expect(await member(`change ${target} --yes`)).toMatchObject({ phase: 'done' });
  });

  test('gets its own name only if the member that has it leaves', async () => {
    await member('update 2 --name oslo');
    const nameWith = async (sets: string) =>
      (await member(`plan ${sets} --peer 4=${cluster.address(4)}`)).members.at(-1)?.name;
    expect(await nameWith('--learners 4')).toBe('');
    expect(await nameWith('--voters 1,3,4')).toBe('oslo');
  });

  test('is promoted by a better target that keeps --explicit-leave and --leader-after', async () => {
    const target = `--voters 1,3 --learners 4 --peer 4=${cluster.address(4)}`;
    const { instead } = await member(`plan ${target} --explicit-leave --leader-after 3`);
    expect(await member(`change ${instead} --yes`)).toMatchObject({ phase: 'joint' });
    await member('change leave');
    expect(await cluster.succeed(['status'], [1])).toMatchObject({ leader: { id: 3 }, config: { voters: [1, 3, 4] } });
  });
});
