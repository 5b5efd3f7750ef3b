import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { standInFor } from '../../src/base/wide-ids.js';
import { type Metrics, parseMetrics } from '../../src/clusters/etcd/metrics.js';
import type { SurveyedMember } from '../../src/clusters/etcd/survey.js';
import { toView } from '../../src/clusters/etcd/view.js';
import { assess } from '../../src/diagnosis/assess.js';
import { StatusResponse } from '../../src/gen/etcdserverpb/etcd.js';

interface Fault {
  readonly member?: Partial<SurveyedMember>;
  readonly status?: Partial<StatusResponse>;
  readonly metrics?: Metrics | { certificateEndsMs: number };
  readonly leaderMetrics?: Metrics;
  readonly endpoints?: string[];
  readonly isStalled?: boolean;
  readonly isLeader?: boolean;
}

/** The findings about three members, of which infra3 has the fault. The ids differ only in their lowest bits. */
function findingsWith(fault: Fault): string[] {
  const idOf = (n: number) => `1844674407370955161${n}`;
  const leader = fault.isLeader ? 3 : 1;
  const healthy = {
    leader: idOf(leader),
    raftTerm: 2,
    raftIndex: 5000,
    raftAppliedIndex: 5000,
    version: '3.6.1',
    dbSizeQuota: 1000,
  };
  const members = [1, 2, 3].map((n) => ({
    id: standInFor(idOf(n)),
    name: `infra${n}`,
    peerUrls: [`http://h${n}:2380`],
    clientUrls: [`http://h${n}:2379`],
    isLearner: false,
    url: `http://h${n}:2379`,
    error: undefined,
    status: StatusResponse.create({ ...healthy, ...(n === 3 && fault.status) }),
    ...(n === 3 && fault.member),
  }));
  const metrics = [fault.leaderMetrics, undefined, { ...parseMetrics(''), ...fault.metrics }];
  const survey = { clusterId: 'c', members, leader: members[leader - 1], strangers: [], hasTwin: false };
  const view = toView(survey, metrics, { endpoints: fault.endpoints ?? [] }, fault.isStalled ? [members[2]!.id] : []);
  return assess(view).causes.flatMap(({ severity, what, next }) =>
    severity === 'note' ? [] : `${what} -> ${next?.[0]}`,
  );
}

const flushes = (fast: number) =>
  parseMetrics(
    Object.entries({ '0.001': fast, '0.256': fast, '0.512': 1000, '+Inf': 1000 })
      .map(([end, count]) => `etcd_disk_wal_fsync_duration_seconds_bucket{le="${end}"} ${count}`)
      .join('\n'),
  );

test.each([
  ['10.0.0', /^the network may be cut/],
  ['127.0.0', /^start infra2 or infra3|quorum lost/],
])('the first advice if a majority refuses connections at %s.N', (subnet, advice) => {
  const members = [1, 2, 3].map((id) => ({
    id,
    name: `infra${id}`,
    peerUrls: [`http://${subnet}.${id}:2380`],
    clientUrls: [`http://${subnet}.${id}:2379`],
    isLearner: false,
    url: `http://${subnet}.${id}:2379`,
    error: id === 1 ? undefined : new RaftctlError('E_CONN_REFUSED', 'refused'),
    status: id === 1 ? StatusResponse.create() : undefined,
  }));
  const survey = { clusterId: 'c', members, leader: undefined, strangers: [], hasTwin: false };
  const view = toView(survey, [], { endpoints: [] }, []);
  expect(view.absence?.hint).toMatch(advice);
  expect(assess(view).findings[0]?.next?.[0]).toMatch(advice);
});

test('a fresh cut is not blamed on the URLs, although etcd still lists a lost follower as connected', () => {
  const members = [1, 2, 3].map((id) => ({
    id,
    name: `infra${id}`,
    peerUrls: [`http://10.0.0.${id}:2380`],
    clientUrls: [`http://10.0.0.${id}:2379`],
    isLearner: false,
    url: id === 1 ? 'http://10.0.0.1:2379' : undefined,
    error: id === 1 ? undefined : new RaftctlError('E_CONN_TIMEOUT', 'no answer'),
    status: id === 1 ? StatusResponse.create({ leader: '3' }) : undefined,
  }));
  const links = [2, 3].map((id) => ({ id, connected: id === 2 }));
  const survey = { clusterId: 'c', members, leader: members[2], strangers: [], hasTwin: false };
  const { findings } = assess(toView(survey, [{ ...parseMetrics(''), links }], { endpoints: [] }));
  expect(findings[0]?.what).toContain('1 of 3 voters is reachable');
  expect(findings[0]?.next?.[0]).toMatch(/^the network may be cut/);
  expect(findings.flatMap(({ next = [] }) => next).join()).not.toMatch(/member remove|advertise/);
});

test('a few slow flushes and a database at 80% are no findings', () => {
  expect(findingsWith({ metrics: flushes(995), status: { dbSize: 800, dbSizeInUse: 700 } })).toEqual([]);
});

test.each<[string, Fault]>([
  ['can be promoted -> raftctl member promote infra3', { member: { isLearner: true } }],
  [
    'infra3 has no leader in term 2',
    {
      member: { isLearner: true },
      leaderMetrics: parseMetrics('etcd_network_active_peers{Local="a",Remote="fffffffffffffffd"} 0'),
    },
  ],
  ['infra3 lags 4990 entries', { member: { isLearner: true }, status: { raftAppliedIndex: 10 } }],
  ['infra3 takes more than 80% of its quota', { status: { dbSize: 801, dbSizeInUse: 800 } }],
  ['infra3 is mostly free space -> raftctl cluster maintain', { status: { dbSize: 600, dbSizeInUse: 100 } }],
  ['different versions: 3.5.9, 3.6.1', { status: { version: '3.5.9' } }],
  ['infra3 has no leader in term 9, but infra1 leads in term 2', { status: { leader: '0', raftTerm: 9 } }],
  [
    'CORRUPT for infra2',
    { status: { raftAppliedIndex: 5001, errors: ['memberID:18446744073709551612 alarm:CORRUPT '] } },
  ],
  ['the disk of infra3 is slow', { metrics: flushes(900) }],
  ['the certificate of infra3 expires', { metrics: { certificateEndsMs: Date.now() + 86_400_000 } }],
  ['raftctl member update infra3 --address http://h3:2380', { member: { peerUrls: ['http://h3:2379'] } }],
  ['the client URL of infra3 has a peer port', { member: { clientUrls: ['http://h3:2380'] } }],
  ['is the peer URL of infra3 -> use http://h3:2379', { endpoints: ['http://h3:2380'] }],
])('the only finding is: %s', (text, fault) => {
  expect(findingsWith(fault)).toEqual([expect.stringContaining(text)]);
});

test('a stalled leader is not called a follower', () => {
  expect(findingsWith({ isStalled: true, isLeader: true })).toEqual([expect.stringContaining('infra3 leads, but')]);
});

test('a voter that serves no read is stalled, and a learner that makes no progress is not ready', () => {
  expect(findingsWith({ isStalled: true })).toEqual([expect.stringContaining('completes no linearizable read')]);
  const learner = { member: { isLearner: true }, status: { raftAppliedIndex: 4980 } };
  expect(findingsWith(learner)).toEqual([expect.stringContaining('can be promoted')]);
  expect(findingsWith({ ...learner, isStalled: true })).toEqual([expect.stringContaining('lags 20 entries')]);
});

test('a broken link between two followers is found, even if only one of them has metrics', () => {
  const metrics = { ...parseMetrics(''), links: [{ id: standInFor('18446744073709551612'), connected: false }] };
  expect(findingsWith({ metrics })).toEqual([expect.stringContaining('do not hear each other')]);
});
