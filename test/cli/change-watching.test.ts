import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import MemberChangeStatus from '../../commands/member/change/status.js';
import MemberChangeWatch from '../../commands/member/change/watch.js';
import { RaftctlError } from '../../src/base/errors.js';
import { ChangePhase, ChangeResult } from '../../src/gen/raftctl/v1/member.js';
import { type FakeNode, notLeader, startTrio, withoutLeader } from '../client/fake-node.js';
import { answer, doneRecord, event, lost, record, stuckChange, telling } from './change-fixture.js';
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

describe('member change status', () => {
  const status = (...flags: string[]) => runCommand(MemberChangeStatus, 'member:change:status', [...flags, ...at]);

  test('names the missing nodes of a stuck change, gives advice, and exits with 5', async () => {
    nodes[0].on('getChange', () => stuckChange());
    const run = await status();
    expect(run).toMatchObject({ exitCode: 5, stderr: '' });
    expect(run.stdout.replace(/joint for [^:]+/, 'joint for 4m11s')).toMatchSnapshot();
    expect(documentOf(await status('--json'))).toMatchObject({
      exitCode: 5,
      data: { stuck: true, canAbort: false, quorums: [{ missing: [3, 4] }, { missing: [3] }] },
      errors: [{ code: 'E_CHANGE_STUCK' }],
    });
  });

  test.each([
    ['runs', () => record(), 8, 'E_PENDING'],
    ['was carried out', doneRecord, 0, undefined],
    [
      'was taken back',
      () => record({ result: ChangeResult.ABORTED, phase: ChangePhase.ABORTED, endedMs: 1 }),
      1,
      'E_ABORTED',
    ],
    [
      'was given up',
      () => record({ result: ChangeResult.FAILED, phase: ChangePhase.FAILED, endedMs: 1 }),
      1,
      'E_CHANGE_FAILED',
    ],
  ] as const)('has the right exit code for a change that %s', async (_, make, exitCode, code) => {
    nodes[0].on('getChange', () => answer(make()));
    const run = await status('--json');
    expect(run.exitCode).toBe(exitCode);
    expect(documentOf(run).errors[0]?.code).toBe(code);
  });

  test('is answered without a leader, by the node with the newest configuration', async () => {
    withoutLeader(nodes);
    nodes[2].status.configIndex = 119;
    nodes[2].on('getChange', () => ({ ...stuckChange(), fromLeader: false }));
    const run = await status();
    expect(run.exitCode).toBe(5);
    expect(run.stdout).toContain('no leader answers: acknowledgements are unknown, and this may be outdated');
    expect(run.stdout).toContain('seems stuck, nothing moved');
  });

  test('is shown again with --watch until the change has ended', async () => {
    const answers = [answer(), answer(), answer(doneRecord())];
    nodes[0].on('getChange', () => answers.shift() ?? answer(doneRecord()));
    const run = await status('--watch');
    expect(run).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('done at index 121 after 1m12s') });
    expect(run.stderr).toContain('change 01J8Z3P2QK4T   joint for');
  });
});

describe('member change watch', () => {
  const watch = () => runCommand(MemberChangeWatch, 'member:change:watch', [...at]);

  test('follows the change to its end, over a change of leader', async () => {
    let current = record();
    for (const node of nodes) node.on('getChange', () => answer(current));
    nodes[0].onStream('watchChange', async function* () {
      yield { event: event(ChangePhase.JOINT, 'joint') };
      for (const node of nodes) node.status.leader = 2;
      nodes[0].onStream('watchChange', () => telling(notLeader(nodes[1])));
      yield lost;
    });
    nodes[1].onStream('watchChange', async function* () {
      yield { event: event(ChangePhase.LEAVING_JOINT, 'leaving') };
      current = doneRecord();
      yield { event: event(ChangePhase.DONE, 'done') };
    });
    const run = await watch();
    expect(run).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('done at index 121') });
    expect(run.stderr).toMatchSnapshot();
  });

  test('exits with 0 if the change ends just as the wait times out', async () => {
    nodes[0].on('getChange', () => answer(nodes[0].requests('getChange').length > 1 ? doneRecord() : record()));
    nodes[0].onStream('watchChange', async function* () {
      yield { event: event(ChangePhase.JOINT, 'joint') };
      await new Promise(() => {});
    });
    const run = await runCommand(MemberChangeWatch, 'member:change:watch', [...at, '--wait-timeout', '1ms']);
    expect(run).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('done at index 121') });
  });

  test('names the change and its last phase if no node answers at the timeout', async () => {
    nodes[0].on('getChange', () => answer(record()));
    nodes[0].onStream('watchChange', async function* () {
      for (const node of nodes) node.on('getChange', () => new RaftctlError('E_CONN_REFUSED', 'cut off'));
      yield { event: event(ChangePhase.JOINT, 'joint') };
      await new Promise(() => {});
    });
    const run = await runCommand(MemberChangeWatch, 'member:change:watch', [...at, '--wait-timeout', '1ms']);
    expect(run).toMatchObject({
      exitCode: 8,
      stderr: expect.stringContaining('may still be running; last seen: joint'),
    });
  });

  test('returns at once if the change has ended', async () => {
    nodes[0].on('getChange', () => answer(doneRecord()));
    expect(await watch()).toMatchObject({
      exitCode: 0,
      stderr: '',
      stdout: expect.stringContaining('done at index 121'),
    });
  });
});
