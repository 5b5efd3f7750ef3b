import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import MemberChangeRevert from '../../commands/member/change/revert.js';
import { RaftctlError } from '../../src/base/errors.js';
import { ConfState } from '../../src/gen/raft/v1/raft.js';
import { type ChangeMembersRequest, ChangeResult } from '../../src/gen/raftctl/v1/member.js';
import { type FakeNode, startTrio } from '../client/fake-node.js';
import { answer, changeId, doneRecord, record, storyOf, telling } from './change-fixture.js';
import { runCommand } from './run-command.js';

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

describe('member change revert', () => {
  const revert = (...flags: string[]) => runCommand(MemberChangeRevert, 'member:change:revert', [...flags, ...at]);
  const listing = (voters: number[], learners: number[]) => ({
    clusterId: 'c'.repeat(32),
    configIndex: 121,
    confState: ConfState.create({ voters, learners }),
    members: [...voters, ...learners].map((id) => ({ id, name: '', address: `10.0.0.${id}:7400`, addedIndex: 1 })),
    announced: [],
    removed: [],
  });
  beforeEach(() => {
    nodes[0].on('listChanges', () => ({ changes: [doneRecord()] }));
  });

  test('restores the old members with their old addresses', async () => {
    const members = [{ id: 2, name: 'n2', address: '127.0.0.1:1', addedIndex: 1 }];
    nodes[0].on('getChange', () => answer({ ...doneRecord(), members }));
    nodes[0].on('listMembers', () => listing([1, 3, 4], [5]));
    nodes[0].onStream('changeMembers', () => telling(...storyOf()));
    const run = await revert();
    expect(run.stderr).toMatchSnapshot();
    expect(nodes[0].requests<ChangeMembersRequest>('changeMembers')[0]).toMatchObject({
      voters: { ids: [1, 2, 3] },
      learners: { ids: [] },
      peers: [{ id: 2, address: '127.0.0.1:1' }],
      ifConfigIndex: 121,
    });
  });

  test('does not suggest adding a voter that a recovery has left out', async () => {
    const removed = [
      { member: { id: 2, name: 'n2', address: '10.0.0.2:7400', addedIndex: 1 }, removedIndex: 121, removedMs: 0 },
    ];
    nodes[0].on('getChange', () => answer({ ...doneRecord(), configIndex: 120 }));
    nodes[0].on('listMembers', () => ({ ...listing([1, 3], []), removed }));
    const run = await revert();
    expect(run.exitCode).toBe(9);
    expect(run.stderr).toContain('node 2 cannot return');
    expect(run.stderr).not.toContain('--voters');
  });

  test('refuses if the members have changed since', async () => {
    nodes[0].on('getChange', () => answer({ ...doneRecord(), configIndex: 120 }));
    nodes[0].on('listMembers', () => listing([1, 3], []));
    const run = await revert();
    expect(run.exitCode).toBe(10);
    expect(run.stderr).toContain('raftctl member change --voters 1,2,3 --learners none');
  });

  test('of an aborted change does not undo later changes', async () => {
    nodes[0].on('getChange', () => answer({ ...doneRecord(), result: ChangeResult.ABORTED, configIndex: 119 }));
    nodes[0].on('listMembers', () => listing([1, 6, 7], []));
    expect((await revert(changeId)).exitCode).toBe(10);
  });

  test('of a failed change removes the learners that it left', async () => {
    const failed = { ...doneRecord(), result: ChangeResult.FAILED, addedLearners: [4], members: [] };
    nodes[0].on('getChange', () => answer(failed));
    nodes[0].on('listMembers', () => listing([1, 2, 3], [4]));
    nodes[0].onStream('changeMembers', () => telling(...storyOf()));
    expect((await revert()).stderr).toContain('{1,2,3} -> {1,2,3}   learners {4} -> {}\n');
    expect(nodes[0].requests('changeMembers')).toMatchObject([{ learners: { ids: [] } }]);
  });

  test('follows a revert of the same change that another operator has begun', async () => {
    const undone = doneRecord();
    nodes[0].on('getChange', () => answer(undone));
    const begun = { ...record(), id: 'OTHER', from: undone.to, to: undone.from, fromIndex: 125 };
    nodes[0].on('listChanges', () => ({ changes: [begun, undone] }));
    nodes[0].on('listMembers', () => ({ ...listing([1, 3, 4], [2, 5]), configIndex: 130 }));
    nodes[0].onStream('changeMembers', () => telling(...storyOf()));
    expect((await revert(changeId)).exitCode).toBe(0);
    const [request] = nodes[0].requests<ChangeMembersRequest>('changeMembers');
    // With that index, a late request cannot undo a third change.
    expect([request?.voters?.ids, request?.ifConfigIndex]).toEqual([[1, 2, 3], 125]);
  });

  test('names itself by id if it fails, and that command continues', async () => {
    const first = { ...doneRecord(), configIndex: 100, members: [] };
    nodes[0].on('getChange', () => answer(first));
    nodes[0].on('listMembers', () => listing([1, 3, 4], [5]));
    nodes[0].onStream('changeMembers', () => telling(new RaftctlError('E_CHANGE_FAILED', 'node 2 has stalled')));
    const { stderr } = await revert('--leader-after=2');
    expect(stderr).toContain(`then run: raftctl member change revert ${changeId} --leader-after 2`);

    const back = { ...first, id: 'BACK', from: first.to, to: first.from };
    nodes[0].on('listChanges', () => ({
      changes: [{ ...back, result: ChangeResult.FAILED, addedLearners: [2] }, first],
    }));
    nodes[0].on('listMembers', () => listing([1, 3, 4], [2, 5]));
    nodes[0].onStream('changeMembers', () => telling(...storyOf()));
    expect((await revert(changeId)).exitCode).toBe(0);
    nodes[0].on('listMembers', () => listing([1, 3, 4], [2, 5, 6]));
    expect((await revert(changeId)).exitCode).toBe(10);
  });

  test('does not promote a node that was demoted after a failed revert', async () => {
    const first = { ...doneRecord(), configIndex: 100, members: [] };
    const failed = { ...first, id: 'BACK', to: first.from, result: ChangeResult.FAILED, addedLearners: [2] };
    const demoted = listing([1, 3, 4], [2, 5]);
    nodes[0].on('getChange', () => answer(first));
    nodes[0].on('listChanges', () => ({ changes: [{ ...first, id: 'DEMOTE', to: demoted.confState }, failed, first] }));
    nodes[0].on('listMembers', () => demoted);
    expect((await revert(changeId)).exitCode).toBe(10);
  });

  test('does not undo a later change that had the same target', async () => {
    const first = { ...doneRecord(), configIndex: 100, members: [] };
    const back = { ...first, id: 'BACK', from: first.to, to: first.from };
    nodes[0].on('getChange', () => answer(first));
    nodes[0].on('listChanges', () => ({ changes: [{ ...doneRecord(), id: 'AGAIN' }, back, first] }));
    nodes[0].on('listMembers', () => listing([1, 3, 4], [5]));
    const run = await revert(changeId);
    expect(run.exitCode).toBe(10);
    expect(run.stderr).toMatchSnapshot();
  });

  test('undoes a change after a later one was reverted', async () => {
    const first = { ...doneRecord(), configIndex: 100, members: [] };
    const second = { ...first, id: 'SECOND', from: first.to, to: listing([1, 3, 4], []).confState };
    const back = { ...first, id: 'BACK', from: second.to, to: second.from };
    nodes[0].on('getChange', () => answer(first));
    nodes[0].on('listChanges', () => ({ changes: [back, second, first] }));
    nodes[0].on('listMembers', () => listing([1, 3, 4], [5]));
    nodes[0].onStream('changeMembers', () => telling(...storyOf()));
    expect((await revert(changeId)).exitCode).toBe(0);
  });

  test.each([
    ['is marked as a revert', changeId, 10],
    ['has no mark, and has undone a change', undefined, 10],
    ['is marked as no revert', '', 0],
  ])('without an id, if the last change %s', async (_, reverts, exitCode) => {
    const first = { ...doneRecord(), members: [] };
    const request = { ...first.request!, reverts };
    const back = { ...first, id: 'BACK', request, from: first.to, to: first.from };
    nodes[0].on('getChange', () => answer(back));
    nodes[0].on('listChanges', () => ({ changes: [back, first] }));
    nodes[0].on('listMembers', () => listing([1, 2, 3], []));
    nodes[0].onStream('changeMembers', () => telling(...storyOf()));
    const run = await revert();
    expect([run.exitCode, run.stderr.includes('raftctl member change revert BACK')]).toEqual([exitCode, exitCode > 0]);
    expect((await revert('BACK')).exitCode).toBe(0);
    expect(nodes[0].requests('changeMembers').at(-1)).toMatchObject({ reverts: 'BACK' });
  });

  test('refuses a running change, and suggests abort', async () => {
    nodes[0].on('getChange', () => answer(record()));
    nodes[0].on('listMembers', () => listing([1, 2, 3], []));
    const stderr = expect.stringContaining('member change abort');
    expect(await revert()).toMatchObject({ exitCode: 10, stderr });
    expect(await revert('--dry-run')).toMatchObject({ exitCode: 9, stderr });
  });
});
