import { describe, expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { memberName, memberWord } from '../../src/base/member-id.js';
import { doctorText } from '../../src/cli/health/doctor.js';
import { statusScreen } from '../../src/cli/status/screen.js';
import { topScreen } from '../../src/cli/top/screen.js';
import { emptyState, seeCluster } from '../../src/cli/top/state.js';
import type { Cluster } from '../../src/clusters/model.js';
import { type AssessOptions, assess, diagnose, doctorError, outageOf } from '../../src/diagnosis/assess.js';
import { toHealthData } from '../../src/diagnosis/health.js';
import { toOkToStopData } from '../../src/diagnosis/ok-to-stop.js';
import { toWhatIfData, verdictText } from '../../src/diagnosis/what-if.js';
import type { Certificate, Finding, Member, Observation } from '../../src/model/observation.js';
import { parseCondition } from '../../src/operations/waiting/conditions.js';
import { plainStyle } from '../../src/output/style.js';
import { advice, cluster, idOf } from './neutral-cluster.js';

const now = new Date('2027-01-01T00:00:00Z');
const dayMs = 24 * 3_600_000;

const untold = { replicates: undefined, applied: undefined, commit: undefined, lag: undefined, version: undefined };
const refused = new RaftctlError('E_CONN_REFUSED', 'refused');
const timedOut = new RaftctlError('E_CONN_TIMEOUT', 'timed out');
const down: Partial<Member> = { ...untold, liveness: 'down', seenBy: 'port', error: refused };
const unknown: Partial<Member> = { ...untold, liveness: 'unknown', seenBy: 'nobody', error: timedOut };
const unasked: Partial<Member> = { ...untold, seenBy: 'port', address: undefined };
const leaderless = { leader: undefined, quorum: 'unknown' } as const;

const judged = (seen: Observation, options: AssessOptions = {}) => assess(seen, advice, { now, ...options });
const causes = (seen: Observation) => judged(seen).causes.map(({ what }) => what);
const stop = (seen: Observation, name: string, required = 0) => toOkToStopData(seen, advice, [idOf(name)], required);
const waited = (seen: Observation, text: string) => parseCondition(text).check(judged(seen), {} as Cluster);
const screen = (seen: Observation) =>
  statusScreen(judged(seen), { style: plainStyle, wide: false, hints: false, headers: true, width: 80 }).text();

test('a cluster with a proven quorum and live voters is healthy', async () => {
  expect(judged(cluster())).toMatchObject({ health: 'healthy', findings: [] });
  expect(toHealthData(judged(cluster())).verdict).toBe('healthy');
  expect(await waited(cluster(), 'leader')).toEqual({ met: true, detail: 'node a' });
  expect(stop(cluster(), 'a')).toMatchObject({
    ok: true,
    reasons: [expect.anything(), expect.stringMatching(/HAND OVER/)],
  });
});

describe('the quorum', () => {
  test('if lost, names the voters that must return, and only then the recovery', () => {
    const lost = judged(cluster({ b: down, c: down }, { leader: undefined, quorum: 'lost' }));
    expect(lost.findings[0]).toMatchObject({
      id: 'no-quorum',
      what: 'writes have stopped: 1 of 3 voters is reachable, 2 are needed',
      next: ['start b or c', 'RECOVER'],
    });
    expect([lost.health, outageOf(lost)?.code]).toEqual(['unavailable', 'E_NO_QUORUM']);
    expect(stop(lost.seen, 'b').reasons).toEqual(['writes have stopped already']);
  });

  test.each([
    ['only one voter is in reach', cluster({ b: unknown, c: unknown }, leaderless)],
    ['a leader is named, but not confirmed', cluster({}, { quorum: 'unknown' })],
    ['the list of members is not known', cluster({}, { ...leaderless, isPartial: true })],
    ['the majority runs out of reach', cluster({ b: unasked, c: unasked }, leaderless)],
  ])('cannot be told if %s, and no hint leads to a recovery', async (_, seen) => {
    const assessment = judged(seen);
    expect(assessment.findings[0]?.what).toMatch(/^cannot tell whether writes continue: /);
    expect([assessment.health, outageOf(assessment)?.exitCode]).toEqual(['unavailable', 6]);
    expect(JSON.stringify(diagnose(assessment))).not.toMatch(/RECOVER|REPLACE|have stopped/);
    expect(await screen(seen)).toContain('HEALTH  unknown');
    expect(await screen(seen)).not.toContain('have stopped');
    expect(stop(seen, 'c')).toMatchObject({ ok: false, reasons: [expect.stringMatching(/^cannot tell/)] });
    for (const condition of ['leader', 'healthy', 'tolerance=0', 'config=stable', 'node=a:ready']) {
      expect([condition, (await waited(seen, condition)).met]).toEqual([condition, false]);
    }
  });

  test('no member is called absent if the list of members is not known', async () => {
    const seen = cluster({}, { ...leaderless, isPartial: true });
    const text = expect.stringMatching(/^cannot tell/);
    expect(stop(seen, 'd')).toMatchObject({ ok: false, reasons: [text], toleratesThen: null });
    expect(() => toWhatIfData(seen, { down: ['d'] })).toThrow(expect.objectContaining({ message: text, exitCode: 5 }));
    for (const condition of ['node=d:ready', 'version=1.0', 'index>=1@all'])
      expect(await waited(seen, condition)).toEqual({ met: false, detail: text });
  });

  test('is known to be missing if a majority answers and has no leader', () => {
    const assessment = judged(cluster({}, leaderless));
    expect(assessment.causes.map(({ what }) => what)).toEqual([
      'writes have stopped: enough voters run, but they have not agreed on a leader',
    ]);
    expect(outageOf(assessment)?.code).toBe('E_NO_LEADER');
  });

  test('can have a cause that only the kind knows', () => {
    const outage = { what: 'b and c are sealed', next: ['UNSEAL'] };
    const [first] = judged(cluster({}, { leader: undefined, quorum: 'lost', outage })).findings;
    expect(first).toMatchObject({ what: 'writes have stopped: b and c are sealed', next: ['UNSEAL'] });
  });

  test('if proven, has not stopped writes, although the followers reach only the leader', async () => {
    const seen = cluster({ b: { unreached: [idOf('c')] }, c: { unreached: [idOf('b')] } });
    expect(judged(seen).health).toBe('degraded');
    expect(causes(seen)).toEqual(['b and c do not hear each other', 'one more voter failure (a) stops writes']);
    expect(await screen(seen)).not.toContain('have stopped');
    expect([stop(seen, 'a').ok, stop(seen, 'b').ok]).toEqual([false, true]);
  });

  test('if proven, holds although only the leader is in reach', async () => {
    const seen = cluster({ b: unknown, c: unknown });
    const assessment = judged(seen);
    expect(assessment).toMatchObject({ health: 'degraded', data: { quorum: { available: true, tolerates: 0 } } });
    expect([outageOf(assessment), doctorError(diagnose(assessment))]).toEqual([undefined, undefined]);
    expect(await screen(seen)).toContain('live 1, unknown 2 -> tolerates at least 0 more failures');
    expect((await waited(seen, 'leader')).met).toBe(true);
  });
});

describe('a voter of unknown liveness', () => {
  const seen = cluster({ c: unknown });

  test('is neither down nor fine', () => {
    expect(judged(seen).health).toBe('degraded');
    expect(causes(seen)).toEqual(['cannot tell whether c runs (timed out)']);
    expect(judged(seen, { requireTolerance: 1 }).findings.at(-1)?.what).toBe(
      'tolerates at least 0 failures, 1 required',
    );
  });

  test('is not counted on for a stop', () => {
    expect(stop(seen, 'b').reasons).toEqual([
      'cannot tell: a majority would need c, and nothing shows whether it runs',
    ]);
    expect(stop(seen, 'c').ok).toBe(true);
    const five = cluster({ d: {}, e: unknown });
    expect(stop(five, 'b')).toMatchObject({
      ok: true,
      reasons: ['the cluster would tolerate at least 0 more failures'],
    });
    expect(stop(five, 'b', 1)).toMatchObject({ ok: false, reasons: [expect.stringMatching(/^cannot tell/)] });
  });

  test('counts as down in a simulation, which says so', () => {
    expect(toWhatIfData(seen, {}).assume).toEqual(['c down (not known, so this is the worst case)']);
  });

  test('does not make a simulation say that writes stop', () => {
    expect(verdictText(toWhatIfData(seen, { down: [idOf('b')] }))).toMatch(/^CANNOT TELL/);
    expect(verdictText(toWhatIfData(seen, { down: [idOf('a'), idOf('b')] }))).toBe('WRITES STOP');
  });

  test('changes no verdict if it is a learner', () => {
    const assessment = judged(cluster({ d: { ...unknown, role: 'learner' } }));
    expect([assessment.health, toHealthData(assessment).verdict]).toEqual(['healthy', 'healthy']);
    expect(assessment.causes).toMatchObject([{ id: 'unknown-liveness' }]);
  });
});

describe('a member', () => {
  test('that is down is critical, and gets the advice of its kind', () => {
    const { health, causes: found } = judged(cluster({ c: down }));
    expect([health, found[0]]).toMatchObject(['degraded', { severity: 'acts-now', next: ['START c', 'REPLACE c'] }]);
    expect(found[1]?.next).toEqual(['raftctl what-if --down a']);
    expect(stop(cluster({ c: down }), 'b').reasons).toEqual(['without b there is no majority']);
  });

  test('that runs and refuses this client still counts', () => {
    const seen = cluster({ c: { ...untold, seenBy: 'leader', error: refused } });
    expect(causes(seen)).toEqual(['c runs, but does not serve this client (refused)']);
    expect(stop(seen, 'b').ok).toBe(true);
  });

  test('that runs and has no known address is no fault, and its lag is not taken for 0', async () => {
    const seen = cluster({ a: { lastEntry: { term: 2, index: 40 } }, b: unasked, c: unasked });
    const health = toHealthData(judged(seen));
    expect([judged(seen).findings, health.verdict]).toEqual([[], 'healthy']);
    expect(health.checks.find(({ id }) => id === 'replication')?.status).toBe('unknown');
    expect(health.checks.find(({ id }) => id === 'members')?.message).toBe('all 3 run');
    expect(stop(seen, 'a').ok).toBe(true);
    for (const condition of ['node=b:ready', 'node=b:caught-up', 'index>=0@all', 'version=1.0']) {
      expect([condition, (await waited(seen, condition)).met]).toEqual([condition, false]);
    }
  });

  test('that does not replicate counts for no majority', () => {
    const seen = cluster({ c: { replicates: false, lag: 5000 } });
    expect(causes(seen)[0]).toBe('c runs, but does not replicate from the leader a');
    expect(causes(seen).join()).not.toContain('lags');
    expect(stop(seen, 'b').reasons[0]).toContain('node c runs, but does not count');
  });

  test('that lags fails cluster health, but does not block wait healthy', () => {
    const assessment = judged(cluster({ c: { lag: 11 } }), { maxLag: 10 });
    expect([assessment.health, toHealthData(assessment).verdict]).toEqual(['healthy', 'degraded']);
    expect(judged(cluster({ c: { lag: 10 } }), { maxLag: 10 }).findings).toEqual([]);
  });

  test('with untrusted data is critical, and no majority may rest on it', () => {
    const seen = cluster({ c: { dataProblem: 'it differs' } });
    expect(judged(seen)).toMatchObject({ health: 'degraded', causes: [{ id: 'data-problem', next: ['REPLACE c'] }] });
    expect([stop(seen, 'b').ok, stop(seen, 'c').ok]).toEqual([false, true]);
  });

  test('that might not come back may not stop', () => {
    const seen = cluster({ c: { restartProblem: 'its key is gone' } });
    expect(stop(seen, 'c').reasons).toEqual(['node c might not come back after a restart: its key is gone']);
    expect(stop(seen, 'b').ok).toBe(true);
  });
});

describe('the size of a cluster', () => {
  test('is reported if it is even, unless it is about to change', () => {
    expect(judged(cluster({ d: {} })).findings).toMatchObject([{ next: ['GROW', 'or: raftctl member remove d'] }]);
    expect(judged(cluster({ d: { role: 'learner' } })).findings).toEqual([]);
  });

  test('degrades it if automation has shrunk it', () => {
    const shrunk = judged(cluster({}, { automation: { votersExpected: 5, removesDead: true } }));
    expect(shrunk).toMatchObject({
      health: 'degraded',
      causes: [{ what: 'the cluster has 3 voters, but was set up for 5' }],
    });
    expect(judged(cluster({}, { automation: { votersExpected: 3 } })).findings).toEqual([]);
  });
});

test('a member that may hang is not said to lack an address', () => {
  const step = (mayHang: boolean) => judged(cluster({ c: { ...unknown, mayHang } })).causes[0]?.next?.[0];
  expect([step(true), step(false)]).toEqual([expect.stringMatching(/^c may hang/), expect.stringMatching(/^add an/)]);
});

test('a shrunk cluster is told to grow only with a quorum, and only beyond its learners', () => {
  const steps = (votersExpected: number, whole = {}) =>
    judged(cluster({ d: { role: 'learner' } }, { automation: { votersExpected }, ...whole })).findings.find(
      ({ id }) => id === 'shrunk',
    )?.next;
  const wait = 'wait for the promotion of d: raftctl wait healthy';
  expect([steps(4), steps(5), steps(5, leaderless)]).toEqual([[wait], [wait, 'GROW'], []]);
});

test('different versions are reported, and an unknown one is not different', () => {
  expect(causes(cluster({ c: { version: '1.1' } }))).toEqual(['the nodes run different versions: 1.0, 1.1']);
  expect(causes(cluster({ c: { version: undefined } }))).toEqual([]);
});

describe('a certificate', () => {
  const ending = (use: Certificate['use'], days: number) => ({ use, subject: 'CN=x', endsMs: +now + days * dayMs });

  test.each([
    ['server', 15, 'healthy', undefined],
    ['server', 2, 'healthy', /^the certificate of b expires in/],
    ['peer', 2, 'healthy', /^the peer certificate of b expires in/],
    ['authority', 2, 'healthy', /^the certificate of the CA CN=x expires in/],
    ['server', -2, 'degraded', /^the certificate of b expired/],
    ['peer', -2, 'degraded', /^the peer certificate of b expired/],
    ['authority', -2, 'degraded', /^the certificate of the CA CN=x expired/],
  ] as const)('of the use %s that ends in %i days leaves the cluster %s', (use, days, health, words) => {
    const assessment = judged(cluster({ b: { certificates: [ending(use, days)] } }));
    const severity = days < 0 ? 'acts-now' : 'warning';
    const next = [`RENEW ${use}`, expect.stringContaining('raftctl certs check')];
    const expected = words ? [{ what: expect.stringMatching(words), severity, next }] : [];
    expect(assessment).toMatchObject({ health, findings: expected });
    expect(toHealthData(assessment).verdict).toBe(health);
  });

  test('of an authority is reported once, and that of this client too', () => {
    const certificates = [ending('authority', 2)];
    const own = { certificates: [...certificates, ending('client', 1)] };
    expect(judged(cluster({ a: { certificates }, b: { certificates } }, own)).findings).toMatchObject([
      { what: expect.stringMatching(/^your client certificate expires/) },
      { nodes: [idOf('a'), idOf('b')] },
    ]);
  });

  test('that is not valid yet is critical', () => {
    const certificates = [{ ...ending('peer', 99), startsMs: +now + dayMs }];
    expect(judged(cluster({ b: { certificates } })).findings).toMatchObject([{ severity: 'acts-now' }]);
  });
});

test('a finding of the kind hides a general one, or takes its place', () => {
  const sealed: Finding = { id: 'sealed', code: 'W_SEALED', severity: 'acts-now', what: 'sealed', nodes: [idOf('c')] };
  const codes = (own: Partial<Finding>) => {
    const assessment = judged(cluster({ c: { replicates: false } }, { findings: [{ ...sealed, ...own }] }));
    return [assessment.findings, assessment.causes].map((list) => list.some(({ code }) => code === 'W_SILENT'));
  };
  expect(codes({})).toEqual([true, true]);
  expect(codes({ explains: ['W_SILENT'] })).toEqual([true, false]);
  expect(codes({ replaces: ['W_SILENT'] })).toEqual([false, false]);
});

test('a check that could not run is listed, and changes no verdict', async () => {
  const notChecked = [{ check: 'peer certificate of b', reason: 'the port is closed' }];
  const seen = cluster({}, { notChecked });
  const assessment = judged(seen);
  expect(toHealthData(assessment)).toMatchObject({ verdict: 'healthy', notChecked });
  expect(stop(seen, 'b')).toMatchObject({ ok: true, notChecked });
  expect(doctorText(diagnose(assessment), plainStyle, 80)).toContain('peer certificate of b: the port is closed');
  expect(await screen(seen)).toContain('not checked: peer certificate of b: see raftctl doctor');
});

test('a command for another machine stays on one line, so that it can be copied', () => {
  const command = `echo '${'x '.repeat(50)}' > peers.json`;
  const outage = { what: 'lost', next: [`on a: ${command}`, `on b: ${command}`] };
  const text = doctorText(diagnose(judged(cluster({}, { quorum: 'lost', outage }))), plainStyle, 80);
  expect(text.split(command)).toHaveLength(3);
});

describe('ids of text', () => {
  test('give way to names in tables, which have only the columns that the kind can fill', async () => {
    expect(await screen(cluster({ b: unasked, c: down }))).toMatchSnapshot();
    const frame = topScreen(seeCluster(emptyState, judged(cluster())), now, {
      width: 80,
      height: 12,
      unicode: false,
      style: plainStyle,
    });
    expect(frame.slice(2, 6)).toMatchSnapshot();
  });

  test.each([
    ['web-1', 'web-1', 'x1'],
    ['twin', 'x1', 'x1'],
    ['a b', 'x1', 'x1'],
    ['-h', 'x1', 'x1'],
    ['12', 'x1', 'x1'],
    ['x2', 'x1', 'x1'],
    ['', "'$(x)'", '$(x)'],
  ])('with the name "%s" are typed as %s', (name, word, id) => {
    const members = [
      { id, name },
      { id: 'x2', name: 'twin' },
    ];
    expect([memberWord(id, members), memberName(id, members)]).toEqual([word, word]);
  });
});
