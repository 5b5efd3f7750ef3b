import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import ClusterHealth from '../../commands/cluster/health.js';
import Doctor from '../../commands/doctor.js';
import History from '../../commands/history.js';
import KvPut from '../../commands/kv/put.js';
import LeaderStepDown from '../../commands/leader/step-down.js';
import LeaderTransfer from '../../commands/leader/transfer.js';
import MemberList from '../../commands/member/list.js';
import NodeDrain from '../../commands/node/drain.js';
import NodeElectionPause from '../../commands/node/election/pause.js';
import NodeElectionResume from '../../commands/node/election/resume.js';
import NodeList from '../../commands/node/list.js';
import NodeOkToStop from '../../commands/node/ok-to-stop.js';
import NodeReady from '../../commands/node/ready.js';
import NodeUndrain from '../../commands/node/undrain.js';
import Status from '../../commands/status.js';
import Wait from '../../commands/wait.js';
import Watch from '../../commands/watch.js';
import WhatIf from '../../commands/what-if.js';
import { RaftctlError } from '../../src/base/errors.js';
import { PeerProgress } from '../../src/gen/raftctl/v1/cluster.js';
import { EventType, HistoryEvent, type ListEventsRequest } from '../../src/gen/raftctl/v1/history.js';
import { ChangeRecord, ChangeResult, GetChangeResponse } from '../../src/gen/raftctl/v1/member.js';
import { type FakeNode, startTrio, withoutLeader } from '../client/fake-node.js';
import { documentOf, runCommand } from './run-command.js';

let nodes: [FakeNode, FakeNode, FakeNode];
let e: string[];
let at: string[];

beforeEach(async () => {
  for (const name of ['RAFTCTL_CONTEXT', 'RAFTCTL_OUTPUT', 'RAFTCTL_ENDPOINTS']) vi.stubEnv(name, undefined);
  vi.stubEnv('RAFTCTL_CONFIG', '/nowhere/config.yaml');
  nodes = await startTrio();
  for (const node of nodes) node.status.log = { ...noLog, last: 9, lastTerm: 1, commit: 9, applied: 9 };
  e = ['-e', nodes[0].address];
  at = [...e];
});

afterEach(() => {
  for (const node of nodes) node.stop();
  vi.unstubAllEnvs();
});

const noLog = { first: 1, last: 0, lastTerm: 0, commit: 0, applied: 0, persisted: 0, bytes: 0 };

/** Stops all voters but the first. */
function alone(): void {
  nodes[1].stop();
  nodes[2].stop();
  withoutLeader(nodes);
}

describe('commands that answer with an exit code', () => {
  test('node ok-to-stop exits with 0 or 5, and is silent with -q', async () => {
    const yes = await runCommand(NodeOkToStop, 'node:ok-to-stop', ['2', ...at, '-q']);
    expect(yes).toEqual({ exitCode: 0, stdout: '', stderr: '' });
    const no = await runCommand(NodeOkToStop, 'node:ok-to-stop', ['2', '3', ...at]);
    expect(no.exitCode).toBe(5);
    expect(no.stdout).toBe('NOT ok to stop\n  without 2,3 there is no majority\n');
    expect((await runCommand(NodeOkToStop, 'node:ok-to-stop', ['7', ...at])).exitCode).toBe(1);
  });

  test('what-if exits with 0 or 5, and has the verdict in JSON', async () => {
    const run = await runCommand(WhatIf, 'what-if', ['--down', '3', ...at, '--json']);
    expect(documentOf(run)).toMatchObject({ kind: 'WhatIf', ok: true, data: { verdict: 'no-margin', tolerates: 0 } });
    const strict = await runCommand(WhatIf, 'what-if', ['--down', '3', '--require-tolerance', '1', ...at]);
    expect(strict.exitCode).toBe(5);
    expect(strict.stdout).toContain('TOO LITTLE MARGIN');
    expect((await runCommand(WhatIf, 'what-if', ['--down', '2,3', ...at])).exitCode).toBe(5);
    expect((await runCommand(WhatIf, 'what-if', ['--partition', '1/1,2', ...at])).exitCode).toBe(2);
    expect((await runCommand(WhatIf, 'what-if', ['--during', '/nowhere', ...at])).exitCode).toBe(2);
  });

  test('node ready says why a node is not ready', async () => {
    expect(await runCommand(NodeReady, 'node:ready', ['2', ...at])).toMatchObject({
      exitCode: 0,
      stdout: 'node 2 is ready\n',
    });
    expect(documentOf(await runCommand(NodeReady, 'node:ready', [...at, '--json'])).data).toMatchObject({
      id: 1,
      ready: true,
    });
    const several = await runCommand(NodeReady, 'node:ready', ['-e', nodes.map(({ address }) => address).join()]);
    expect(several).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('which node is meant?') });
    nodes[1].status.drained = true;
    const no = await runCommand(NodeReady, 'node:ready', ['2', ...at]);
    expect(no.exitCode).toBe(5);
    expect(no.stderr).toContain('it is drained');
    nodes[2].stop();
    expect((await runCommand(NodeReady, 'node:ready', ['3', ...e, '--timeout', '300ms'])).exitCode).toBe(3);
  });

  test('doctor exits with 0 without findings, and with 5 for a critical one', async () => {
    const well = await runCommand(Doctor, 'doctor', at);
    expect(well.exitCode).toBe(0);
    expect(well.stdout).toContain('nothing found');
    alone();
    const ill = await runCommand(Doctor, 'doctor', [...at, '--json']);
    expect(ill.exitCode).toBe(5);
    expect(documentOf(ill)).toMatchObject({
      kind: 'Doctor',
      data: { findings: [{ rank: 1, id: 'no-quorum' }] },
    });
  });
});

describe('taking nodes out of service', () => {
  test('drains the named node, and names the new leader', async () => {
    nodes[0].on('drain', () => ({ leader: 2, elapsedMs: 120, unchanged: false }));
    const run = await runCommand(NodeDrain, 'node:drain', ['1', ...at]);
    expect(run).toMatchObject({ exitCode: 0, stdout: 'node 1 is drained after 120ms, node 2 leads\n' });
    expect(nodes[0].requests('drain')).toEqual([{ nodeId: 1 }]);
    const json = await runCommand(NodeDrain, 'node:drain', ['1', ...at, '--json']);
    expect(documentOf(json).data).toEqual({
      id: 1,
      drained: true,
      unchanged: false,
      wasLeader: true,
      leader: 2,
      ms: 120,
    });
  });

  test('repeating a command changes nothing and succeeds', async () => {
    nodes[1].on('undrain', () => ({ unchanged: true }));
    const run = await runCommand(NodeUndrain, 'node:undrain', ['2', ...at]);
    expect(run).toMatchObject({ exitCode: 0, stdout: 'node 2 was not drained\n' });
  });

  test('an undrain warns if the elections of the node are still paused', async () => {
    nodes[1].on('undrain', () => ({ unchanged: false }));
    nodes[1].status.electionsPaused = true;
    const { stdout, stderr } = await runCommand(NodeUndrain, 'node:undrain', ['2', ...at]);
    expect(stdout).toBe('node 2 is no longer drained\n');
    expect(stderr).toContain('raftctl node election resume 2');
  });

  test('pauses and resumes elections', async () => {
    nodes[2].on('setElections', () => ({ unchanged: false, leader: 1 }));
    expect((await runCommand(NodeElectionPause, 'node:election:pause', ['3', ...at])).stdout).toBe(
      'elections are paused on node 3\n',
    );
    await runCommand(NodeElectionResume, 'node:election:resume', ['3', ...at]);
    expect(nodes[2].requests('setElections')).toEqual([
      { nodeId: 3, paused: true },
      { nodeId: 3, paused: false },
    ]);
  });

  test('steps down for a while, and lets the leader choose its successor', async () => {
    nodes[0].on('stepDown', () => ({ from: 1, to: 2, term: 2, elapsedMs: 5 }));
    nodes[0].on('transferLeader', () => ({ from: 1, to: 3, term: 2, elapsedMs: 5, unchanged: false }));
    await runCommand(LeaderStepDown, 'leader:step-down', ['--cooldown', '30s', ...at]);
    expect(nodes[0].requests('stepDown')).toEqual([{ cooldownMs: 30_000 }]);
    await runCommand(LeaderTransfer, 'leader:transfer', ['--auto', '--max-lag', '0', ...at]);
    expect(nodes[0].requests('transferLeader')).toEqual([{ target: 0, maxLag: 0 }]);
    expect((await runCommand(LeaderTransfer, 'leader:transfer', ['2', '--auto', ...at])).exitCode).toBe(2);
  });

  test('lists the nodes with the leader last', async () => {
    nodes[0].on('listMembers', () => {
      const { clusterId, confState, members, configIndex } = nodes[0].status;
      return { clusterId, confState, members, configIndex, announced: [], removed: [] };
    });
    for (const [command, id] of [
      [NodeList, 'node:list'],
      [MemberList, 'member:list'],
    ] as const) {
      expect((await runCommand(command, id, [...at, '--sort-by', 'leader-last', '-q'])).stdout).toBe('2\n3\n1\n');
    }
  });
});

describe('history', () => {
  const happened = [
    {
      seq: 3,
      atMs: Date.UTC(2026, 8, 12, 6),
      type: EventType.LEADER,
      node: 2,
      term: 6,
      cause: 'elected',
      text: 'node 2 was elected',
      votes: [2, 3],
    },
    {
      seq: 9,
      atMs: Date.UTC(2026, 8, 12, 8),
      type: EventType.LEADER,
      node: 1,
      term: 7,
      cause: 'transferred',
      text: 'node 1 took over',
    },
  ].map((fields) => HistoryEvent.fromPartial(fields));

  beforeEach(() => {
    for (const node of nodes) node.on('listEvents', () => ({ events: happened, oldest: 3 }));
  });

  test('is listed oldest first, filtered by type and limit', async () => {
    const run = await runCommand(History, 'history', ['--type', 'leader,config', '--limit', '5', ...at]);
    expect(run.stdout).toBe(
      [
        'TIME                  TYPE    EVENT',
        '2026-09-12 06:00:00Z  leader  node 2 was elected',
        '2026-09-12 08:00:00Z  leader  node 1 took over',
        '',
      ].join('\n'),
    );
    expect(nodes[0].requests<ListEventsRequest>('listEvents')).toEqual([{ since: 0, types: [1, 2], limit: 0 }]);
    const odd = await runCommand(History, 'history', ['--type', 'laeder', ...at]);
    expect(odd.stderr).toContain('did you mean leader?');
    expect(odd.exitCode).toBe(2);
  });

  test('a leadership lasts until the next one starts', async () => {
    const { data } = documentOf(await runCommand(History, 'history', [...at, '--json']));
    expect(data).toMatchObject({
      events: [
        { node: 2, term: 6, heldMs: 2 * 3_600_000, cause: 'elected' },
        { node: 1, term: 7, cause: 'transferred' },
      ],
    });
  });

  test('-o wide shows the recorded votes of each leader', async () => {
    const { stdout } = await runCommand(History, 'history', [...at, '-o', 'wide']);
    expect(stdout).toMatch(/ HELD +VOTES\n.* elected .* 2h00m +2,3\n.* transferred .* -\n$/);
    expect((await runCommand(History, 'history', at)).stdout).not.toContain('VOTES');
    const { data } = documentOf(await runCommand(History, 'history', [...at, '--json']));
    expect(data).toMatchObject({ events: [{ votes: [2, 3] }, { votes: null }] });
  });

  test('events are lines, and with -o ndjson documents, and each may run a command', async () => {
    for (const node of nodes) {
      node.onStream('watchEvents', async function* () {
        for (const event of happened) yield { event };
        yield new RaftctlError('E_USAGE', 'that is all');
      });
    }
    const lines = await runCommand(Watch, 'watch', ['--since', '1', ...at]);
    expect(lines.stdout).toContain('2026-09-12 06:00:00Z  leader    node 2 was elected\n');
    const json = await runCommand(Watch, 'watch', ['--since', '3', '-o', 'ndjson', ...at]);
    const [first = ''] = json.stdout.split('\n');
    expect(JSON.parse(first)).toMatchObject({ seq: 9, type: 'leader', node: 1, ts: '2026-09-12T08:00:00.000Z' });
    const failing = await runCommand(Watch, 'watch', ['--since', '3', '--exec', 'exit $RAFTCTL_EVENT_SEQ', ...at]);
    expect(failing.stderr).toContain('warning: the command for event 9 ended with exit 9');
    vi.stubEnv('RAFTCTL_ENDPOINTS', '127.0.0.1:1');
    const command = `[ "$RAFTCTL_ENDPOINTS" = ${at[1]} ] && exit 7`;
    const told = await runCommand(Watch, 'watch', ['--since', '3', '--exec', command, ...at]);
    expect(told.stderr).toContain('ended with exit 7');
    expect((await runCommand(Watch, 'watch', [...at, '--json'])).exitCode).toBe(2);
  });
});

describe('wait', () => {
  const change = (result: ChangeResult, text = '') =>
    GetChangeResponse.fromPartial({ change: { id: 'ab12', result, text } });
  const waitFor = (...argv: string[]) => runCommand(Wait, 'wait', [...argv, ...at]);

  test.each([
    ['one that is done', ChangeResult.DONE, 0],
    ['one that was taken back, and will never be done', ChangeResult.ABORTED, 5],
    ['one that failed', ChangeResult.FAILED, 5],
  ])('for a change: %s', async (_, result, exitCode) => {
    nodes[0].on('getChange', () => change(result, 'n4 stood still'));
    expect((await waitFor('change=ab12')).exitCode).toBe(exitCode);
  });

  test('for an unknown change fails immediately', async () => {
    nodes[0].on('getChange', () => new RaftctlError('E_NOT_FOUND', 'there is no change ab12'));
    const run = await waitFor('change=ab12', 'leader');
    expect(run.exitCode).toBe(5);
    expect(run.stderr).toContain('can no longer be met: change=ab12');
  });

  test('for a running change times out', async () => {
    nodes[0].status.runningChange = 'ab12';
    nodes[0].status.change = ChangeRecord.fromPartial({ id: 'ab12', phase: 3 });
    const run = await runCommand(Wait, 'wait', ['change=ab12', ...e, '--timeout', '0']);
    expect(run).toMatchObject({ exitCode: 8, stdout: 'not met: change=ab12: catching-up\n' });
  });

  test('does not trust the last streamed status of a node that has fallen silent', async () => {
    const silent = new RaftctlError('E_STOPPED', 'no answer', { retryable: true });
    for (const node of nodes) node.status.version = node === nodes[2] ? '1.1.0' : '1.2.0';
    for (const node of nodes) {
      node.onStream('watchStatus', async function* () {
        nodes[0].on('getStatus', () => silent);
        node.status.version = '1.2.0';
        yield { status: node.status };
        await new Promise(() => {});
      });
    }
    const run = await runCommand(Wait, 'wait', ['version=1.2.0', ...e, '--timeout', '3s']);
    expect(run).toMatchObject({ exitCode: 8 });
  });

  test('asks again a node that missed one question, although its status does not change', async () => {
    nodes[2].status.version = '1.1.0';
    for (const node of nodes) {
      node.onStream('watchStatus', async function* () {
        if (node === nodes[2] && node.status.version === '1.1.0') {
          for (const { status } of nodes) status.version = '1.2.0';
          const missed = node.requests('getStatus').length + 1;
          const never = new Promise<never>(() => {});
          node.on('getStatus', () => (node.requests('getStatus').length === missed ? never : { status: node.status }));
          yield { status: node.status };
        }
        await new Promise(() => {});
      });
    }
    expect(await runCommand(Wait, 'wait', ['version=1.2.0', ...e])).toMatchObject({ exitCode: 0 });
  });

  test('for several conditions at once', async () => {
    for (const node of nodes) node.status.version = '1.2.0';
    expect((await waitFor('version=1.2.0', 'node=2:reachable', 'leader')).exitCode).toBe(0);
    nodes[2].stop();
    const run = await runCommand(Wait, 'wait', ['version=1.2.0', 'node=3:reachable', ...e, '--timeout', '0']);
    expect(run.exitCode).toBe(8);
    expect(run.stdout).toContain('not met: version=1.2.0: n3 does not answer');
    expect(run.stdout).toContain('not met: node=3:reachable');
  });
});

describe('without a quorum', () => {
  beforeEach(() => {
    alone();
    // The commands wait this long for a leader.
    at.push('--timeout', '2s');
  });

  test.each([
    ['status', Status, 'status', []],
    ['health', ClusterHealth, 'cluster:health', []],
    ['a write', KvPut, 'kv:put', ['key', '1']],
    ['a transfer', LeaderTransfer, 'leader:transfer', []],
  ] as const)('%s gives the recovery hint, in text and in JSON', async (_, command, id, argv) => {
    const hint = /quorum lost\? raftctl recover --help$/;
    const text = await runCommand(command, id, [...argv, ...at]);
    expect(text.exitCode).toBe(6);
    expect(text.stderr.split('\n').find((line) => line.startsWith('hint: '))).toMatch(hint);
    const { errors } = documentOf(await runCommand(command, id, [...argv, ...at, '--json']));
    expect(errors[0]?.hint).toMatch(hint);
  });
});

test('a leader that has lost its majority, but has not stepped down yet, makes status and health exit with 6', async () => {
  nodes[0].status.progress = [2, 3].map((id) => PeerProgress.fromPartial({ id, recentActive: false }));
  const status = await runCommand(Status, 'status', at);
  expect(status).toMatchObject({ exitCode: 6, stdout: expect.stringMatching(/HEALTH +unavailable\s+LEADER +n1/) });
  const health = await runCommand(ClusterHealth, 'cluster:health', [...at, '--json']);
  expect(health.exitCode).toBe(6);
  expect(documentOf(health).errors).toMatchObject([{ code: 'E_NO_QUORUM', hint: expect.stringContaining('doctor') }]);
  expect(documentOf(await runCommand(Status, 'status', [...at, '--json'])).errors).toEqual(documentOf(health).errors);
});

test('commands that ask all nodes refuse --node', async () => {
  for (const [command, id] of [
    [ClusterHealth, 'cluster:health'],
    [NodeList, 'node:list'],
    [Wait, 'wait'],
  ] as const) {
    const run = await runCommand(command, id, ['--node', '2', ...at]);
    expect(run.exitCode).toBe(2);
  }
});
