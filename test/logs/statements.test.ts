/** Cases that the recordings of real products lack. */
import { expect, test } from 'vitest';
import type { LogHistory } from '../on-call/night.js';
import { historyOf, recorded } from './recorded.js';

const at = (second: number) => new Date(Date.parse('2027-01-08T03:00:00Z') + second * 1000).toISOString();
const zap = (second: number, level: string, msg: string, fields = {}) =>
  JSON.stringify({ level, ts: at(second), caller: 'x.go:1', msg, ...fields });
const consul = (second: number, text: string) => `${at(second)} [INFO]  agent.server${text}`;
const details = ({ events }: LogHistory) => events.map(({ detail }) => detail);

test('one member without a leader is not a cluster without one', async () => {
  const history = await historyOf({
    c: [
      zap(0, 'info', 'raft.node: c elected leader a at term 5'),
      zap(10, 'info', 'raft.node: c lost leader a at term 5'),
      zap(30, 'info', 'c became pre-candidate at term 5'),
      zap(40, 'info', 'raft.node: c elected leader a at term 5'),
    ],
  });
  expect(details(history)).toEqual(['a leads, term 5', 'c knew no leader for 30.0s; the others may have had one']);
  expect(history.summary.withoutLeaderMs).toBe(0);
});

test('an outage is told if the same leader wins again, and it does not take over from itself', async () => {
  const node = (state: string) => `"Node at 10.0.0.1:8300 [${state}]"`;
  const history = await historyOf({
    rotated: [
      consul(0, `.raft: entering follower state: follower=${node('Follower')} leader=`),
      consul(4, '.raft: heartbeat timeout reached, starting election: last-leader='),
      consul(4, `.raft: entering candidate state: node=${node('Candidate')} term=6`),
      consul(4.1, '.raft: election won: tally=2'),
      consul(4.2, ': New leader elected: payload=c1'),
    ],
  });
  expect(details(history)).toEqual(['there was no leader for at least 4.1s', 'c1 leads, term 6']);
});

test('the temporary etcd of k3s is not a member', async () => {
  const start = (second: number, dataDir: string) =>
    zap(second, 'info', 'starting an etcd server', {
      name: 'e1',
      'data-dir': dataDir,
      'force-new-cluster': dataDir.endsWith('-tmp'),
    });
  const history = await historyOf({
    k3s: [
      zap(0, 'info', 'raft.node: a elected leader b at term 5'),
      zap(10, 'info', 'closing etcd server', { 'data-dir': '/db/etcd' }),
      start(20, '/db/etcd-tmp'),
      zap(21, 'info', 'a became leader at term 6'),
      zap(22, 'info', 'closing etcd server', { 'data-dir': '/db/etcd-tmp' }),
      start(23, '/db/etcd'),
      zap(24, 'info', 'raft.node: a elected leader b at term 5'),
    ],
  });
  expect(details(history)).toEqual(['b leads, term 5', 'e1 shut down; started again after 13.0s', 'e1 started']);
  expect(JSON.stringify(history)).toMatch(/"file":"k3s","reason":"only 1 run of a temporary etcd.*from line 3"/);
});

test('a member whose data directory ends in -tmp is not left out', async () => {
  const dataDir = { 'data-dir': '/var/lib/etcd-tmp' };
  const forced = { 'force-new-cluster': true, 'initial-advertise-peer-urls': ['https://10.0.0.1:2380'] };
  const history = await historyOf({
    e1: [
      zap(0, 'info', 'a became leader at term 5'),
      zap(10, 'info', 'closing etcd server', dataDir),
      zap(20, 'info', 'starting an etcd server', { name: 'e1', ...dataDir, ...forced }),
      zap(21, 'info', 'a became leader at term 6'),
    ],
  });
  expect(history.events.map(({ type }) => type)).toEqual(expect.arrayContaining(['stop', 'start', 'recovery']));
  expect(history.events.flatMap(({ term }) => term || [])).toEqual([5, 6]);
});

test('a change of members in the first lines of a cut file of etcd may be a replay', async () => {
  const added = (second: number) => zap(second, 'info', 'added member', { 'added-peer-id': 'b' });
  const note = zap(0, 'info', 'a note');
  const ready = zap(0, 'info', 'published local member to cluster through raft');
  expect(details(await historyOf({ a: [note, added(0.1)] }))).toEqual([]);
  expect(details(await historyOf({ a: [note, added(5)] }))).toEqual(['b was added']);
  expect(details(await historyOf({ a: [ready, added(0.1)] }))).toEqual(['b was added']);
});

test('a start in another file ends a long absence only if a peer has missed the member until then', async () => {
  const before = [zap(0, 'info', 'a became follower at term 5'), zap(10, 'info', 'received signal; shutting down')];
  const after = [zap(100, 'info', 'Running:'), zap(100, 'info', 'a became follower at term 9')];
  const peer = [
    zap(10, 'warn', 'peer became inactive (message send to peer failed)', { 'local-member-id': 'b', 'peer-id': 'a' }),
    zap(101, 'info', 'peer became active', { 'local-member-id': 'b', 'peer-id': 'a' }),
  ];
  const rotated = { 'a.log.2': before, 'a.log': after };
  const whole = ['a was told to stop; started again after 1m30s', 'a started'];
  expect(details(await historyOf(rotated))).toEqual(['a was told to stop', 'a started']);
  expect(details(await historyOf({ ...rotated, 'b.log': peer }))).toEqual(whole);
  expect(details(await historyOf({ 'a.log': [...before, ...after] }))).toEqual(whole);
});

const exit = (unit: string) => `${unit}.service: Main process exited, code=exited, status=1/FAILURE`;
const journalOf = (...lines: string[]) => ({ journal: lines.map((line, step) => `${at(10 * step)} m1 ${line}`) });
const vaultLeads = `vault[7]: ${at(0)} [INFO]  storage.raft: election won: term=5`;
const etcdLeads = (program: string) => `${program}[7]: ${zap(0, 'info', 'a became leader at term 5')}`;

test.each([
  [etcdLeads('etcd'), `systemd[1]: ${exit('etcd-backup')}`],
  [etcdLeads('etcd'), `systemd[1]: ${exit('vault')}`],
  [etcdLeads('etcd'), 'etcd-backup[9]: panic: nil map'],
  [etcdLeads('etcd'), 'etcdctl[9]: Error reading the certificate'],
  [etcdLeads('rke2'), `systemd[1]: ${exit('rke2-agent')}`],
  [vaultLeads, `systemd[1]: ${exit('vault-agent')}`],
  [vaultLeads, `vault[9]: ${at(10)} [INFO]  agent.sink.file: token written`, 'vault[9]: panic: nil map'],
  [vaultLeads, `consul-template[9]: ${at(10)} [INFO] (runner) starting`, `systemd[1]: ${exit('consul-template')}`],
])('the end of another process is not that of the member: %s, %s', async (...lines) => {
  expect(details(await historyOf(journalOf(...lines)))).toEqual(['m1 leads, term 5']);
});

test.each([
  `systemd[1]: ${exit('vault')}`,
  'vault[7]: panic: nil map',
  'vault[9]: Error reading secret/app: permission denied',
  'vault[9]: Error initializing the client',
])('an end does not count if the process goes on logging: %s', async (line) => {
  const lines = [vaultLeads, line, `vault[7]: ${at(20)} [INFO]  core: a note`];
  expect(details(await historyOf(journalOf(...lines)))).toEqual(['m1 leads, term 5']);
  expect(details(await historyOf(journalOf(...lines, 'vault[7]: panic: again')))).toEqual([
    'm1 leads, term 5',
    'm1 panicked',
  ]);
});

test.each([
  ['etcd', 'etcd@a'],
  ['docker', 'etcd'],
  ['k3s', 'k3s'],
  ['rke2', 'rke2-server'],
])('the program %s ends with the unit %s', async (program, unit) => {
  const history = await historyOf(journalOf(etcdLeads(program), `systemd[1]: ${exit(unit)}`));
  expect(details(history)).toEqual(['m1 leads, term 5', 'm1 ended with the status 1/FAILURE']);
});

test('a failed start finds its log, also if lines of other processes lie between', async () => {
  const failed = [
    'vault[8]: Error initializing storage of type raft: invalid database',
    'cron[9]: a job',
    `vault[8]: ${at(10)} [INFO]  proxy environment: http_proxy=""`,
  ];
  const without = await historyOf(journalOf(vaultLeads, ...failed.toSpliced(1, 1)));
  expect(details(without).join()).toContain('failed to start: Error initializing');
  expect(details(await historyOf(journalOf(vaultLeads, ...failed)))).toEqual(details(without));
});

test("journald's JSON names the unit of the server", async () => {
  const entry = (second: number, MESSAGE: string, _PID: string, _SYSTEMD_UNIT: string) =>
    JSON.stringify({ MESSAGE, _PID, _SYSTEMD_UNIT, __REALTIME_TIMESTAMP: `${Date.parse(at(second))}000` });
  const journal = [
    entry(0, zap(0, 'info', 'a became leader at term 5'), '7', 'store.service'),
    entry(10, exit('etcd'), '1', 'init.scope'),
    entry(20, exit('store'), '1', 'init.scope'),
  ];
  expect((await historyOf({ journal })).events).toMatchObject([{ type: 'leader' }, { type: 'crash', ts: at(20) }]);
});

test.each([
  'host=db password=hunter2 user=a',
  "password='a hunter2'",
  'password = "a \\" hunter2"',
  'VAULT_TOKEN=hunter2',
  'secret_id=hunter2',
  '{"client_secret": "a hunter2"}',
  '{\\"token\\":\\"a hunter2\\"}',
  'Authorization: Bearer hunter2',
  'root:hunter2@tcp(db:3306)/app',
  'postgres://root:a@b/hunter2@db/app',
])('an error is shown without its credentials: %s', async (text) => {
  const error = `invalid token: expired: ${text} was refused by 10.0.0.1:2379`;
  const history = await historyOf({ a: [zap(0, 'warn', 'it failed', { error })] });
  expect(history.otherWarnings[0]?.errors).toEqual([
    expect.stringMatching(/^invalid token: expired: .*….* was refused by 10\.0\.0\.1:2379$/),
  ]);
  expect(JSON.stringify(history)).not.toContain('hunter2');
});

test('the errors of a reload and of other programs are no failed starts', async () => {
  const lines = [
    `nomad[7]: ${at(0)} [INFO]  nomad.raft: election won: term=5`,
    'dockerd[9]: error reading the list of images',
    'dockerd[9]: panic: nil map',
    'nomad[7]: ==> Reloading configuration...',
    'nomad[7]: ==> Error loading configuration from n1.hcl: no such file',
  ];
  const history = await historyOf({ journal: lines.map((line, second) => `${at(second)} n1 ${line}`) });
  expect(details(history)).toEqual(['n1 leads, term 5']);
});

test('a unit that fails at each start is told from its journal, also with the newest line first', async () => {
  const lines = [
    `etcd[7]: ${zap(0, 'info', 'a became leader at term 5')}`,
    `etcd[7]: ${zap(1, 'info', 'received signal; shutting down')}`,
    'etcd[8]: flag provided but not defined: -old',
    'etcd[9]: flag provided but not defined: -old',
  ].map((line, second) => `${at(second)} m1 ${line}`);
  for (const journal of [lines, lines.toReversed()]) {
    expect(details(await historyOf({ journal }))).toEqual([
      'm1 leads, term 5',
      'm1 was told to stop',
      'm1 failed to start 2 times, from then on: flag provided but not defined: -old',
    ]);
  }
});

test('the elections of etcd 3.3 are read, also from the journal', async () => {
  const message = 'raft.node: a elected leader a at term 9';
  for (const line of [`2026-06-01 03:00:14.000000 I | raft: ${message}`, `Jun 01 03:00:14 m1 etcd[700]: ${message}`])
    expect((await historyOf({ m1: [line] })).events).toMatchObject([{ type: 'leader', term: 9 }]);
});

test('warnings without a rule are grouped, are not understood, and show no field but the error', async () => {
  const history = await historyOf({
    a: [
      zap(0, 'info', 'a became leader at term 2'),
      zap(1, 'error', 'the first', { password: 'hunter2' }),
      zap(2, 'warn', 'the second'),
      ...Array.from({ length: 5 }, (_, count) =>
        zap(3 + count, 'warn', 'the most', { error: `port ${count}`, request: 'hunter2' }),
      ),
      zap(9, 'info', 'a note'),
    ],
  });
  expect(history.otherWarnings.map(({ message }) => message)).toEqual(['the most', 'the first', 'the second']);
  expect(history.otherWarnings[0]).toMatchObject({ count: 5, ts: at(3), until: at(7), errors: ['port 0'] });
  expect(history.summary.linesNotUnderstood).toBe(8);
  expect(JSON.stringify(history)).not.toContain('hunter2');
});

test.each([
  [`${at(0)} [ERROR] core: it failed: token=hunter2 error="the cause"`],
  [`${at(0)} [ERROR] failed: token=hunter2 error="it failed for the cause"`],
  [`${at(0)} [ERROR] core: it failed: client token=hunter2 error="the cause" next=hunter2`],
  [`${at(0)} [ERROR] core: it failed: url="/x error=hunter2" err="the cause"`],
  [`${at(0)} [ERROR] core: it failed:`, '  error=', '  | the cause', '  ', '  body=', '  | hunter2'],
  [`${at(0)} [ERROR] core: it failed: error="the cause: Get \\"http://root:hunter2@host/v1?token=hunter2\\""`],
  [`2027-01-08 03:00:00.000000 W | etcdserver: it failed "put:<key:\\"a\\" value:\\"hunter2\\">", err is the cause`],
  [`${at(0)}\twarn\tx.go:1\tit failed\t{"request": "hunter2", "error": "the cause"}`],
])('a warning in a text format shows its cause and no secret: %s', async (...lines) => {
  const shown = JSON.stringify((await historyOf({ a: lines })).otherWarnings);
  expect(shown).toMatch(/it failed.*the cause/);
  expect(shown).not.toContain('hunter2');
});

test('a flood of different warnings keeps the first and the most frequent', async () => {
  const word = (count: number) => [...String(count)].map((digit) => 'abcdefghij'[Number(digit)]).join('');
  const lines = Array.from({ length: 6000 }, (_, count) =>
    zap(count, 'warn', count > 2000 && count % 2 ? 'often' : word(count)),
  );
  const { otherWarnings } = await historyOf({ a: lines });
  expect(otherWarnings.length).toBeLessThanOrEqual(1000);
  expect(otherWarnings.slice(0, 2)).toMatchObject([{ message: 'often', count: 2000 }, { message: 'a' }]);
});

test('a journal shows its zone and its year by its own lines', async () => {
  const { events, summary } = await historyOf(
    {
      journal: [
        `Jan 08 04:00:00 cp1 etcd[7]: ${zap(0, 'info', 'a became leader at term 2')}`,
        'Jan 08 04:00:05 cp1 systemd[1]: etcd.service: Main process exited, code=killed, status=9/KILL',
      ],
    },
    { zone: 'America/Los_Angeles', nowMs: Date.parse('2030-06-01') },
  );
  expect(events.map(({ ts }) => ts)).toEqual([at(0), at(5)]);
  expect(summary.assumed).toEqual({ zone: null, years: [] });
});

test('the given year is that of the first line, in any language', async () => {
  const lines = [
    'Dez 31 23:59:58 m1 etcd[7]: a became leader at term 2',
    '1月 01 00:00:05 m1 etcd[7]: a became leader at term 3',
  ];
  const { events } = await historyOf({ journal: lines }, { year: 2024 });
  expect(events.map(({ ts }) => ts)).toEqual(['2024-12-31T23:59:58.000Z', '2025-01-01T00:00:05.000Z']);
});

test.each(['vault', 'nomad', 'consul'])('the quiet rotated files of %s are no voters', async (night) => {
  const files = Object.entries(recorded(night).files);
  const quiet = (day: number) => [`2027-01-0${day}T10:00:00.000Z [INFO]  agent: nothing happens`];
  const newest = Object.fromEntries(files.map(([member, lines]) => [`${member}/server.log`, lines]));
  const older = files.flatMap(([member]) => [1, 2].map((day) => [`${member}/server-179000000${day}.log`, quiet(day)]));
  const [alone, all] = [await historyOf(newest), await historyOf({ ...newest, ...Object.fromEntries(older) })];
  expect(all.summary.members).toEqual(alone.summary.members);
  expect(all.summary.withoutLeader).toEqual(alone.summary.withoutLeader);
});
