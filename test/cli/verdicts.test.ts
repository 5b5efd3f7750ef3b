import { expect, test } from 'vitest';
import { toCheckNetData } from '../../src/cli/measure/net-check.js';
import type { ClusterView, NodeStatus } from '../../src/client/index.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import { toHealthData } from '../../src/diagnosis/health.js';
import { PeerLink, SpaceStatus } from '../../src/gen/raftctl/v1/cluster.js';
import { SpaceLevel } from '../../src/gen/raftctl/v1/member.js';
import { link, okToStop, steady, whatIf } from './views.js';

// Scripts stop a node after a yes. Node 1 leads the voters 1, 2 and 3.

const stoppable = (view: ClusterView) => [1, 2, 3].filter((id) => okToStop(view, [id]).ok);
const statusOf = (view: ClusterView, id: number): NodeStatus => view.nodes[id - 1]!.status!;

/** The view of a client that does not reach these nodes. */
function hiding(view: ClusterView, ...ids: number[]): ClusterView {
  const nodes = view.nodes.map((node) => (ids.includes(node.id) ? { ...node, status: undefined } : node));
  return { ...view, nodes, leader: ids.includes(1) ? undefined : view.leader };
}

test.each([
  [{ drained: true }, 'n2 is drained'],
  [{ electionsPaused: true }, 'elections are paused on n2'],
])('cluster health names a voter that does not want to lead, and still passes: %o', (state, words) => {
  const view = steady();
  Object.assign(statusOf(view, 2), state);
  const { verdict, checks } = toHealthData(assessNodes(view));
  expect([verdict, checks[0]?.message]).toEqual(['healthy', expect.stringContaining(words)]);
});

test('a voter that has just stopped does not count, although the leader heard it a moment ago', () => {
  const view = steady();
  expect(stoppable(view)).toEqual([1, 2, 3]);
  view.leader!.links[1]!.connected = false;
  expect(stoppable(hiding(view, 3))).toEqual([3]);
});

test('a node may not stop if the majority would then need a link that keeps breaking', () => {
  const view = steady();
  view.leader!.links[1]!.flaps = 3;
  expect(stoppable(view)).toEqual([1, 3]);
  expect(okToStop(view, [2]).reasons).toMatchSnapshot();
  expect(whatIf(view, { down: [2] }).verdict).toBe('unsteady');
  expect(assessNodes(view)).toMatchObject({
    health: 'degraded',
    causes: [{ what: 'the link between n1 and n3 keeps breaking' }, { id: 'no-margin' }],
  });
  statusOf(view, 3).links = [link(1)];
  expect(toCheckNetData([view]).results).toContainEqual(expect.objectContaining({ name: 'links-lost', pass: false }));
});

test('writes that pass a link that keeps breaking have not stopped, and a dead node may be stopped', () => {
  const view = steady();
  view.leader!.links[0]!.connected = false;
  view.leader!.links[1]!.flaps = 3;
  expect(stoppable(hiding(view, 2))).toEqual([2]);
  expect(whatIf(hiding(view, 2), {})).toMatchObject({ verdict: 'unsteady', phases: [{ writes: true }] });
});

test('a node may not stop while it cannot use its new certificate, because it would not start again', () => {
  const view = steady();
  statusOf(view, 3).credentialsProblem = 'the certificate node-3.pem is not valid before 2027';
  expect(stoppable(view)).toEqual([1, 2]);
});

test('the leader may not stop while the followers do not reach each other', () => {
  const view = steady();
  statusOf(view, 2).links = [PeerLink.create({ id: 3, connected: false })];
  expect(stoppable(view)).toEqual([2, 3]);
  expect(assessNodes(view).data.quorum).toMatchObject({ tolerates: 0, minimalCuts: [[1], [2, 3]] });
});

test('a voter that is seconds behind does not count, however few entries it lacks', () => {
  const view = steady();
  Object.assign(view.leader!.progress[2]!, { match: 1990, farBehind: true });
  expect(stoppable(view)).toEqual([3]);
  expect(assessNodes(view)).toMatchObject({
    health: 'degraded',
    findings: [{ id: 'far-behind' }, { id: 'no-margin' }],
  });
});

test('a voter with a low disk acknowledges entries, but takes no writes as a leader', () => {
  const view = steady();
  const space = SpaceStatus.create({ level: SpaceLevel.LOW });
  for (const id of [2, 3]) statusOf(view, id).space = space;
  expect(stoppable(view)).toEqual([2, 3]);
  statusOf(view, 1).space = space;
  expect(whatIf(view, {}).verdict).toBe('writes-stop');
});

test('a hidden voter counts if the leader vouches for it, and not if the leader is hidden too', () => {
  expect(stoppable(hiding(steady(), 3))).toEqual([1, 2, 3]);
  const blind = hiding(steady(), 1, 3);
  expect(stoppable(blind)).toEqual([]);
  expect(whatIf(blind, {}).assume).toEqual([expect.stringContaining('n3 caught up')]);
});

test('while one voter is drained, no other may stop', () => {
  const view = steady();
  statusOf(view, 2).drained = true;
  expect(stoppable(view)).toEqual([2]);
});
