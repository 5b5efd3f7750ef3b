import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { membersOfFiles } from '../../src/logs/read.js';
import { ITEMS_MAX } from '../../src/logs/recorder.js';
import { expectNight, type LogHistory } from '../on-call/night.js';
import { type Files, historyOf, nights, recorded } from './recorded.js';

const story = ({ events }: LogHistory) => events.map(({ ts, type, detail }) => `${ts} ${type} ${detail}`).sort();
const mapFiles = (files: Files, change: (lines: readonly string[], name: string) => readonly string[]): Files =>
  Object.fromEntries(Object.entries(files).map(([name, lines]) => [name, change(lines, name)]));

/** The time of each line, or of the one before it. */
function timesOf(lines: readonly string[]): Date[] {
  const timeOf = (line: string) => /\d{4}-\d\d-\d\d[T ][\d:.]+/.exec(line)?.[0].replace(' ', 'T');
  let last = lines.map(timeOf).find(Boolean);
  return lines.map((line) => {
    last = timeOf(line) ?? last;
    return new Date(`${last}Z`);
  });
}

type Wrapper = (line: string, time: Date, host: string) => string;
const nanos = (time: Date) => time.toISOString().replace('Z', '000000Z');
const wrappers: Record<string, Wrapper> = {
  journalctl: (line, time, host) =>
    `${time.toUTCString().replace(/.*, (\d+) (\w+) \d+ (\S+).*/, '$2 $1 $3')} ${host} server[70]: ${line}`,
  'journalctl -o short-iso': (line, time, host) =>
    `${time.toISOString().replace(/\..*/, '+00:00')} ${host} k3s[70]: ${line}`,
  'journalctl -o json': (line, time, host) =>
    JSON.stringify({ __REALTIME_TIMESTAMP: `${time.getTime()}000`, _HOSTNAME: host, _PID: '70', MESSAGE: line }),
  'kubectl logs --timestamps --prefix': (line, time, host) => `[pod/${host}/server] ${nanos(time)} ${line}`,
  'a container runtime': (line, time) =>
    `${nanos(time)} stderr P ${line.slice(0, 30)}\n${nanos(time)} stderr F ${line.slice(30)}`,
  Docker: (line, time) => JSON.stringify({ log: `${line}\n`, stream: 'stderr', time: nanos(time) }),
  'an editor of Windows': (line) => `${line}\r`,
  'a terminal that pads each line': (line) => `${line}   `,
  'docker compose logs, in colour': (line, _, host) => `\u001b[36m${host}  | \u001b[0m${line}`,
  'syslog without process ids': (line, time, host) => `${time.toISOString()} ${host} k3s: ${line}`,
  'journalctl in French': (line, time, host) =>
    `janv. ${time.toISOString().replace(/.*-(\d\d)T(.{8}).*/, '$1 $2')} ${host} server[70]: ${line}`,
};

describe.each(nights)('the night of %s', (night) => {
  const { files, script, watch } = recorded(night);

  test('has each event in order, and the times without a leader', async () =>
    expectNight(await historyOf(files), script));

  test.each(Object.keys(wrappers))('is the same from %s', async (name) => {
    const wrapped = mapFiles(files, (lines, host) => {
      const times = timesOf(lines);
      return lines.map((line, at) => wrappers[name]!(line, times[at]!, host));
    });
    expectNight(await historyOf(wrapped), script);
  });

  test('is the same in any order of the files, in one file, in any chunks, and among other lines', async () => {
    const wanted = story(await historyOf(files));
    const noise = fc.constantFrom(
      '',
      'time="2027-01-01T00:00:00Z" level=info msg="k3s"',
      'I0101 00:00:00.0 1 x.go:1] y',
      '{"a":',
    );
    const orders = fc.shuffledSubarray(Object.entries(files), { minLength: 3 });
    const property = fc.asyncProperty(
      orders,
      fc.boolean(),
      fc.integer({ min: 50, max: 5000 }),
      noise,
      async (order, isOne, chunkBytes, other) => {
        const noisy = order.map(
          ([name, lines]) => [name, lines.flatMap((line, at) => (at % 7 === 0 ? [line, other] : line))] as const,
        );
        const given = isOne ? { all: noisy.flatMap(([, lines]) => lines) } : Object.fromEntries(noisy);
        expect(story(await historyOf(given, {}, chunkBytes))).toEqual(wanted);
      },
    );
    await fc.assert(property, { numRuns: 8 });
  });

  test('is the same with CR line ends, and with the newest line first', async () => {
    const wanted = story(await historyOf(files));
    expect(
      story(
        await historyOf(
          mapFiles(files, (lines) => [lines.join('\r')]),
          {},
          999,
        ),
      ),
    ).toEqual(wanted);
    expect(story(await historyOf(mapFiles(files, (lines) => lines.toReversed())))).toEqual(wanted);
  });

  test('is the same if each log was rotated', async () => {
    const parts = Object.entries(files).flatMap(([name, lines]) => {
      const middle = lines.findLastIndex((line) => /became follower at|entering follower state/.test(line));
      return [
        [`${name}.log`, lines.slice(middle)],
        [`${name}.log.1`, lines.slice(0, middle)],
      ];
    });
    expectNight(await historyOf(Object.fromEntries(parts)), script);
  });

  test('gives a timeline or a clear error, however its lines are damaged', async () => {
    const edit = fc.tuple(
      fc.nat(),
      fc.nat(),
      fc.nat(40),
      fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom('"', '9999999999', '__proto__', '{}')),
    );
    const property = fc.asyncProperty(fc.array(edit, { minLength: 100, maxLength: 400 }), async (edits) => {
      const damaged = mapFiles(files, (lines) => {
        const changed = [...lines];
        for (const [line, start, cut, text] of edits) {
          const old = changed[line % changed.length]!;
          const at = start % (old.length + 1);
          changed[line % changed.length] = old.slice(0, at) + text + old.slice(at + cut);
        }
        return changed;
      });
      const result = await historyOf(damaged).catch((thrown: unknown) => thrown);
      if (result instanceof Error) expect(result).toBeInstanceOf(RaftctlError);
      else expect((result as LogHistory).summary.withoutLeaderMs).toBeGreaterThanOrEqual(0);
    });
    await fc.assert(property, { numRuns: 15 });
  });

  test('has its first crash and its lost quorum in the record of watch', async () => {
    const { events, summary } = await historyOf({ watch: watch.split('\n') });
    expect(events).toContainEqual(expect.objectContaining({ type: 'unreachable', node: script.events[0]?.node }));
    expect(summary.linesNotUnderstood).toBe(0);
    expectNight(await historyOf({ ...files, watch: watch.split('\n') }), script);
    const outage = script.outages.at(-1)!;
    expect(summary.withoutLeader.at(-1)?.ms).toBeGreaterThan((outage.toMs - outage.fromMs) / 2);
  });
});

const startMs = Date.parse('2027-01-08T03:00:00Z');
const zap = (second: number, msg: string, fields = {}) =>
  JSON.stringify({
    level: 'warn',
    ts: new Date(startMs + second * 1000).toISOString(),
    caller: 'x.go:1',
    msg,
    ...fields,
  });
const elected = (second: number, id: string, leader: string, term: number) =>
  zap(second, `raft.node: ${id} elected leader ${leader} at term ${term}`);
const details = ({ events }: LogHistory) => events.map(({ detail }) => detail);

test('a member that is cut off for an hour is not a time without a leader', async () => {
  const history = await historyOf({
    a: [
      elected(0, 'a', 'a', 5),
      zap(60, 'peer became inactive (message send to peer failed)', { 'peer-id': 'c' }),
      elected(3600, 'a', 'b', 6),
    ],
    b: [elected(0, 'b', 'a', 5), elected(3600, 'b', 'b', 6)],
    c: [
      elected(0, 'c', 'a', 5),
      zap(61, 'raft.node: c lost leader a at term 5'),
      zap(3500, 'c became pre-candidate at term 5'),
    ],
  });
  expect(details(history)).toEqual([
    'a leads, term 5',
    'c became unreachable from a; last missed 59m00s later',
    'b took over from a, term 6',
  ]);
});

test('a cluster whose members were all stopped had no leader until the next election', async () => {
  const log = (id: string) => [
    elected(0, id, 'a', 5),
    zap(100, 'received signal; shutting down'),
    zap(14_500, 'starting an etcd server', { name: id }),
    zap(14_501, `${id} became pre-candidate at term 5`),
    elected(14_502, id, 'b', 6),
  ];
  const { summary } = await historyOf({ a: log('a'), b: log('b'), c: log('c'), quiet: ['-- No entries --'] });
  expect(summary.withoutLeaderMs).toBe(14_402_000);
});

test('etcd 3.4 under systemd is read, although its lines have no head there', async () => {
  const { files, script } = recorded('etcd-3.4');
  const journals = mapFiles(files, (lines, host) => {
    const times = timesOf(lines);
    return lines.map(
      (line, at) => `${times[at]!.toISOString()} ${host} etcd[70]: ${line.replace(/^\S+ \S+ \w \| [\w/]+: /, '')}`,
    );
  });
  expectNight(await historyOf(journals), script);
});

test.each([
  ['/var/log/pods/kube-system_etcd-cp1_0123/etcd/0.log.20270101-010101.gz', [], 'etcd-cp1'],
  ['v2/vault.log', ['v1/vault.log'], 'v2'],
  ['logs/v2.log.1', ['logs/v2.log'], 'v2'],
  ['logs/v2/server.log.1', ['logs/v2/server.log'], 'v2/server'],
  ['server.log', [], 'server'],
])('a member without a name is named after its file %s', (path, others, name) => {
  expect(membersOfFiles([path, ...others])(path)).toBe(name);
});

test('slow requests are one row, with the worst callers and prefixes, and without values', async () => {
  const request = (second: number, remote: string, key: string, time: string) =>
    zap(second, 'request stats', {
      'time spent': time,
      remote,
      'request content': `key:"${key}" value:"key:\\"hunter2/\\" "`,
    });
  const history = await historyOf({
    a: [
      ...Array.from({ length: 500 }, (_, at) =>
        request(at / 10, `10.0.1.${at}:4000`, `/registry/leases/${at}`, '301ms'),
      ),
      request(51, '10.0.0.9:5000', '/registry/pods/', '3m2.5s'),
      zap(52, 'apply request took too long', { took: '1s', request: 'put:<value:"hunter2" >' }),
      'panic: hunter2',
    ],
  });
  expect(details(history)).toEqual([
    expect.stringMatching(
      /^in 52\.0s, a logged 502 slow requests, of up to 3m0\ds; callers: 10\.0\.0\.9, .*; keys: \/registry\/pods\/, \/registry\/leases\/$/,
    ),
    'a panicked',
  ]);
});

test('lines without a zone or a year take them from the options, and the summary says so', async () => {
  const lines = [
    'Dec 31 23:59:58 cp1 etcd[7]: 2026-12-31 23:59:58.000000 I | etcdmain: etcd Version: 3.4.23',
    'Jan  1 00:00:05 cp1 systemd[1]: etcd.service: Main process exited, code=killed, status=9/KILL',
    'Dec 31 23:59:59 cp1 systemd[1]: other.service: Main process exited, code=killed, status=9/KILL',
  ];
  const { events, summary } = await historyOf({ journal: lines }, { zone: 'Europe/Paris' });
  expect(events.map(({ ts, detail }) => `${ts} ${detail}`)).toEqual([
    '2026-12-31T22:59:58.000Z cp1 started, version 3.4.23',
    '2026-12-31T23:00:05.000Z cp1 ended with the status 9/KILL',
  ]);
  expect(summary).toMatchObject({ linesNotUnderstood: 1, assumed: { zone: 'Europe/Paris', years: [2027] } });
});

test('the events that our nodes have recorded give the time without a leader', async () => {
  const { events, summary } = await historyOf({
    watch: [
      '2027-01-08 03:00:10Z  leader    node 2 was elected: node 1 was silent for 1.5s',
      '2027-01-08 03:00:12Z  health    node 1 has been unreachable for 3.5s: refused',
      '2027-01-08 03:00:30Z  health    node 1 is reachable again, after 21.5s',
      '2027-01-08 03:00:40Z  config    learner 4 is added',
    ],
  });
  expect(summary.withoutLeaderMs).toBe(1500);
  expect(events.map(({ detail }) => detail)).toEqual([
    'n1 became unreachable; back after 21.5s',
    'there was no leader for 1.5s',
    'n2 leads',
    'learner 4 is added',
  ]);
});

test('too many events are refused, unless the period is short', async () => {
  const files = { a: Array.from({ length: ITEMS_MAX + 1 }, (_, at) => elected(at * 10, 'a', 'a', at + 1)) };
  await expect(historyOf(files)).rejects.toMatchObject({ code: 'E_USAGE', hint: expect.stringContaining('--since') });
  const period = { fromMs: startMs + 100_000, toMs: startMs + 120_000 };
  expect((await historyOf(files, { period })).events).toHaveLength(3);
});

test('the logs of two products are refused', async () => {
  await expect(historyOf({ ...recorded('vault').files, ...recorded('nomad').files })).rejects.toThrow(
    'vault and nomad',
  );
});
