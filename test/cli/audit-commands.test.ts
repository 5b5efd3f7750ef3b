import { afterEach, beforeEach, expect, test } from 'vitest';
import AuditList from '../../commands/audit/list.js';
import AuditTail from '../../commands/audit/tail.js';
import History from '../../commands/history.js';
import { RaftctlError } from '../../src/base/errors.js';
import { toEventData } from '../../src/cli/status/events.js';
import { timelineText } from '../../src/cli/status/history.js';
import { toEvent } from '../../src/client/library/records.js';
import {
  EventType,
  HistoryEvent,
  type ListEventsRequest,
  type WatchEventsRequest,
} from '../../src/gen/raftctl/v1/history.js';
import { FakeNode } from '../client/fake-node.js';
import { documentOf, runCommand } from './run-command.js';

let node: FakeNode;
let at: string[];
const records = [
  record(11, 'ops', 'member change', 'voters 1,2,3', 'ok', 'growth\u001b[31m'),
  record(12, 'ci', 'node drain', 'node 2', 'E_REFUSED', ''),
  record(14, 'ops', 'member change abort', 'change c1', 'ok', ''),
];

function record(seq: number, by: string, cause: string, target: string, result: string, reason: string): HistoryEvent {
  const audit = {
    identity: `token of admin ${by}`,
    role: 'admin',
    from: '10.0.0.9:5000',
    target,
    result,
    requestId: `r${seq}`,
  };
  return HistoryEvent.create({
    seq,
    atMs: 1_800_000_000_000 + seq,
    type: EventType.AUDIT,
    node: 1,
    by,
    cause,
    reason,
    audit,
  });
}

beforeEach(async () => {
  node = await FakeNode.start(1);
  at = ['-e', node.address];
  node.on('listEvents', ({ since, types }: ListEventsRequest) => ({
    events: types.includes(EventType.AUDIT) ? records.filter(({ seq }) => seq > since) : [],
    oldest: 1,
  }));
});
afterEach(() => node.stop());

test('audit list prints one escaped line per record, and more columns with -o wide', async () => {
  const { stdout } = await runCommand(AuditList, 'audit:list', at);
  const lines = stdout
    .trim()
    .split('\n')
    .map((line) => line.split(/ {2,}/));
  expect(lines[1]?.at(-1)).toBe('reason: growth\\u{1b}[31m');
  expect(lines[2]).toMatchSnapshot();
  const wide = await runCommand(AuditList, 'audit:list', [...at, '-o', 'wide']);
  expect(wide.stdout).toContain('growth\\u{1b}[31m');
  expect(wide.stdout).toContain('token of admin ops');
});

test('audit list filters by user, command, command group and time', async () => {
  const seqs = async (...argv: string[]) => {
    const { data } = documentOf(await runCommand(AuditList, 'audit:list', [...at, ...argv, '--json']));
    return (data as { records: { seq: number }[] }).records.map(({ seq }) => seq);
  };
  expect(await seqs()).toEqual([11, 12, 14]);
  expect(await seqs('--who', 'ops')).toEqual([11, 14]);
  expect(await seqs('--verb', 'member')).toEqual([11, 14]);
  expect(await seqs('--verb', 'member change abort')).toEqual([14]);
  expect(await seqs('--verb', 'mem')).toEqual([]);
  expect(await seqs('--since', '11')).toEqual([12, 14]);
  expect(await seqs('--since', '5200w', '--limit', '1')).toEqual([14]);
  expect(await seqs('--until', '2027-01-15T08:00:00.012Z', '--limit', '1')).toEqual([12]);
});

test.each(['11', '2027-01-15T08:00:00.012Z'])('audit tail --since %s prints one document per line', async (start) => {
  node.onStream('watchEvents', async function* ({ since, types }: WatchEventsRequest) {
    expect(types).toEqual([EventType.AUDIT]);
    for (const event of records) if (event.seq > (since ?? 0)) yield { event };
    yield new RaftctlError('E_OVERLOADED', 'enough');
  });
  const run = await runCommand(AuditTail, 'audit:tail', [...at, '--since', start, '--who', 'ops']);
  expect(
    run.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).seq),
  ).toEqual([14]);
  expect(JSON.parse(run.stdout)).toMatchObject({
    who: 'ops',
    verb: 'member change abort',
    result: 'ok',
    requestId: 'r14',
  });
});

test('audit tail refuses single-document formats', async () => {
  expect(await runCommand(AuditTail, 'audit:tail', [...at, '--json'])).toMatchObject({ exitCode: 2 });
});

test('history has commands and elections in one list', async () => {
  const elected = HistoryEvent.create({ seq: 15, type: EventType.LEADER, cause: 'elected' });
  node.on('listEvents', ({ types }: ListEventsRequest) => ({
    events: [...records, elected].filter(({ type }) => types.includes(type)),
    oldest: 11,
  }));
  const { data } = documentOf(await runCommand(History, 'history', [...at, '--since', '12', '--json']));
  expect(data).toMatchObject({
    events: [
      { who: 'ops', call: { result: 'ok' } },
      { type: 'leader', call: null },
    ],
  });
});

test('a call without a recorded end is not shown as failed', () => {
  const event = toEventData(toEvent(record(15, 'ops', 'snapshot save', 'node 1', 'begun', '')));
  expect(timelineText([event], { headers: false, width: undefined })).toContain(
    'snapshot save: node 1: begun, no end recorded',
  );
});

test('the timeline fits 80 columns, and keeps a claimed name with its mark', () => {
  const who = 'deploy@build-17.example.org (not verified)';
  const event = record(1, who, 'member replace', 'voters 1,2,3 -> 1,2,4', 'E_CHANGE_FAILED', 'dead disk');
  expect(timelineText([toEventData(toEvent(event))], { headers: true, width: 80 }).split('\n')).toMatchSnapshot();
});
