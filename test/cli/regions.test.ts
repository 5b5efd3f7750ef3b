import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { startAdvice } from '../../src/base/lost-quorum.js';
import type { ClusterView } from '../../src/client/index.js';
import { explainAbsence } from '../../src/client/routing/no-leader.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import { outageOf } from '../../src/diagnosis/assess.js';
import { ChangePhase, ChangeRecord, Member } from '../../src/gen/raftctl/v1/member.js';
import { parseZonedAddress } from '../../src/input/values.js';
import { leaderless, link, oneDown, steady } from './views.js';

const found = (view: ClusterView) => assessNodes(view).findings.map(({ what }) => what);

test('an address may end with a zone', () => {
  expect(parseZonedAddress('1=[::1]:7400@eu-west')).toEqual({ node: '1', address: '[::1]:7400', zone: 'eu-west' });
  expect(parseZonedAddress('1=n1:7400')).toEqual({ node: '1', address: 'n1:7400' });
  expect(parseZonedAddress('1=n1:7400@aws://eu').zone).toBe('aws://eu');
  expect(() => parseZonedAddress('1=n1:7400@')).toThrow('has no zone');
});

test.each([
  ['-west', 'must not begin with a dash'],
  ['none', 'must not be "none"'],
  ['we\tst', 'must not have control characters'],
])('a new member cannot get the zone %j', (zone, problem) => {
  expect(() => parseZonedAddress(`1=n1:7400@${zone}`)).toThrow(`a zone ${problem}`);
});

test.each([
  { preferredZone: 'b' },
  { preferredZone: 'b', zoneReturnMs: 43_000 },
  { preferredZone: 'b', transferee: 3 },
  { preferredZone: 'b', pinned: true },
  { preferredZone: 'c' },
])('status says why the leader is elsewhere: %j', (status) => {
  const view = steady();
  Object.assign(view.leader!, status);
  expect(found(view)).toMatchSnapshot();
});

test('doctor does not suggest a hand-over to a zone that lags', () => {
  const view = steady();
  view.leader!.preferredZone = 'b';
  for (const peer of view.leader!.progress) if (peer.id !== 1) peer.match = 1500;
  expect(assessNodes(view).findings.find(({ id }) => id === 'leader-zone')).toMatchObject({
    what: expect.stringContaining('once a voter there keeps up with the writes'),
    next: ['raftctl progress --watch'],
  });
});

test('doctor suggests a voter for an empty preferred zone before it suggests ending the preference', () => {
  const view = steady();
  view.leader!.preferredZone = 'c';
  const [, , third] = view.nodes;
  delete third!.member!.zone;
  expect(assessNodes(view).findings[0]?.next).toMatchSnapshot();
});

test('status names a broken link that keeps the leader elsewhere', () => {
  const view = steady();
  view.leader!.preferredZone = 'b';
  view.nodes[1]!.status!.links = [{ ...view.leader!.links[0]!, id: 3, connected: false, error: 'no answer' }];
  expect(found(view)).toMatchSnapshot();
});

test('doctor advises the return from a chosen leader only after a broken link is repaired', () => {
  const view = steady();
  Object.assign(view.leader!, { preferredZone: 'b', pinned: true });
  const advice = () => assessNodes(view).findings.find(({ id }) => id === 'leader-zone')?.next;
  expect(advice()).toEqual(['raftctl leader prefer b']);
  view.nodes[1]!.status!.links = [link(3, { connected: false })];
  expect(advice()).toEqual(['after the repair: raftctl leader prefer b']);
});

test('status says that the preferred zone is too far away, until its voter has a longer timeout', () => {
  const view = steady();
  view.leader!.preferredZone = 'b';
  const link = { ...view.leader!.links[0]!, baseRttMs: 1200 };
  view.nodes[2]!.status!.links = [1, 2].map((id) => ({ ...link, id }));
  expect(found(view).join('\n')).toMatchSnapshot();
  view.nodes[2]!.status!.electionTimeoutMs = 3000;
  expect(found(view).join('\n')).toMatchSnapshot();
});

test('status reports an unfinished change of the tick', () => {
  const view = steady();
  Object.assign(view.nodes[0]!.status!, { tickMs: 300, electionTimeoutMs: 3000 });
  Object.assign(view.nodes[1]!.status!, { tickMs: 100, electionTimeoutMs: 1000 });
  expect(found(view)).toMatchSnapshot();
});

test('a cut between two followers is reported although this client reaches only one of them', () => {
  const view = steady();
  const link = { ...view.leader!.links[0]!, id: 3, connected: false, error: 'no answer' };
  view.nodes[1]!.status!.links = [link];
  const hidden = { status: undefined, error: new RaftctlError('E_CONN_TIMEOUT', 'no answer') };
  const nodes = view.nodes.map((node) => (node.id === 3 ? { ...node, ...hidden } : node));
  expect(found({ ...view, nodes })).toMatchSnapshot();
});

/** The finding about node 3, which only node 2 hears. The leader has not heard it for this long. */
function heardByFollower(lastSeenMs: number, change?: ChangeRecord) {
  const view = oneDown();
  view.leader!.change = change;
  view.leader!.links[1] = link(3, { connected: false, lastSeenMs });
  view.nodes[1]!.status!.links = [link(1), link(3), link(4)];
  const nodes = view.nodes.map((node) => ({ ...node, isRunning: true }));
  return assessNodes({ ...view, nodes }).findings.find(({ id }) => id === 'unreachable-node');
}

test('doctor does not advise starting or replacing a node that a follower hears', () => {
  expect(heardByFollower(7000)).toMatchSnapshot({ evidence: ['it answers n2'] });
});

test('doctor suggests no transfer that a running change forbids', () => {
  const change = ChangeRecord.create({ id: 'ab12', phase: ChangePhase.JOINT });
  expect(heardByFollower(7000, change)?.next).toMatchSnapshot();
});

test('a learner that has lost the leader is critical, also if this client does not reach the leader', () => {
  const view = steady();
  view.nodes[1]!.status!.links = [link(1)];
  view.nodes[3]!.status!.links = [link(1, { connected: false })];
  const hidden = { status: undefined, error: new RaftctlError('E_CONN_TIMEOUT', 'no answer') };
  const nodes = view.nodes.map((node) => (node.id === 1 ? { ...node, ...hidden } : node));
  const [first] = assessNodes({ ...view, nodes, leader: undefined }).findings;
  expect(first).toMatchSnapshot({ severity: 'acts-now' });
});

test('a node that has just stopped is not said to run because a follower has not noticed it yet', () => {
  expect(heardByFollower(1200)?.next?.[0]).toMatch(/^start n3/);
});

test('if the leader is hidden from this client, a voter that does not follow it is not live', () => {
  const view = steady();
  const link = { ...view.leader!.links[0]!, id: 1 };
  view.nodes[1]!.status!.links = [link];
  Object.assign(view.nodes[2]!.status!, { leader: 0, links: [{ ...link, connected: false, error: 'no answer' }] });
  const hidden = { status: undefined, error: new RaftctlError('E_CONN_TIMEOUT', 'no answer') };
  const nodes = view.nodes.map((node) => (node.id === 1 ? { ...node, ...hidden } : node));
  const fromAfar = { ...view, nodes, leader: undefined };
  expect(assessNodes(fromAfar).data.quorum).toMatchObject({ available: true, tolerates: 0 });
  expect(found(fromAfar)).toMatchSnapshot();
});

test('a hidden leader without a majority is an outage, and not only a refusal of this client', () => {
  const view = steady();
  const absence = new RaftctlError('E_PERMISSION', 'n1 leads, but does not serve this client');
  for (const { status } of view.nodes.slice(1, 3)) status!.leader = 0;
  const nodes = view.nodes.map((node) => (node.id === 1 ? { ...node, status: undefined } : node));
  expect(outageOf(assessNodes({ ...view, nodes, leader: undefined, absence }))?.exitCode).toBe(6);
});

test('without a leader, a voter that runs with an empty data directory is not live', () => {
  const view = leaderless();
  const nodes = view.nodes.map((node) => (node.id === 2 ? { ...node, isRunning: true } : node));
  const strangers = [{ id: 2, address: '10.0.0.2:7400', clusterId: '', incarnation: 0 }];
  expect(assessNodes({ ...view, nodes }).data.quorum.available).toBe(true);
  expect(assessNodes({ ...view, nodes, strangers }).data.quorum.available).toBe(false);
});

test.each(['E_CONN_TIMEOUT', 'E_CONN_REFUSED'] as const)(
  'voters without a zone that fail with %s may be cut off, says the doctor',
  (code) => {
    const view = leaderless();
    const error = new RaftctlError(code, 'failed');
    const nodes = view.nodes.map((node) => ({ ...node, member: undefined, ...(!node.status && { error }) }));
    const next = assessNodes({ ...view, nodes }).findings[0]?.next?.join('\n');
    expect(next).toMatch(/^the network may be cut/);
    expect(next).not.toContain('raftctl recover');
  },
);

test('the advice says how many nodes a majority lacks', () => {
  expect(startAdvice([{ names: ['n1', 'n2', 'n3', 'n4'], count: 2 }])).toMatchSnapshot();
  expect(startAdvice([{ names: ['n1', 'n2'], count: 2 }])).toMatchSnapshot();
});

test('doctor does not advise a rolling restart while it would stop writes', () => {
  const view = oneDown();
  view.leader!.links[0]!.baseRttMs = 240;
  const finding = assessNodes(view).findings.find(({ id }) => id === 'short-timeout');
  expect(finding?.next?.[0]).toMatch(/^once all voters are live, restart the nodes/);
});

test('doctor does not postpone a longer tick if the timeout keeps the live voters from electing a leader', () => {
  const view = oneDown();
  view.leader!.links[0]!.baseRttMs = 2400;
  const finding = assessNodes({ ...view, leader: undefined, ledBy: undefined }).findings.find(
    ({ id }) => id === 'short-timeout',
  );
  expect(finding?.next?.[0]).toMatch(/^if no leader is elected, restart the nodes/);
});

test('doctor advises a restart only for the voters whose timeout is too short', () => {
  const view = steady();
  view.leader!.links[0]!.baseRttMs = 240;
  const advice = () => assessNodes(view).findings.find(({ id }) => id === 'short-timeout')?.next;
  const values = 'with the values of n3: --tick 300ms --election-ticks 10';
  Object.assign(view.nodes[2]!.status!, { tickMs: 300, electionTimeoutMs: 3000 });
  expect(advice()).toEqual([`restart n1, n2 one at a time ${values}`]);
  Object.assign(view.nodes[1]!.status!, { tickMs: 400, electionTimeoutMs: 4000 });
  expect(advice()).toEqual([`restart n1 ${values}`]);
});

test('doctor does not base a new tick on a line that a snapshot may fill', () => {
  const view = steady();
  view.leader!.links[0]!.baseRttMs = 800;
  view.leader!.progress[3]!.snapshotBytesSent = 262_144;
  const finding = assessNodes(view).findings.find(({ id }) => id === 'short-timeout');
  expect(finding?.next?.[0]).toMatch(/^if this lasts beyond the running snapshot, restart the nodes/);
});

test('a leader with a wrong clock is named, and its followers are not', () => {
  const view = steady();
  const nodes = view.nodes.map((node) => ({ ...node, clockAheadMs: node.id === 1 ? 5000 : 0 }));
  expect(found({ ...view, nodes })).toMatchSnapshot();
});

test('a distant client judges the clocks by the pings of the leader', () => {
  const view = steady();
  for (const link of view.leader!.links) link.clockOffsetMs = link.id === 2 ? 700 : 0;
  const nodes = view.nodes.map((node) => ({ ...node, rttMs: 1500, clockAheadMs: node.id === 3 ? 700 : 0 }));
  expect(found({ ...view, nodes })).toMatchSnapshot();
});

test.each([
  ['E_CONN_TIMEOUT', '127.0.0', /^the network may be cut: .* start n2 or n3; only if/],
  ['E_DNS', '10.0.0', /^the network may be cut: .* start n2 or n3; only if/],
  ['E_CONN_REFUSED', '10.0.0', /^the network may be cut: .* start n2 or n3; only if/],
  ['E_CONN_REFUSED', '127.0.0', /^start n2 or n3; quorum lost/],
] as const)('the hint for a majority without zones that fails with %s at %s.N', (code, subnet, hint) => {
  const members = [1, 2, 3].map((id) => Member.create({ id, name: `n${id}`, address: `${subnet}.${id}:7400` }));
  const status = { ...leaderless().nodes[0]!.status!, members };
  const probes = members.map(({ id, address }) =>
    id === 1
      ? { address, status, rttMs: 1, clockAheadMs: 0, isForeign: false }
      : { address, error: new RaftctlError(code, 'failed') },
  );
  expect(explainAbsence(probes, true).hint).toMatch(hint);
});

test('the hint is not to wait if the running voters do not reach each other', () => {
  const { nodes, leader } = steady();
  const cutOff = { leader: 0, links: leader!.links.map((link) => ({ ...link, connected: false })) };
  const probes = nodes.map(({ id, address }) => {
    const status = { ...leaderless().nodes[0]!.status!, ...cutOff, id };
    return { address, status, rttMs: 1, clockAheadMs: 0, isForeign: false };
  });
  expect(explainAbsence(probes, true)).toMatchObject({ code: 'E_NO_LEADER', hint: 'raftctl doctor' });
});

test('a running node that was not asked is not said to refuse this client', () => {
  const view = steady();
  const nodes = view.nodes.map((node) => (node.id === 2 ? { ...node, status: undefined, error: undefined } : node));
  expect(found({ ...view, nodes })).toMatchSnapshot();
});

test('doctor advises repeating an interrupted bootstrap, and no recovery', () => {
  const empty = { clusterId: '', incarnation: 1, hasMissedBootstrap: true };
  const strangers = [2, 3].map((id) => ({ ...empty, id, address: `10.0.0.${id}:7400` }));
  const causes = assessNodes({ ...leaderless(), strangers }).causes.filter(({ nodes }) => nodes?.includes(2));
  expect(causes.map(({ id }) => id)).toEqual(['no-quorum', 'unfinished-bootstrap']);
  for (const { next } of causes) expect(next?.at(-1)).toMatch(/^repeat the bootstrap/);
});
