import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import Doctor from '../../commands/doctor.js';
import KvGet from '../../commands/kv/get.js';
import KvPut from '../../commands/kv/put.js';
import LeaderShow from '../../commands/leader/show.js';
import MemberChange from '../../commands/member/change.js';
import MemberPromote from '../../commands/member/promote.js';
import NodeOkToStop from '../../commands/node/ok-to-stop.js';
import NodeShow from '../../commands/node/show.js';
import Status from '../../commands/status.js';
import Version from '../../commands/version.js';
import Wait from '../../commands/wait.js';
import { RaftctlError } from '../../src/base/errors.js';
import { type FakeNode, startTrio, withoutLeader } from '../client/fake-node.js';
import { documentOf, runCommand } from './run-command.js';

const nobody = ['-e', '127.0.0.1:1', '--timeout', '500ms'];

beforeEach(() => {
  for (const name of ['RAFTCTL_ENDPOINTS', 'RAFTCTL_CONTEXT', 'RAFTCTL_OUTPUT']) vi.stubEnv(name, undefined);
  vi.stubEnv('RAFTCTL_CONFIG', '/nowhere/config.yaml');
  // Outside production, oclif prints extra warnings for developers.
});
afterEach(() => vi.unstubAllEnvs());

test('a hint repeats the typed cluster, and a report gets one note about it', async () => {
  const nodes = await startTrio();
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.stop()))));
  nodes[0].on('get', () => {
    return new RaftctlError('E_NOT_FOUND', 'not found', { hint: 'raftctl kv list' });
  });
  const { address } = nodes[0];
  vi.stubEnv('RAFTCTL_ENDPOINTS', '127.0.0.1:2');
  const { stderr } = await runCommand(KvGet, 'kv:get', ['key', '-e', address, '--insecure']);
  expect(stderr).toContain(`hint: raftctl kv list -e ${address} --insecure\n`);
  expect(stderr).not.toContain('commands above');
  nodes[2].stop();
  const report = await runCommand(Doctor, 'doctor', ['-e', address]);
  expect(report.stderr).toContain(`add -e ${address} to the commands above: without it they go to 127.0.0.1:2`);
  nodes[0].on('get', () => new RaftctlError('E_NOT_FOUND', 'not found; see raftctl kv list'));
  const quiet = await runCommand(KvGet, 'kv:get', ['key', '-e', address, '-q']);
  expect(quiet.stderr).toContain(`add -e ${address} to the commands above`);
});

test('the hint in a document repeats the typed cluster too', async () => {
  const nodes = await startTrio();
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.stop()))));
  nodes[0].on('get', () => new RaftctlError('E_NOT_FOUND', 'not found', { hint: 'raftctl kv list' }));
  const { address } = nodes[0];
  const run = await runCommand(KvGet, 'kv:get', ['key', '-e', address, '--json']);
  expect(documentOf(run).errors).toMatchObject([{ hint: `raftctl kv list -e ${address}` }]);
});

test('a report gets its note unless all default endpoints belong to its cluster', async () => {
  const nodes = await startTrio();
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.stop()))));
  nodes[2].stop();
  const { address } = nodes[0];
  const stderrWith = async (...defaults: string[]) => {
    vi.stubEnv('RAFTCTL_ENDPOINTS', defaults.join(','));
    return (await runCommand(Doctor, 'doctor', ['-e', address])).stderr;
  };
  expect(await stderrWith('127.0.0.1:2', address)).toContain(`add -e ${address} to the commands above`);
  expect(await stderrWith(...nodes.map((node) => node.address))).not.toContain('commands above');
});

describe('every command that fails ends the same in text and in JSON', () => {
  const failures = [
    ['a flag that does not exist', Status, 'status', ['--colour-of-the-sky'], 2, 'E_USAGE'],
    ['a flag without its value', Status, 'status', ['--node'], 2, 'E_USAGE'],
    ['an unknown form of output', Status, 'status', ['--color', 'pink'], 2, 'E_USAGE'],
    ['no endpoints', Status, 'status', [], 2, 'E_USAGE'],
    ['an unknown context', Status, 'status', ['--context', 'nowhere'], 2, 'E_USAGE'],
    ['an argument that is missing', NodeOkToStop, 'node:ok-to-stop', nobody, 2, 'E_USAGE'],
    ['an argument too many', Status, 'status', ['now', ...nobody], 2, 'E_USAGE'],
    ['an argument that is no id', NodeShow, 'node:show', ['1.5', ...nobody], 2, 'E_USAGE'],
    ['a hole in a set', MemberChange, 'member:change', ['--voters', '1,,3', ...nobody], 2, 'E_USAGE'],
    ['an empty set', MemberChange, 'member:change', ['--voters', '', ...nobody], 2, 'E_USAGE'],
    ['no voters at all', MemberChange, 'member:change', ['--voters', 'none', ...nobody], 2, 'E_USAGE'],
    ['no target', MemberChange, 'member:change', nobody, 2, 'E_USAGE'],
    [
      'a node in both sets',
      MemberChange,
      'member:change',
      ['--voters', '1,2', '--learners', '2,3', ...nobody],
      2,
      'E_USAGE',
    ],
    ['ids that are missing', MemberPromote, 'member:promote', nobody, 2, 'E_USAGE'],
    ['a time to live of zero', KvPut, 'kv:put', ['key', 'a', '--ttl', '0s', ...nobody], 2, 'E_USAGE'],
    ['a duration without a unit', Wait, 'wait', ['leader', '--timeout', '5'], 2, 'E_USAGE'],
    ['a condition that there is not', Wait, 'wait', ['world-peace', '-e', '127.0.0.1:1'], 2, 'E_USAGE'],
    ['nobody there', KvGet, 'kv:get', ['key', ...nobody], 3, 'E_CONN_REFUSED'],
    ['nobody there to look at', Status, 'status', nobody, 3, 'E_CONN_REFUSED'],
    ['time that is over', Wait, 'wait', ['leader', '-e', '127.0.0.1:1', '--timeout', '0'], 8, 'E_PENDING'],
  ] as const;

  test.each(failures)('%s', async (_, command, id, argv, exitCode, code) => {
    const text = await runCommand(command, id, argv);
    expect(text.exitCode).toBe(exitCode);
    expect(text.stderr).toContain('error: ');
    expect(text.stderr).toContain(`code: ${code} (exit ${exitCode})`);
    expect(text.stderr).not.toMatch(/\n {4}at /);

    const json = await runCommand(command, id, [...argv, '--json']);
    expect(json.exitCode).toBe(exitCode);
    expect(documentOf(json)).toMatchObject({ apiVersion: 'raftctl/v1', ok: false, exitCode, errors: [{ code }] });
    expect(json.stderr.trim().split('\n')).toHaveLength(1);
    expect(json.stderr).toContain('error: ');
  });

  test('names the flag, the value and the flag that was meant', async () => {
    const hole = await runCommand(MemberChange, 'member:change', ['--voters', '1,,3']);
    expect(hole.stderr).toMatchSnapshot();
    const typo = await runCommand(MemberChange, 'member:change', ['--voterz', '1']);
    expect(typo.stderr).toMatchSnapshot();
  });

  test.each([
    ['-o', 'json'],
    ['--output=json', ''],
    ['-ojson', ''],
  ])('with every form of the JSON flag: %s %s', async (...flags) => {
    const argv = [...flags.filter((flag) => flag !== ''), '--colour-of-the-sky'];
    expect(documentOf(await runCommand(Status, 'status', argv)).exitCode).toBe(2);
  });

  test('with JSON chosen by a variable', async () => {
    vi.stubEnv('RAFTCTL_OUTPUT', 'json');
    expect(documentOf(await runCommand(Status, 'status', ['--colour-of-the-sky'])).exitCode).toBe(2);
  });

  test('arguments after -- are data, not flags', async () => {
    const run = await runCommand(KvPut, 'kv:put', [...nobody, '--', 'key', '--json']);
    expect(run.stdout).toBe('');
    expect(run.exitCode).toBe(3);
  });
});

describe('a command that succeeds', () => {
  let nodes: [FakeNode, FakeNode, FakeNode];
  let at: string[];
  beforeEach(async () => {
    nodes = await startTrio();
    at = ['-e', nodes[0].address];
  });
  afterEach(() => {
    for (const node of nodes) node.stop();
  });

  test('writes one document with all fields of the envelope', async () => {
    const run = await runCommand(LeaderShow, 'leader:show', [...at, '--json']);
    expect(documentOf(run)).toEqual({
      apiVersion: 'raftctl/v1',
      kind: 'Leader',
      ok: true,
      exitCode: 0,
      observedAt: expect.stringMatching(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/),
      source: { node: 1, consistency: 'local', term: 1 },
      cluster: { id: 'c'.repeat(32), name: '', incarnation: 0 },
      data: { id: 1, name: 'n1', address: nodes[0].address, term: 1, leaderForMs: 0 },
      warnings: [],
      errors: [],
    });
    expect(run.stderr).toBe('');
  });

  test('prints names with -o name, and ids with -q', async () => {
    expect((await runCommand(LeaderShow, 'leader:show', [...at, '-o', 'name'])).stdout).toBe('member/1\n');
    expect((await runCommand(LeaderShow, 'leader:show', [...at, '-q'])).stdout).toBe('1\n');
    expect((await runCommand(Status, 'status', [...at, '-q'])).stdout).toBe('1\n2\n3\n');
  });

  test('prints YAML and ndjson on request', async () => {
    const yaml = await runCommand(LeaderShow, 'leader:show', [...at, '-o', 'yaml']);
    expect(yaml.stdout).toContain('apiVersion: raftctl/v1\nkind: Leader\nok: true\n');
    const line = await runCommand(LeaderShow, 'leader:show', [...at, '-o', 'ndjson']);
    expect(line.stdout.trim().split('\n')).toHaveLength(1);
  });

  test('has data despite an error: status without a leader', async () => {
    withoutLeader(nodes);
    const run = await runCommand(Status, 'status', [...at, '--json']);
    expect(run.exitCode).toBe(6);
    expect(documentOf(run)).toMatchObject({
      ok: false,
      data: { leader: null, nodes: [{ id: 1 }, { id: 2 }, { id: 3 }] },
    });
    expect(documentOf(run).errors[0]?.code).toBe('E_NO_LEADER');
    const text = await runCommand(Status, 'status', at);
    expect(text.exitCode).toBe(6);
    expect(text.stdout).toContain(nodes[2].address);
  });

  test('status names a leader that refuses the token of this client, and does not advise a recovery', async () => {
    nodes[0].on('getStatus', () => new RaftctlError('E_PERMISSION', 'the token is not one that this node knows'));
    const run = await runCommand(Status, 'status', ['-e', nodes[1].address]);
    expect(run.exitCode).toBe(4);
    expect(run.stdout).toMatchSnapshot();
    expect(run.stderr).not.toContain('recover');
  });

  test('reports a missing key with exit 1 and data', async () => {
    nodes[0].on('get', () => ({ pair: undefined, index: 1 }));
    const run = await runCommand(KvGet, 'kv:get', ['key', ...at, '--json']);
    expect(run.exitCode).toBe(1);
    expect(documentOf(run)).toMatchObject({ data: { key: 'key', found: false, value: null, version: 0 } });
  });

  test('reads the value as JSON', async () => {
    const pair = { key: 'key', value: '{"b":1}', version: 3, modifiedIndex: 9 };
    nodes[0].on('get', () => ({ pair, index: 9 }));
    expect((await runCommand(KvGet, 'kv:get', ['key', ...at])).stdout).toBe('{"b":1}\n');
    const { data } = documentOf(await runCommand(KvGet, 'kv:get', ['key', ...at, '--json']));
    expect(data).toEqual({
      key: 'key',
      keyEncoding: 'utf8',
      value: '{"b":1}',
      valueEncoding: 'utf8',
      found: true,
      version: 3,
      modifiedIndex: 9,
    });
  });

  test('wait returns at once if the condition is already met', async () => {
    const run = await runCommand(Wait, 'wait', ['leader', 'tolerance=0', ...at, '--timeout', '5s']);
    expect(run).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('leader: node 1, term 1') });
  });

  test('needs no cluster for its version', async () => {
    const run = await runCommand(Version, 'version', ['--json']);
    expect(documentOf(run)).toMatchObject({
      kind: 'Version',
      ok: true,
      data: { version: '0.0.0', node: process.version },
    });
  });
});
