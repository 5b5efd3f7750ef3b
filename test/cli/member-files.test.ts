import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import MemberApply from '../../commands/member/apply.js';
import MemberDiff from '../../commands/member/diff.js';
import MemberExport from '../../commands/member/export.js';
import MemberPlan from '../../commands/member/plan.js';
import { RaftctlError } from '../../src/base/errors.js';
import { type ChangeMembersRequest, ChangePhase, GetChangeResponse } from '../../src/gen/raftctl/v1/member.js';
import { readSpec } from '../../src/operations/members/member-file.js';
import { parsePlanFile } from '../../src/operations/members/plan-file.js';
import { type FakeNode, startTrio } from '../client/fake-node.js';
import { changeId, doneRecord, event, plan, storyOf, telling } from './change-fixture.js';
import { documentOf, runCommand } from './run-command.js';

let nodes: [FakeNode, FakeNode, FakeNode];
let at: string[];
let folder: string;
const file = () => join(folder, 'plan.json');
const yaml = () => join(folder, 'members.yaml');
const text = (path: string) => readFileSync(path, 'utf8');

const listing = () => ({
  clusterId: 'c'.repeat(32),
  configIndex: 118,
  confState: { voters: [1, 2, 3], learners: [4], votersOutgoing: [], learnersNext: [], autoLeave: false },
  members: [1, 2, 3, 4].map((id) => ({
    id,
    name: `n${id}`,
    address: `127.0.0.1:${id}`,
    addedIndex: 1,
    zone: id === 4 ? undefined : `z${id}`,
  })),
  announced: [],
  removed: [{ member: { id: 9, name: 'n9', address: '127.0.0.1:9', addedIndex: 1 }, removedIndex: 90, removedMs: 0 }],
});

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'raftctl-test-'));
  nodes = await startTrio();
  nodes[0].on('listMembers', listing);
  nodes[0].on('getChange', () => new RaftctlError('E_NOT_FOUND', 'there is no such change'));
  nodes[0].onStream('changeMembers', ({ dryRun, requestId }: ChangeMembersRequest) => {
    const made = event(ChangePhase.PLANNED, 'planned', { plan: { ...plan, changeId: requestId } });
    return dryRun ? telling(made) : telling(...storyOf());
  });
  at = ['-e', nodes[0].address];
});
afterEach(() => {
  for (const node of nodes) node.stop();
  rmSync(folder, { recursive: true });
  vi.unstubAllEnvs();
});

const make = (...flags: string[]) => runCommand(MemberPlan, 'member:plan', [...flags, ...at]);
const apply = (...flags: string[]) => runCommand(MemberApply, 'member:apply', [file(), ...flags, ...at]);

describe('a plan in a file', () => {
  beforeEach(async () => {
    const made = await make('--voters', '1,3,4', '--max-lag', '7', '--request-id', changeId, '--out', file());
    expect(made).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('A plan: nothing was changed.') });
    expect(made.stderr).toContain(`raftctl member apply ${file()}`);
  });

  test('is applied as the same request, bound to its configuration and its hash', async () => {
    const run = await apply('--reason', 'OPS-412');
    expect(run).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('done at index 121') });
    const dry = nodes[0].requests<{ change: ChangeMembersRequest }>('planChange')[0]?.change;
    const [real] = nodes[0].requests<ChangeMembersRequest>('changeMembers');
    expect(dry).toMatchObject({ dryRun: true, voters: { ids: [1, 3, 4] } });
    expect(real).toMatchObject({
      dryRun: false,
      requestId: changeId,
      voters: { ids: [1, 3, 4] },
      maxLag: 7,
      ifConfigIndex: 118,
      planHash: plan.hash,
      reason: 'OPS-412',
    });
  });

  test('is refused with exit 10 if another request has used its id', async () => {
    nodes[0].on('getChange', () => GetChangeResponse.fromPartial({ change: { ...doneRecord(), to: { voters: [1] } } }));
    expect(await apply()).toMatchObject({ exitCode: 10, stderr: expect.stringContaining('another request') });
  });

  test('changes nothing when it is applied again', async () => {
    nodes[0].on('getChange', () => GetChangeResponse.fromPartial({ change: doneRecord() }));
    const run = await apply('--json');
    expect(documentOf(run)).toMatchObject({ exitCode: 0, data: { id: changeId, unchanged: true, phase: 'done' } });
    expect(nodes[0].requests('changeMembers')).toEqual([]);
  });

  test('is refused with exit 10 if the server would now plan differently', async () => {
    const stale = new RaftctlError('E_CONFLICT', 'the plan is stale');
    nodes[0].onStream('changeMembers', () => telling(stale));
    expect((await apply()).exitCode).toBe(10);
  });

  test('is refused with exit 3 by another cluster', async () => {
    nodes[0].on('listMembers', () => ({ ...listing(), clusterId: 'd'.repeat(32) }));
    expect(await apply()).toMatchObject({ exitCode: 3, stderr: expect.stringContaining('for another cluster') });
  });

  test.each([
    ['edited', (whole: string) => whole.replace('"maxLag": 7', '"maxLag": 8'), 'it was edited after it was made'],
    ['torn', (whole: string) => whole.slice(0, 300), 'it is truncated, or not JSON'],
    ['another one', () => '{"kind":"Change"}', 'it was not written by raftctl member plan'],
    ['of a later version', (whole: string) => whole.replace('raftctl/v1', 'raftctl/v2'), 'from another version'],
  ])('is refused with exit 2 if the file is %s', async (_, damage, why) => {
    writeFileSync(file(), damage(text(file())));
    const run = await apply();
    expect(run.exitCode).toBe(2);
    expect(run.stderr).toContain(`${file()} is not a valid plan: `);
    expect(run.stderr).toContain(why);
  });

  test('may be reformatted, since the checksum covers only its content', () => {
    const whole = text(file());
    const { sha256, ...rest } = JSON.parse(whole) as Record<string, unknown>;
    const turned = JSON.stringify({ sha256, ...Object.fromEntries(Object.entries(rest).reverse()) });
    expect(parsePlanFile('turned', turned)).toEqual(parsePlanFile('first', whole));
  });

  test('is not a member file', async () => {
    const { exitCode, stderr } = await runCommand(MemberApply, 'member:apply', ['-f', file(), ...at]);
    expect([exitCode, stderr]).toEqual([2, expect.stringContaining(`hint: raftctl member apply ${file()}`)]);
  });

  test('cannot be overridden by flags of member apply', async () => {
    expect(await apply('--max-lag', '9')).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('--max-lag') });
  });
});

describe('member plan', () => {
  test.each([
    [['--remove', '2'], { voters: { ids: [1, 3] }, learners: { ids: [4] } }],
    [['--demote', '3'], { voters: { ids: [1, 2] }, learners: { ids: [4, 3] } }],
    [['--promote', '4'], { voters: { ids: [1, 2, 3, 4] }, learners: undefined }],
    [['--add', '127.0.0.1:8', '--voter'], { voters: { ids: [1, 2, 3, 10] }, peers: [{ id: 10 }] }],
    [['--replace', '2', '--with', '7=127.0.0.1:1'], { voters: { ids: [1, 7, 3] }, peers: [{ id: 7 }] }],
    [['--learners', 'none', '--explicit-leave'], { voters: undefined, learners: { ids: [] }, explicitLeave: true }],
  ])('understands %j as the command of that name does', async (flags, request) => {
    expect((await make(...flags)).exitCode).toBe(0);
    expect(nodes[0].requests('planChange')[0]).toMatchObject({ change: request });
  });

  test('requires exactly one change', async () => {
    expect((await make('-f', yaml(), '--remove', '2')).stderr).toContain('--remove');
    expect((await make()).exitCode).toBe(2);
    expect((await make('--remove', '2', '--demote', '3')).exitCode).toBe(2);
  });

  test.each(['--explicit-leave', '--peer=5=h:1'])('refuses %s without complete lists', async (flag) => {
    expect(await make('--remove', '2', flag)).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining('need --voters'),
    });
  });

  test('exits with 13 with --detailed-exitcode if something would change', async () => {
    expect(await make('--remove', '2', '--detailed-exitcode')).toMatchObject({ exitCode: 13, stderr: '' });
    nodes[0].onStream('changeMembers', () => telling(event(ChangePhase.PLANNED, 'planned', { plan, unchanged: true })));
    expect(await make('--remove', '2', '--detailed-exitcode')).toMatchObject({
      exitCode: 0,
      stdout: 'nothing to change\n',
    });
  });
});

describe('the members in a file', () => {
  const diff = (...flags: string[]) => runCommand(MemberDiff, 'member:diff', ['-f', yaml(), ...flags, ...at]);
  const commands = async () => (documentOf(await diff('--json')).data as { commands: string[] }).commands.join('\n');
  const edit = (change: (whole: string) => string) => writeFileSync(yaml(), change(text(yaml())));
  beforeEach(async () => {
    const run = await runCommand(MemberExport, 'member:export', [yaml(), ...at]);
    expect(run.stdout).toBe(`3 voters and 1 learner written to ${yaml()}\n`);
  });

  test('are exported as YAML', async () => {
    const { stdout } = await runCommand(MemberExport, 'member:export', at);
    expect(stdout).toBe(text(yaml()));
    expect(stdout).toMatchSnapshot();
    expect(await readSpec(yaml())).toMatchObject({ learners: [{ id: 4, name: 'n4' }] });
  });

  test('match the cluster that they were exported from', async () => {
    expect(await diff('--detailed-exitcode')).toMatchSnapshot({ exitCode: 0 });
  });

  test('have no zone if the file gives an empty one', async () => {
    edit((whole) => `${whole.replace('zone: z2', "zone: ''")}    zone: ''\n`);
    expect((await diff()).stdout.replace(folder, 'FOLDER')).toMatchSnapshot();
    expect(await commands()).toContain("raftctl member update 2 --zone '' -e");
  });

  test.each([
    ['zone: z2', 'zone: -z2', 'line 12: the zone must not begin with a dash'],
    ['id: 2\n    name', 'name', 'line 9: member n2 needs an id'],
    ['zone: z2', 'zone: none', 'line 12: the zone must not be "none"'],
    ['zone: z2', 'priority: 2147483648', 'line 12: a priority is a whole number from'],
    ['name: n2', "name: ''", 'line 10: the name must not be empty'],
    ['name: n2', 'name: n3', 'line 10: member 3 has the same name'],
    ['127.0.0.1:2', '0.0.0.0:2', 'line 11: the address must be one that other members can dial'],
    ['127.0.0.1:2', 'h:1,http://h:2', 'line 11: a member has only one address'],
    ['127.0.0.1:4', '127.0.0.1:1', 'line 20: member n1 has the same address'],
  ])('get no commands that the cluster would refuse: %s becomes %s', async (old, invalid, problem) => {
    edit((whole) => whole.replace(old, invalid));
    expect(await diff()).toMatchObject({ exitCode: 2, stdout: '', stderr: expect.stringContaining(problem) });
  });

  test('can get a name that looks like a flag', async () => {
    edit((whole) => whole.replace('name: n2', 'name: -h'));
    expect(await commands()).toContain('raftctl member update 2 --name=-h -e');
  });

  test('may keep a zone that commands no longer accept', async () => {
    const members = listing().members.map((member) => ({ ...member, zone: 'none' }));
    nodes[0].on('listMembers', () => ({ ...listing(), members }));
    edit((whole) => whole.replaceAll(/zone: z\d/g, 'zone: none'));
    expect((await diff('--detailed-exitcode')).exitCode).toBe(0);
  });

  test('are compared by set and fields, with commands that apply the differences', async () => {
    edit((whole) => `${whole.replace('zone: z2', 'zone: a zone').replace('id: 4', 'id: 5')}    zone: z5\n`);
    const run = await diff();
    expect(run).toMatchObject({ exitCode: 0, stderr: `add -e ${nodes[0].address} to the commands above\n` });
    expect(run.stdout.replace(folder, 'FOLDER')).toMatchSnapshot();
    expect((await commands()).replaceAll(/ -e .*/g, '')).toMatchSnapshot();
    expect(await diff('--detailed-exitcode')).toMatchObject({
      exitCode: 13,
      stderr: expect.not.stringContaining('error'),
    });
    expect(documentOf(await diff('--detailed-exitcode', '--json'))).toMatchObject({
      exitCode: 13,
      data: {
        same: false,
        differences: [
          { id: 2, kind: 'change' },
          { id: 4, kind: 'remove' },
          { id: 5, kind: 'add' },
        ],
      },
      errors: [{ code: 'E_DIFFERS' }],
    });
  });

  test('give up a name before another member takes it', async () => {
    edit((whole) => whole.replace(/name: n[12]/g, (line) => (line === 'name: n1' ? 'name: n2' : 'name: n1')));
    const renames = [...(await commands()).matchAll(/update (\d) --name (\S*)/g)].map(([, id, to]) => `${id}=${to}`);
    expect(renames).toEqual(['1=renaming-1', '2=renaming-2', '1=n2', '2=n1']);
  });

  test('are refused if they describe another cluster', async () => {
    edit((whole) => whole.replace('c'.repeat(32), 'd'.repeat(32)));
    expect((await diff()).exitCode).toBe(3);
  });

  test.each([
    [
      'a field that there is not',
      (whole: string) => whole.replace('zone: z2', 'zoen: z2'),
      12,
      'there is no field "zoen"',
    ],
    ['no id', (whole: string) => whole.replace('id: 2', 'id: two'), 9, 'needs an id'],
    ['the same node twice', (whole: string) => whole.replace('id: 4', 'id: 3'), 18, 'node 3 is a voter already'],
    ['an address that is none', (whole: string) => whole.replace('127.0.0.1:2', 'somewhere'), 11, 'somewhere'],
    ['broken YAML', (whole: string) => whole.replace('id: 2', 'id: [2'), 10, 'a bracket is not closed'],
    ['another kind', (whole: string) => whole.replace('MemberSpec', 'Pod'), 2, 'kind: MemberSpec'],
    [
      'no voters',
      (whole: string) => whole.replace('voters:', 'voters: []\nlearners:').split('learners:\n  - id: 4')[0] ?? '',
      4,
      '',
    ],
  ])('are refused with exit 2 and the line: %s', async (_, damage, line, why) => {
    edit(damage);
    const run = await diff();
    expect(run.exitCode).toBe(2);
    expect(run.stderr).toContain(`${yaml()}, line ${line}: `);
    expect(run.stderr).toContain(why);
  });
});
