import { describe, expect, test } from 'vitest';
import { RaftctlError } from '../../../src/base/errors.js';
import { advice } from '../../../src/clusters/etcd/advice.js';
import type { Look, SeenMember } from '../../../src/clusters/etcd/look.js';
import { parseMetrics } from '../../../src/clusters/etcd/metrics.js';
import { toObservation } from '../../../src/clusters/etcd/observe.js';
import { type Status, toStatus } from '../../../src/clusters/etcd/status.js';
import { assess } from '../../../src/diagnosis/assess.js';
import { StatusResponse } from '../../../src/gen/wide/etcdserverpb/etcd.js';
import type { Certificate, Observation } from '../../../src/model/observation.js';

const nowMs = Date.parse('2030-01-01');
const dayMs = 86_400_000;
/** The ids differ only in their lowest bits. */
const idOf = (n: number) => `fffffffffffffff${n}`;

type Fault = Partial<Omit<SeenMember, 'status'>> & { readonly status?: Partial<Status> | null };

const linksTo = (...peers: number[]) => ({
  ...parseMetrics(''),
  links: peers.map((n) => ({ id: idOf(n), connected: true })),
});
const silent = (code: 'E_CONN_REFUSED' | 'E_CONN_TIMEOUT'): Fault => ({
  status: null,
  url: undefined,
  keepsUp: undefined,
  metrics: undefined,
  peerPorts: [{ url: 'http://h:2380', state: 'silent', certificates: [], problem: 'did not answer' }],
  error: new RaftctlError(code, 'no answer'),
});
const peerChain = (...certificates: Certificate[]): Fault => ({
  peerPorts: [{ url: 'https://h:2380', state: 'open', certificates }],
});

/** Three healthy members, led by infra1, with these differences. */
function observe(faults: Record<number, Fault>, others: Partial<Look> & { endpoints?: string[] } = {}): Observation {
  const healthy = { ...toStatus(StatusResponse.create()), leader: idOf(1), term: 2, commit: 5000, applied: 5000 };
  const members = [1, 2, 3].map((n): SeenMember => {
    const { status, ...fault } = faults[n] ?? {};
    return {
      id: idOf(n),
      name: `infra${n}`,
      peerUrls: [`http://h${n}:2380`],
      clientUrls: [`http://h${n}:2379`],
      isLearner: false,
      url: `http://h${n}:2379`,
      error: undefined,
      status: status === null ? undefined : { ...healthy, version: '3.6.1', quotaBytes: 1000, ...status },
      metrics: linksTo(1, 2, 3),
      keepsUp: true,
      peerPorts: [{ url: `http://h${n}:2380`, state: 'open', certificates: [] }],
      chain: [],
      ...fault,
    };
  });
  const divergence = { odd: [], samples: new Map(), undecided: [] };
  const survey = {
    clusterId: 'c',
    leader: members[0],
    sharedUrls: [],
    balancedUrls: [],
    strangers: [],
    hasTwin: false,
    skipsLoopback: false,
  };
  const look = { ...survey, members, divergence, hasQuorum: true, ...others };
  return toObservation(look, { endpoints: others.endpoints ?? [] }, nowMs);
}

function textsOf(seen: Observation): string[] {
  const { causes } = assess(seen, advice, { now: new Date(nowMs) });
  return causes.flatMap(({ severity, what, next }) => (severity === 'note' ? [] : `${what} -> ${next?.[0]}`));
}

describe('the findings about etcd', () => {
  test('a database at 80% causes no finding', () => {
    const seen = observe({ 3: { status: { dbBytes: 800, dbInUseBytes: 700 } } });
    expect(textsOf(seen)).toEqual([]);
    expect(seen.notChecked).toEqual([]);
  });

  test.each<[string, Fault]>([
    ['can be promoted -> raftctl member promote infra3', { isLearner: true, status: { applied: 4980 } }],
    ['infra3 lags 20 entries', { isLearner: true, status: { applied: 4980 }, keepsUp: false }],
    ['infra3 follows the leader, but completes no linearizable read', { keepsUp: false }],
    ['infra3 takes more than 80% of its quota', { status: { dbBytes: 801, dbInUseBytes: 800 } }],
    ['infra3 is mostly free space -> raftctl cluster maintain', { status: { dbBytes: 600, dbInUseBytes: 100 } }],
    ['infra3 has no leader in term 9, but infra1 leads in term 2', { status: { leader: undefined, term: 9 } }],
    ['CORRUPT for infra2', { status: { applied: 5001, alarms: [{ type: 'CORRUPT', member: idOf(2) }] } }],
    ['infra3 lags 4990 entries', { isLearner: true, status: { applied: 10 } }],
    ['different versions: 3.5.9, 3.6.1', { status: { version: '3.5.9' } }],
    ['the certificate of infra3 expires', { chain: [{ use: 'server', endsMs: nowMs + dayMs }] }],
    ['infra2 and infra3 do not hear each other', { metrics: linksTo(1) }],
    ['raftctl member update infra3 --address http://h3:2380', { peerUrls: ['http://h3:2379'] }],
    ['the client URL of infra3 has a peer port', { clientUrls: ['http://h3:2380'] }],
    ['2 members have the name infra2', { name: 'infra2' }],
    ['a downgrade to 3.5 is enabled', { status: { downgradesTo: '3.5.0' } }],
    [
      'http://h3:2380 refuses connections',
      { peerPorts: [{ url: 'http://h3:2380', state: 'refused', certificates: [] }] },
    ],
  ])('the only one is: %s', (text, fault) => {
    expect(textsOf(observe({ 3: fault }))).toEqual([expect.stringContaining(text)]);
  });

  test('name an endpoint that is a peer URL', () => {
    const seen = observe({}, { endpoints: ['http://h3:2380'] });
    expect(textsOf(seen)).toEqual([expect.stringContaining('is the peer URL of infra3 -> use http://h3:2379')]);
  });

  test('do not call a stalled leader a follower', () => {
    expect(textsOf(observe({ 1: { keepsUp: false } }))).toEqual([expect.stringContaining('infra1 leads, but')]);
  });

  test('do not believe a learner that the leader does not reach', () => {
    const seen = observe({ 1: { metrics: linksTo(2) }, 3: { isLearner: true } });
    expect(textsOf(seen)).toEqual([expect.stringContaining('infra3 has no leader in term 2')]);
  });

  test('leave out peer ports that a firewall refuses alike', () => {
    const port = {
      url: 'https://h:2380',
      state: 'refused',
      certificates: [],
      problem: 'refused the connection',
    } as const;
    const seen = observe({ 1: { peerPorts: [port] }, 2: { peerPorts: [port] }, 3: { peerPorts: [port] } });
    expect(textsOf(seen)).toEqual([]);
    expect(seen.notChecked).toMatchObject([{ check: 'peer URL and certificate of infra1, infra2, infra3' }]);
  });
});

describe('the quorum of etcd', () => {
  const alone = { status: { leader: undefined }, metrics: linksTo(), keepsUp: undefined };
  const noLeader = { leader: undefined, hasQuorum: false };

  test('is proven by a read, although nothing is known of the followers', () => {
    const seen = observe({ 1: { metrics: undefined }, 2: silent('E_CONN_TIMEOUT'), 3: silent('E_CONN_TIMEOUT') });
    expect(seen).toMatchObject({ quorum: 'proven', leader: { id: idOf(1) } });
    expect(seen.members.map(({ liveness }) => liveness)).toEqual(['live', 'unknown', 'unknown']);
  });

  test('is not lost because of timeouts alone', () => {
    const timedOut = silent('E_CONN_TIMEOUT');
    expect(observe({ 1: { ...alone, metrics: undefined }, 2: timedOut, 3: timedOut }, noLeader).quorum).toBe('unknown');
  });

  test('is not judged by a link that etcd still lists after a fresh cut', () => {
    const timedOut = silent('E_CONN_TIMEOUT');
    const follower = { status: { leader: idOf(1) }, metrics: linksTo(2), keepsUp: false };
    const seen = observe({ 1: timedOut, 2: timedOut, 3: follower }, { hasQuorum: false });
    expect(seen).toMatchObject({ quorum: 'unknown', leader: undefined });
    expect(seen.members.map(({ liveness }) => liveness)).toEqual(['down', 'unknown', 'live']);
    const steps = assess(seen, advice).findings.flatMap(({ next = [] }) => next);
    expect(steps[0]).toMatch(/^the network may be cut/);
    expect(steps.join()).not.toMatch(/member remove|advertise|restore/);
  });

  test.each([
    ['10.0.0', /^the network may be cut.*; only if their machines are destroyed: raftctl recover plan/],
    ['127.0.0', /^gone for good\? raftctl recover plan --lost \w+2,\w+3$/],
  ])('is lost if a majority refuses connections at %s.N', (subnet, steps) => {
    const refusing = (n: number) => ({ ...silent('E_CONN_REFUSED'), clientUrls: [`http://${subnet}.${n}:2379`] });
    const seen = observe({ 1: alone, 2: refusing(2), 3: refusing(3) }, noLeader);
    expect(seen.quorum).toBe('lost');
    expect(advice.recover(seen).join('; ')).toMatch(steps);
  });
});

describe('a restart of an etcd member', () => {
  const valid = { use: 'peer', startsMs: nowMs - dayMs, endsMs: nowMs + dayMs } as const;

  test.each<[string | undefined, Certificate[]]>([
    [undefined, [valid, { ...valid, use: 'authority' }]],
    ['its peer certificate has expired', [{ ...valid, endsMs: nowMs - 1 }]],
    ['its peer certificate is not valid yet', [{ ...valid, startsMs: nowMs + 1 }]],
    ['a CA of its peer certificate has expired', [valid, { use: 'authority', endsMs: nowMs - 1 }]],
  ])('has the problem: %s', (problem, chain) => {
    expect(observe({ 3: peerChain(...chain) }).members[2]?.restartProblem).toBe(problem);
  });

  test('needs the certificates of its peers too', () => {
    const { members } = observe({ 1: peerChain({ ...valid, endsMs: nowMs - 1 }) });
    expect(members[2]?.restartProblem).toBe('the peer certificate of infra1 has expired');
  });
});

test('NOSPACE points to the command that shows what fills the database', () => {
  const { findings } = observe({ 2: { status: { applied: 5001, alarms: [{ type: 'NOSPACE', member: idOf(2) }] } } });
  expect(findings.find(({ code }) => code === 'W_NO_SPACE')?.next).toContainEqual(expect.stringMatching(/kv usage$/));
});
