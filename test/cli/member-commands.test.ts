import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import MemberAdd from '../../commands/member/add.js';
import MemberChange from '../../commands/member/change.js';
import MemberDemote from '../../commands/member/demote.js';
import MemberList from '../../commands/member/list.js';
import MemberPlan from '../../commands/member/plan.js';
import MemberRemove from '../../commands/member/remove.js';
import MemberReplace from '../../commands/member/replace.js';
import MemberShow from '../../commands/member/show.js';
import MemberUpdate from '../../commands/member/update.js';
import { planText } from '../../src/cli/member/plan-text.js';
import type { ConfState } from '../../src/gen/raft/v1/raft.js';
import {
  ChangeMembersRequest,
  ChangePhase,
  ChangeResult,
  CheckStatus,
  ListChangesResponse,
  ListMembersResponse,
  PromoteWhen,
  type UpdateMemberRequest,
} from '../../src/gen/raftctl/v1/member.js';
import { toConfigData } from '../../src/model/configuration.js';
import { toChangeData } from '../../src/operations/members/joint/change-data.js';
import { toPlan } from '../../src/operations/members/joint/plan.js';
import { plainStyle } from '../../src/output/style.js';
import { FakeNode, startTrio } from '../client/fake-node.js';
import { event, plan, record, telling } from './change-fixture.js';
import { documentOf, runCommand } from './run-command.js';

let nodes: [FakeNode, FakeNode, FakeNode];
let at: string[];
const confState = { voters: [1, 2, 3], learners: [4], votersOutgoing: [], learnersNext: [], autoLeave: false };
const removedMs = Date.parse('2026-09-15T10:00:00Z');

beforeEach(async () => {
  nodes = await startTrio();
  const members = [
    ...nodes.map(({ address }, place) => ({ id: place + 1, name: `n${place + 1}`, address, addedIndex: 1, zone: 'a' })),
    { id: 4, name: 'n4', address: '127.0.0.1:1', addedIndex: 7, priority: 3, instance: 'f00d' },
  ];
  for (const node of nodes) Object.assign(node.status, { members, confState });
  nodes[0].on('listMembers', () => ({
    clusterId: 'c'.repeat(32),
    configIndex: 1,
    confState,
    members,
    announced: [{ id: 6, name: '', address: '127.0.0.1:6', addedIndex: 0 }],
    removed: [{ member: { id: 9, name: 'n9', address: '127.0.0.1:9', addedIndex: 1 }, removedIndex: 90, removedMs }],
  }));
  nodes[0].on('listChanges', () => ({ changes: [] }));
  nodes[0].onStream('changeMembers', () => telling(event(ChangePhase.PLANNED, 'planned', { plan, unchanged: true })));
  at = ['-e', nodes[0].address];
});
afterEach(() => {
  for (const node of nodes) node.stop();
  vi.unstubAllEnvs();
});

const asked = () => nodes[0].requests<ChangeMembersRequest>('changeMembers')[0];

describe('member list', () => {
  const list = (...flags: string[]) => runCommand(MemberList, 'member:list', [...flags, ...at]);

  test('shows the leader, the zones, and unreachable members', async () => {
    const { stdout } = await list();
    const [heads, first, , , fourth, announced, ...rest] = stdout.split('\n');
    expect(heads).toMatchSnapshot();
    expect(first).toMatchSnapshot();
    expect(fourth).toMatchSnapshot();
    expect(announced).toMatch(/^6 +n6 .* announced$/);
    expect(rest).toEqual(['']);
  });

  test('shows removed voters with --removed, and more columns with -o wide', async () => {
    expect((await list('--removed')).stdout).toMatchSnapshot();
    expect((await list('-o', 'wide')).stdout).toMatchSnapshot();
  });

  test('can sort the leader last, for a rolling restart', async () => {
    expect((await list('--sort-by', 'leader-last', '-q')).stdout).toBe('2\n3\n4\n1\n');
    expect((await list('--sort-by', 'zone', '-q')).stdout).toBe('1\n2\n3\n4\n');
    expect((await list('--sort-by', 'beauty')).exitCode).toBe(2);
  });

  test('shows one member, or a removed voter', async () => {
    const show = (id: string) => runCommand(MemberShow, 'member:show', [id, ...at]);
    expect((await show('4')).stdout).toContain('SET       learner\n');
    expect((await show('9')).stdout).toContain('REMOVED  at index 90  2026-09-15T10:00:00.000Z\n');
    expect(await show('6')).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('member add 127.0.0.1:6') });
  });
});

describe('a node that joins', () => {
  test('supplies its own id if it is running', async () => {
    await runCommand(MemberAdd, 'member:add', [nodes[1].address, '--voter', '--zone', 'b', ...at]);
    expect(asked()).toMatchObject({ voters: { ids: [1, 2, 3] }, peers: [{ id: 2, zone: 'b' }] });
  });

  test('is not demoted if it is already a voter', async () => {
    const run = await runCommand(MemberAdd, 'member:add', [nodes[1].address, ...at]);
    expect(run).toMatchObject({ exitCode: 10, stderr: expect.stringContaining('raftctl member demote 2') });
    expect(asked()).toBeUndefined();
  });

  test('gets an unused id and a start command if it is not running', async () => {
    const run = await runCommand(MemberAdd, 'member:add', ['127.0.0.1:2', '--voter', ...at]);
    expect(asked()).toMatchObject({ voters: { ids: [1, 2, 3, 10] }, peers: [{ id: 10, address: '127.0.0.1:2' }] });
    expect(run.stderr).toContain('raftctl node start --id 10 --data-dir DIR --listen 127.0.0.1:2 --join 127.0.0.1:');
  });

  test('is told to join through the voters that stay, whichever command adds it', async () => {
    const start = `raftctl node start --id 5 --data-dir DIR --listen 127.0.0.1:2 --join ${nodes[0].address},${nodes[2].address}\n`;
    const target = ['--voters', '1,3,5', '--peer', '5=127.0.0.1:2', ...at];
    const replaced = await runCommand(MemberReplace, 'member:replace', ['2', '--with', '5=127.0.0.1:2', ...at]);
    expect(replaced.stderr).toContain(start);
    expect((await runCommand(MemberChange, 'member:change', target)).stderr).toContain(start);
    expect((await runCommand(MemberPlan, 'member:plan', target)).stderr).toContain(start);
  });

  test('keeps the id that it has announced, even if this client cannot reach it', async () => {
    const { stderr } = await runCommand(MemberAdd, 'member:add', ['127.0.0.1:6', ...at]);
    expect(asked()?.peers).toMatchObject([{ id: 6, address: '127.0.0.1:6' }]);
    expect(stderr).toMatchSnapshot();
  });

  test('needs an id if two nodes have announced its address', async () => {
    const announced = [8, 9].map((id) => ({ id, name: '', address: '127.0.0.1:6', addedIndex: 0 }));
    nodes[0].on('listMembers', () => ({ configIndex: 1, members: [], announced, removed: [], clusterId: '' }));
    const run = await runCommand(MemberAdd, 'member:add', ['127.0.0.1:6', ...at]);
    expect(run).toMatchSnapshot({ exitCode: 2 });
  });

  test('is told to keep its data directory if it has had one', async () => {
    const { stderr } = await runCommand(MemberAdd, 'member:add', ['127.0.0.1:1', '--voter', ...at]);
    expect(stderr).toMatchSnapshot();
    expect(stderr).not.toContain('raftctl node start');
  });

  test('gets no start command if the change is blocked', async () => {
    const checks = plan.checks.map((check) => ({ ...check, status: CheckStatus.FAIL }));
    nodes[0].onStream('changeMembers', () =>
      telling(event(ChangePhase.PLANNED, 'planned', { plan: { ...plan, checks }, unchanged: true })),
    );
    const run = await runCommand(MemberAdd, 'member:add', ['127.0.0.1:2', '--dry-run', ...at]);
    expect(run.stderr).toMatchSnapshot();
    expect(run.stderr).not.toContain('raftctl node start');
  });

  test('is refused if a recovery left it out', async () => {
    for (const { status } of nodes) Object.assign(status, { clusterId: 'c'.repeat(32), incarnation: 7320 });
    const fenced = await FakeNode.start(5);
    Object.assign(fenced.status, { clusterId: 'c'.repeat(32), incarnation: 1 });
    const run = await runCommand(MemberAdd, 'member:add', [fenced.address, ...at]);
    fenced.stop();
    expect(run).toMatchObject({ exitCode: 3, stderr: expect.stringContaining('node 5 at') });
    expect(run.stderr).toMatchSnapshot();
    expect(asked()).toBeUndefined();
  });

  test('replaces a voter as a voter, and a learner as a learner', async () => {
    const replace = (...argv: string[]) => runCommand(MemberReplace, 'member:replace', [...argv, ...at]);
    await replace('2', '--with', '127.0.0.1:2', '--keep-old-as-learner');
    expect(asked()).toMatchObject({ voters: { ids: [1, 10, 3] }, learners: { ids: [4, 2] }, ifConfigIndex: 1 });
    nodes[0].calls.length = 0;
    await replace('4', '--with', '7=127.0.0.1:2');
    expect(asked()).toMatchObject({ voters: { ids: [1, 2, 3] }, learners: { ids: [7] } });
    const [voter, learner] = [
      await replace('2', '--with', '3=127.0.0.1:2'),
      await replace('2', '--with', '4=127.0.0.1:2'),
    ];
    expect(voter).toMatchObject({ exitCode: 10, stderr: expect.stringContaining('hint: raftctl member remove 2') });
    expect(learner.exitCode).toBe(0);
    expect(nodes[0].requests('changeMembers').at(-1)).toMatchObject({
      voters: { ids: [1, 4, 3] },
      learners: { ids: [] },
    });
    expect((await replace('2', '--with', nodes[1].address)).stderr).toMatchSnapshot();
    expect((await replace('9', '--with', '127.0.0.1:2')).stderr).toMatchSnapshot();
  });
});

describe('a repeated command', () => {
  const before = { voters: [1, 2, 3], learners: [4] };
  const addressOf = (id: number) => ({ id, name: `n${id}`, address: `127.0.0.1:${id}`, addedIndex: 1 });
  /** The newest change starts at index 1. The current configuration has index 5. */
  const remember = (result: ChangeResult, to: Partial<ConfState>, now: Partial<ConfState>, ids: readonly number[]) => {
    const members = [1, 2, 3, 4, 7].map(addressOf);
    const change = { ...record(), result, from: before, fromIndex: 1, to, configIndex: 5, members };
    nodes[0].on('listChanges', () => ListChangesResponse.fromPartial({ changes: [change] }));
    nodes[0].on('listMembers', () =>
      ListMembersResponse.fromPartial({ configIndex: 5, confState: now, members: ids.map(addressOf) }),
    );
  };

  test.each([
    ['while its change runs', ChangeResult.RUNNING, { voters: [1, 2, 3], learners: [4, 7] }, 1],
    ['after it', ChangeResult.DONE, { voters: [1, 2, 7], learners: [4] }, 5],
    [
      'after it has failed and left the new node there',
      ChangeResult.FAILED,
      { voters: [1, 2, 3], learners: [4, 7] },
      5,
    ],
  ])('%s, is based on the old members of that change', async (_, result, now, ifConfigIndex) => {
    remember(result, { voters: [1, 2, 7], learners: [4] }, now, [...now.voters, ...now.learners]);
    const run = await runCommand(MemberReplace, 'member:replace', ['3', '--with', '7=127.0.0.1:7', ...at]);
    expect(run.exitCode).toBe(0);
    expect(asked()).toMatchObject({ voters: { ids: [1, 2, 7] }, learners: { ids: [4] }, ifConfigIndex });
  });

  test('is based on the current members if they have changed since', async () => {
    remember(ChangeResult.DONE, { voters: [1, 2], learners: [4] }, { voters: [1, 2], learners: [4] }, [1, 2, 4]);
    expect((await runCommand(MemberRemove, 'member:remove', ['3', ...at])).exitCode).toBe(0);
    expect(asked()).toMatchObject({ voters: { ids: [1, 2] }, ifConfigIndex: 5 });
    nodes[0].on('listMembers', () =>
      ListMembersResponse.fromPartial({
        configIndex: 9,
        confState: { voters: [1, 2] },
        members: [1, 2].map(addressOf),
      }),
    );
    const late = await runCommand(MemberRemove, 'member:remove', ['3', ...at]);
    expect(late).toMatchSnapshot({ exitCode: 1 });
  });
});

describe('outgoing members', () => {
  test('can be demoted to learners', async () => {
    await runCommand(MemberDemote, 'member:demote', ['3', ...at]);
    expect(asked()).toMatchObject({ voters: { ids: [1, 2] }, learners: { ids: [4, 3] } });
  });

  test('are never all the voters', async () => {
    const run = await runCommand(MemberDemote, 'member:demote', ['1', '2', '3', ...at]);
    expect(run).toMatchSnapshot({ exitCode: 2 });
    expect((await runCommand(MemberRemove, 'member:remove', ['1', '2', '3', ...at])).exitCode).toBe(2);
  });

  test('need not exist with --ignore-missing', async () => {
    const remove = (...argv: string[]) => runCommand(MemberRemove, 'member:remove', [...argv, ...at]);
    expect((await remove('2', '77')).exitCode).toBe(1);
    expect((await remove('2', '77', '--ignore-missing')).exitCode).toBe(0);
    expect(asked()).toMatchObject({ voters: { ids: [1, 3] } });
  });
});

describe('member update', () => {
  const update = (...argv: string[]) => runCommand(MemberUpdate, 'member:update', [...argv, ...at]);

  test('sends the given fields, and shows the result', async () => {
    nodes[0].on('updateMember', () => ({
      member: { id: 4, name: 'four', address: '127.0.0.1:2', addedIndex: 7, zone: 'b' },
      changed: true,
    }));
    const given = ['4', '--name', 'four', '--zone', 'b', '--address', '127.0.0.1:2'];
    expect(await update(...given)).toMatchObject({ exitCode: 11, stderr: expect.stringContaining('hint: add --yes') });
    expect(nodes[0].requests('updateMember')).toEqual([]);
    const run = await update(...given, '--yes');
    expect(run).toMatchSnapshot({ exitCode: 0 });
    const [request] = nodes[0].requests<UpdateMemberRequest>('updateMember');
    expect(request).toMatchObject({ id: 4, name: 'four', zone: 'b', by: expect.stringContaining('@') });
    expect(request?.priority).toBeUndefined();
  });

  test('refuses an address that other members cannot dial, before it asks for confirmation', async () => {
    expect(await update('2', '--address', '0.0.0.0:7400')).toMatchSnapshot({ exitCode: 2 });
  });

  test('does not take "none" for the name of a zone', async () => {
    expect(await update('2', '--zone', 'none')).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining("--zone ''"),
    });
    expect(nodes[0].requests('updateMember')).toEqual([]);
  });

  test.each([
    ['a', 'warning: zone a has nodes 1,2 of the voters {1,2,3}: its loss stops writes\n'],
    ['d', ''],
  ])('warns only if the zone %s gets a majority', async (zone, stderr) => {
    const members = nodes[0].status.members.map((member, at) => ({ ...member, zone: 'abc'[at] }));
    nodes[0].status.members = members;
    nodes[0].on('updateMember', () => ({ member: { ...members[1]!, zone }, changed: true }));
    expect(await update('2', '--zone', zone)).toMatchObject({ exitCode: 0, stderr });
  });

  test.each([
    ['2', 'd', true],
    ['2', '', true],
    ['2', 'b', false],
    ['3', 'd', false],
  ])('moving node %s to the zone "%s" empties the preferred zone: %s', async (id, zone, warns) => {
    const members = nodes[0].status.members.map((member, at) => ({ ...member, zone: 'abc'[at] }));
    nodes[0].status.preferredZone = 'b';
    nodes[0].status.members = members;
    nodes[0].on('updateMember', () => ({ member: { ...members[1]!, zone }, changed: true }));
    const { exitCode, stderr } = await update(id, '--zone', zone);
    expect([exitCode, stderr.includes('no voter remains in the preferred zone b')]).toEqual([0, warns]);
  });

  test('refuses the address of another node, and an empty update', async () => {
    expect(await update('4', '--address', nodes[1].address)).toMatchObject({
      exitCode: 3,
      stderr: expect.stringContaining('node 2 answers at'),
    });
    expect((await update('4')).exitCode).toBe(2);
    expect(nodes[0].requests('updateMember')).toEqual([]);
  });
});

describe('the exit code of --dry-run', () => {
  const safety = (tolerates: number) => ({ phase: 'after', sets: [], tolerates, minimalCuts: [] });
  const planned = (more: Partial<typeof plan>) =>
    nodes[0].onStream('changeMembers', () =>
      telling(event(ChangePhase.PLANNED, 'planned', { plan: { ...plan, checks: [], ...more } })),
    );
  const dryRun = (...argv: string[]) => runCommand(MemberRemove, 'member:remove', ['2', '--dry-run', ...argv, ...at]);

  test('is 5 if a phase tolerates fewer failures than required', async () => {
    planned({ safety: [safety(1), safety(0), safety(1)] });
    expect(await dryRun()).toMatchObject({ exitCode: 0, stderr: '' });
    const { exitCode, stderr } = await dryRun('--require-tolerance', '1');
    expect(exitCode).toBe(5);
    expect(stderr).toMatchSnapshot();
    expect(asked()).toBeUndefined();
    planned({ safety: [safety(0), safety(-1)] });
    expect((await dryRun('--require-tolerance', '0')).exitCode).toBe(5);
  });

  test('ignores the current tolerance, unless nothing changes or new nodes must join first', async () => {
    planned({ safety: [safety(0), safety(1)], steps: [] });
    expect((await dryRun('--require-tolerance', '1')).exitCode).toBe(0);
    planned({ safety: [safety(0), safety(1)], steps: [{ phase: ChangePhase.ADDING_LEARNERS, text: 'add learner 4' }] });
    expect((await dryRun('--require-tolerance', '1')).exitCode).toBe(5);
    planned({ safety: [safety(0)] });
    expect((await dryRun('--require-tolerance', '1')).exitCode).toBe(5);
  });

  test('is 0 if a check only warns', async () => {
    const message = 'failure tolerance drops 1 -> 0';
    planned({ checks: [{ id: 'tolerance-loss', status: CheckStatus.WARN, message }] });
    const warnings = [{ code: 'W_TOLERANCE_LOSS', message: `tolerance-loss: ${message}` }];
    expect(documentOf(await dryRun('--json'))).toMatchObject({ exitCode: 0, warnings });
  });

  test('is 9 if a check fails, for a removal and for an addition', async () => {
    planned({ checks: [{ id: 'outgoing-quorum-live', status: CheckStatus.FAIL, message: '1 is live' }] });
    const refused = { exitCode: 9, stderr: expect.stringContaining('outgoing-quorum-live: 1 is live') };
    expect(await dryRun()).toMatchObject(refused);
    expect(await runCommand(MemberAdd, 'member:add', ['127.0.0.1:2', '--voter', '--dry-run', ...at])).toMatchObject(
      refused,
    );
  });

  test('--require-tolerance is refused without --dry-run, since it would not stop the change', async () => {
    expect((await runCommand(MemberRemove, 'member:remove', ['2', '--require-tolerance', '1', ...at])).exitCode).toBe(
      2,
    );
  });
});

test('a better target keeps the limits and the reason of the request, but not its id', () => {
  const limits = { maxLag: 5, maxRounds: 2, stallMs: 1500, ifConfigIndex: 7 };
  const promotion = { when: PromoteWhen.VOTER_DOWN, voterDownMs: 30_000 };
  const request = ChangeMembersRequest.fromPartial({ ...limits, promotion, requestId: 'r', reason: 'move.' });
  const { instead } = toChangeData({ ...plan, instead: '--voters 1' }, event(ChangePhase.PLANNED, 'planned'), request);
  expect(instead).toBe(
    "--voters 1 --promote-when 'voter-down>30s' --max-lag 5 --max-rounds 2 --stall 1500ms --if-config-index 7 --reason 'move.'",
  );
});

test('a plan fits a terminal of 80 columns', async () => {
  const message = 'failure tolerance drops 1 -> 0: with voters 1,3 the loss of 1 alone, 3 alone stops writes';
  const checks = [...plan.checks, { id: 'tolerance-loss', status: CheckStatus.WARN, message }];
  const data = toChangeData({ ...plan, checks }, event(ChangePhase.PLANNED, 'planned'), { dryRun: true });
  const text = await planText(toPlan(data), { headers: true, width: 80, style: plainStyle });
  expect(Math.max(...text.split('\n').map(({ length }) => length))).toBeLessThanOrEqual(80);
  expect(text).toMatchSnapshot();
});

test('a joint configuration has autoLeave unless its change has --explicit-leave', () => {
  const joint = { ...confState, votersOutgoing: [1, 2, 3], voters: [1, 3, 4] };
  const explicit = record();
  if (explicit.request !== undefined) explicit.request.explicitLeave = true;
  expect(toConfigData(119, joint, record()).autoLeave).toBe(true);
  expect(toConfigData(119, joint, explicit).autoLeave).toBe(false);
  expect(toConfigData(119, joint).autoLeave).toBe(false);
  expect(toConfigData(118, confState, record()).autoLeave).toBe(false);
});
