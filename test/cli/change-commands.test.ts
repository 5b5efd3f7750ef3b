import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import MemberChangeAbort from '../../commands/member/change/abort.js';
import MemberChangeLeave from '../../commands/member/change/leave.js';
import MemberChangeList from '../../commands/member/change/list.js';
import MemberChange from '../../commands/member/change.js';
import MemberReplace from '../../commands/member/replace.js';
import { RaftctlError } from '../../src/base/errors.js';
import { ConfState } from '../../src/gen/raft/v1/raft.js';
import { PeerLink, Role } from '../../src/gen/raftctl/v1/cluster.js';
import {
  type ChangeMembersRequest,
  ChangePhase,
  ChangeResult,
  ListMembersResponse,
} from '../../src/gen/raftctl/v1/member.js';
import { type FakeNode, notLeader, startTrio, withoutLeader } from '../client/fake-node.js';
import {
  answer,
  changeId,
  doneRecord,
  event,
  lost,
  plan,
  record,
  storyOf,
  stuckChange,
  telling,
} from './change-fixture.js';
import { documentOf, runCommand } from './run-command.js';

let nodes: [FakeNode, FakeNode, FakeNode];
let at: string[];

beforeEach(async () => {
  nodes = await startTrio();
  at = ['-e', nodes[0].address];
});
afterEach(() => {
  for (const node of nodes) node.stop();
  vi.unstubAllEnvs();
});

const change = (...flags: string[]) =>
  runCommand(MemberChange, 'member:change', ['--voters', '1,3,4', '--learners', '5', ...flags, ...at]);

describe('member change', () => {
  test('prints each phase on stderr, and the result on stdout', async () => {
    nodes[0].onStream('changeMembers', () => telling(...storyOf()));
    const run = await change('--reason', 'OPS-412', '--leader-after', '3', '--stall', '30s', '--request-id', changeId);
    expect(run).toMatchObject({
      exitCode: 0,
      stdout: 'change 01J8Z3P2QK4T   {1,2,3} -> {1,3,4}   learners {} -> {5}   done at index 121\n',
    });
    expect(run.stderr).toContain('warning: disk-traffic: n1 must send');
    expect(run.stderr).toContain('  leaving-joint    leaving the joint configuration\n');
    expect(nodes[0].requests<ChangeMembersRequest>('changeMembers')[0]).toMatchObject({
      voters: { ids: [1, 3, 4] },
      learners: { ids: [5] },
      reason: 'OPS-412',
      leaderAfter: 3,
      stallMs: 30_000,
      requestId: changeId,
      by: expect.stringMatching(/^.+@.+$/),
    });
  });

  test('warns if a new voter has failed by the end', async () => {
    nodes[0].onStream('changeMembers', () => telling(...storyOf()));
    nodes[0].status.confState = ConfState.create({ voters: [1, 3, 4], learners: [5] });
    const unreachableWithout = async (...silent: number[]) => {
      nodes[0].status.links = [3, 4, 5].map((id) => PeerLink.create({ id, connected: !silent.includes(id) }));
      const { exitCode, warnings } = documentOf(await change('--json'));
      expect(exitCode).toBe(0);
      return warnings.filter(({ code }) => code === 'W_UNREACHABLE').map(({ message }) => message);
    };
    expect(await unreachableWithout(5)).toEqual([]);
    expect(await unreachableWithout(4)).toMatchSnapshot();
  });

  test('says that the leader stays if there is nothing to change', async () => {
    nodes[0].onStream('changeMembers', () => telling(event(ChangePhase.PLANNED, 'planned', { plan, unchanged: true })));
    const run = await change('--leader-after', '3');
    expect(run).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('raftctl leader transfer 3') });
    expect((await change('--leader-after', '1')).stderr).not.toContain('leader transfer');
    nodes[0].status.preferredZone = 'paris';
    expect((await change('--leader-after', '1')).stderr).toMatchSnapshot();
  });

  test('follows a new leader, and prints the plan once', async () => {
    const [planned, added, ...rest] = storyOf();
    if (planned === undefined || added === undefined) throw new Error('the story has a beginning');
    nodes[0].onStream('changeMembers', async function* () {
      yield* telling(planned, added);
      for (const { status } of nodes)
        Object.assign(status, { leader: 2, role: status.id === 2 ? Role.LEADER : Role.FOLLOWER });
      nodes[0].onStream('changeMembers', () => telling(notLeader(nodes[1])));
      yield lost;
    });
    nodes[1].onStream('changeMembers', () => telling(planned, ...rest));
    const run = await change('--request-id', changeId);
    expect(run).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('done at index 121') });
    expect(run.stderr.split('warning:')).toHaveLength(2);
    const again = nodes[1].requests<ChangeMembersRequest>('changeMembers')[0];
    expect(again?.requestId).toBe(changeId);
  });

  test('prints one event per line with -o ndjson, then the document', async () => {
    nodes[0].onStream('changeMembers', () => telling(...storyOf()));
    const run = await change('-o', 'ndjson');
    const lines = run.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
    const caughtUp = { kind: 'ChangeEvent', changeId, phase: 'catching-up', node: 4, lag: 1204, etaMs: 14_000 };
    expect(lines).toContainEqual(expect.objectContaining(caughtUp));
    expect(lines.at(-1)).toMatchObject({ apiVersion: 'raftctl/v1', kind: 'Change', ok: true });
    expect(lines.slice(0, -1).every(({ kind, ts }) => kind === 'ChangeEvent' && typeof ts === 'string')).toBe(true);
  });

  test('returns early with --no-wait, and names the running change', async () => {
    nodes[0].onStream('changeMembers', async function* () {
      yield* telling(...storyOf().slice(0, 2));
      await new Promise(() => {});
    });
    const run = await change('--no-wait', '-q', '--request-id', changeId);
    expect(run).toMatchObject({ exitCode: 8, stdout: `${changeId}\n` });
    expect(run.stderr).toContain(`hint: raftctl member change watch ${changeId}`);
    expect((await change('--wait-timeout', '200ms', '--request-id', changeId)).exitCode).toBe(8);
  });

  test('names the running change, however short the timeout is', async () => {
    nodes[0].onStream('changeMembers', async function* () {
      yield* telling(...storyOf().slice(0, 2));
      await new Promise(() => {});
    });
    const run = await change('--wait-timeout', '1ms', '--request-id', changeId);
    expect(run).toMatchObject({ exitCode: 8, stderr: expect.stringContaining(`change ${changeId} is still running`) });
    expect(run.stderr).toContain(`hint: raftctl member change watch ${changeId}`);
  });

  test('does not claim that the change is running after it has lost contact', async () => {
    nodes[0].onStream('changeMembers', async function* () {
      yield* telling(...storyOf().slice(0, 2));
      withoutLeader(nodes);
      nodes[0].onStream('changeMembers', () => telling(lost));
      yield lost;
    });
    const run = await change('--wait-timeout', '2s', '--request-id', changeId);
    expect(run).toMatchObject({ exitCode: 8, stderr: expect.stringContaining(`${changeId} may still be running`) });
    // The cause is that of the last attempt: the broken stream, or the search for a leader after it.
    const cause = /the leadership was lost|no leader, although enough voters may be there to elect one/;
    expect(run.stderr.replace(cause, '<cause>')).toMatchSnapshot();
  });

  test('returns in the joint phase with --explicit-leave', async () => {
    nodes[0].onStream('changeMembers', async function* () {
      yield* telling(...storyOf().slice(0, 5));
      await new Promise(() => {});
    });
    const run = await change('--explicit-leave');
    expect(run).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('joint at index 118') });
  });

  test('says why a change failed, and which learners remain', async () => {
    const failed = record({
      phase: ChangePhase.FAILED,
      result: ChangeResult.FAILED,
      text: 'node 4 has made no progress for 30s',
      errorCode: 'E_PENDING',
      addedLearners: [4],
      endedMs: 1,
    });
    nodes[0].on('getChange', () => answer(failed));
    nodes[0].onStream('changeMembers', () =>
      telling(...storyOf().slice(0, 3), event(ChangePhase.FAILED, 'node 4 has made no progress for 30s')),
    );
    const run = await change();
    expect(run.exitCode).toBe(1);
    expect(run.stderr).toMatchSnapshot();
  });

  test('passes on a refusal from the server', async () => {
    const refused = new RaftctlError('E_REFUSED', '1 check failed: learner-ready', {
      facts: ['learner-ready  n4 lags'],
    });
    nodes[0].onStream('changeMembers', () => telling(event(ChangePhase.PLANNED, 'planned', { plan }), refused));
    const run = await change('--json');
    expect(run.exitCode).toBe(9);
    expect(documentOf(run).errors[0]).toMatchObject({ code: 'E_REFUSED', facts: ['learner-ready  n4 lags'] });
  });
});

describe('member change abort', () => {
  const abort = (...flags: string[]) => runCommand(MemberChangeAbort, 'member:change:abort', [...flags, ...at]);
  const aborted = () =>
    record({ result: ChangeResult.ABORTED, phase: ChangePhase.ABORTED, text: 'taken back', endedMs: 1 });

  test('waits until the change is aborted, and exits with 0', async () => {
    const answers = [
      answer(),
      answer(record({ abortRequested: true, phase: ChangePhase.ABORTING })),
      answer(aborted()),
    ];
    nodes[0].on('getChange', () => answers.shift() ?? answer(aborted()));
    nodes[0].on('abortChange', () => ({ change: record(), notedOnly: false }));
    const run = await abort('--reason', 'wrong zone');
    expect(run).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('aborted at index 119') });
    expect(nodes[0].requests('abortChange')).toEqual([
      { id: changeId, reason: 'wrong zone', by: expect.stringContaining('@') },
    ]);
  });

  test('waits for a slow election until --timeout, and then for the end', async () => {
    const elected = { ...stuckChange(), change: record({ abortRequested: true }), fromLeader: false, stillMs: 60_000 };
    const answers = [answer(record()), elected, elected, elected, answer(aborted())];
    nodes[0].on('getChange', () => answers.shift() ?? answer(aborted()));
    nodes[0].on('abortChange', () => ({ change: record(), notedOnly: false }));
    expect(await abort()).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('aborted at index 119') });
    expect(answers).toEqual([]);
  });

  test('without a leader, is recorded by all reachable nodes, names the missing ones, and exits with 8', async () => {
    withoutLeader(nodes);
    const waiting = { ...stuckChange(), change: record({ abortRequested: false }) };
    for (const node of nodes) {
      node.on('getChange', () => waiting);
      node.on('abortChange', () => ({ change: record(), notedOnly: true }));
    }
    // The command waits this long for a leader.
    const run = await abort('--json', '--timeout', '2s');
    expect(run.exitCode).toBe(8);
    expect(documentOf(run)).toMatchObject({ data: { notedBy: [1, 2, 3] }, errors: [{ code: 'E_PENDING' }] });
    expect(documentOf(run).errors[0]?.facts.join()).toMatchSnapshot();
    for (const node of nodes) expect(node.requests('abortChange').length).toBeGreaterThan(0);
  });

  test('rolls back a joint configuration that belongs to no change', async () => {
    const outside = record({ id: '', request: undefined });
    nodes[0].on('getChange', () => answer(outside));
    nodes[0].on('listChanges', () => ({ changes: [] }));
    const text = 'rolled back: the voters are {1,2,3} again';
    const change = { ...outside, result: ChangeResult.ABORTED, phase: ChangePhase.ABORTED, endedMs: 1, text };
    nodes[0].on('abortChange', () => ({ change, notedOnly: false }));
    expect(await abort()).toMatchObject({ exitCode: 0, stdout: expect.stringContaining(text) });
    expect(nodes[0].requests('abortChange')).toMatchObject([{ id: '' }]);
  });

  test('suggests revert if the change has finished', async () => {
    const late = new RaftctlError('E_CONFLICT', 'it is done', { hint: `raftctl member change revert ${changeId}` });
    nodes[0].on('getChange', () => answer(doneRecord()));
    nodes[0].on('abortChange', () => late);
    expect(await abort()).toMatchObject({ exitCode: 10, stderr: expect.stringContaining('member change revert') });
  });

  test('exits with 5 if it needs unreachable nodes', async () => {
    nodes[0].on('getChange', () => ({ ...stuckChange(), change: record({ abortRequested: true }) }));
    nodes[0].on('abortChange', () => ({ change: record(), notedOnly: false }));
    const run = await abort('--yes');
    expect(run.exitCode).toBe(5);
    expect(run.stderr).toMatchSnapshot();
    expect(run.stdout).toContain('  abort requested\n');
  });
});

describe('member change leave', () => {
  test('leaves the joint configuration of the given change', async () => {
    nodes[0].on('leaveJoint', () => ({ configIndex: 120, confState: { ...emptyConfState, voters: [1, 3, 4] } }));
    const run = await runCommand(MemberChangeLeave, 'member:change:leave', [changeId, ...at]);
    expect(run).toMatchObject({ exitCode: 0, stdout: 'stable since index 120   voters 1,3,4\n' });
    expect(nodes[0].requests('leaveJoint')).toMatchObject([{ changeId }]);
  });

  test('warns of a voter that does not answer', async () => {
    nodes[0].on('leaveJoint', () => ({ configIndex: 120, confState: { ...emptyConfState, voters: [1, 2, 3] } }));
    nodes[0].status.links = [PeerLink.create({ id: 3, connected: false })];
    const run = await runCommand(MemberChangeLeave, 'member:change:leave', [changeId, ...at]);
    expect(run).toMatchSnapshot({ exitCode: 0 });
  });
});

test('member change list shows the newest first, and more with -o wide', async () => {
  nodes[0].on('listChanges', () => ({ changes: [doneRecord()] }));
  const run = await runCommand(MemberChangeList, 'member:change:list', [...at, '-o', 'wide']);
  expect(run.stdout).toMatch(
    /^ID +STARTED +BY +FROM +TO +PHASE +AGE +RESULT +REASON +CONFIG-INDEX\n01J8Z3P2QK4T {2}2026-09-15 10:00 {2}anna@desk {2}1,2,3 {2}1,3,4 \+5 {2}done +\S+ +done +OPS-412 {2}index 121\n$/,
  );
  expect((await runCommand(MemberChangeList, 'member:change:list', [...at, '-q'])).stdout).toBe(`${changeId}\n`);
});

const emptyConfState = { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

test('an outgoing voter cannot be replaced, and the error names the joint configuration', async () => {
  const confState = ConfState.create({ voters: [1, 2, 4], votersOutgoing: [1, 2, 3] });
  const members = [1, 2, 3, 4].map((id) => ({ id, name: '', address: `10.0.0.${id}:7400`, addedIndex: 1 }));
  nodes[0].on('listMembers', () => ListMembersResponse.create({ confState, members }));
  nodes[0].on('listChanges', () => ({ changes: [] }));
  const run = await runCommand(MemberReplace, 'member:replace', ['3', '--with', '6=127.0.0.1:2', '--json', ...at]);
  expect(documentOf(run).errors).toMatchObject([{ code: 'E_CHANGE_RUNNING', hint: expect.stringContaining('status') }]);
});
