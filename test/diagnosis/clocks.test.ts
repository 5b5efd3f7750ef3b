import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import type { ClusterView } from '../../src/client/index.js';
import { ofRunningNode } from '../../src/client/routing/no-leader.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import { clusterTime } from '../../src/clusters/raftctl/diagnosis/clocks.js';
import { ChangePhase, ChangeRecord } from '../../src/gen/raftctl/v1/member.js';
import { link, oneDown, saying, steady } from '../cli/views.js';

const dayMs = 24 * 3_600_000;
const nowMs = Date.parse('2026-09-15T10:00:00Z');

/** Every node that answers has a certificate for 20 more days, and a clock that is `aheadMs` ahead of the client's. */
function underTls(view: ClusterView, aheadMs: number): ClusterView {
  for (const { status } of view.nodes) if (status) status.certificateEndsMs = nowMs + 20 * dayMs;
  return { ...view, nodes: view.nodes.map((node) => ({ ...node, clockAheadMs: node.status && aheadMs })) };
}

test('a client whose clock is ahead reports no stuck change', () => {
  const times = { startedMs: nowMs - 4000, updatedMs: nowMs - 1000 };
  const change = ChangeRecord.fromPartial({ id: 'ab12', phase: ChangePhase.CATCHING_UP, ...times });
  const view = underTls(saying(steady(), 1, { runningChange: 'ab12', change }), -3 * dayMs);
  expect(assessNodes(view, { now: new Date(nowMs + 3 * dayMs) }).findings).toMatchObject([
    { code: 'W_CHANGE', what: expect.stringContaining('has been running for 4.0s') },
  ]);
});

test('a certificate is judged by the later clock, and the warning says which one that is', () => {
  const [first] = assessNodes(underTls(steady(), -19 * dayMs), { now: new Date(nowMs + 19 * dayMs) }).findings;
  expect(first?.what).toBe('the certificate of n1 expires in 1d0h, by the clock of this machine');
});

/** The finding about the clock of a leader that refuses this client. */
function lockedOut(clockOffsetMs: number, cluster = steady()) {
  const links = [link(1, { clockOffsetMs })];
  const view = cluster.nodes
    .slice(1)
    .reduce((sight, { id, status }) => (status ? saying(sight, id, { links }) : sight), cluster);
  const refusing = { status: undefined, error: new RaftctlError('E_CONN_REFUSED', 'closed') };
  const nodes = view.nodes.map((node) => (node.id === 1 ? { ...node, ...refusing } : node));
  const { findings } = assessNodes(underTls({ ...view, nodes, leader: undefined }, 0), { now: new Date(nowMs) });
  return findings.find(({ code }) => code === 'W_CLOCK');
}

test('the followers tell the wrong clock of a leader that refuses this client', () => {
  expect(lockedOut(-600_000)).toMatchObject({
    severity: 'acts-now',
    what: 'the clock of n1 is 10m00s behind the others',
    next: ['let NTP set the clock of n1', expect.stringContaining('stop n1')],
  });
});

test('a stop of that leader is not suggested for a small skew, or if the majority needs it', () => {
  expect(lockedOut(-700)).toMatchObject({ severity: 'warning', next: ['let NTP set the clock of n1'] });
  expect(lockedOut(-600_000, oneDown())).toMatchObject({ severity: 'acts-now', next: ['let NTP set the clock of n1'] });
});

test('a client is not asked for another certificate if only one node hangs up', () => {
  const error = new RaftctlError('E_CONN_REFUSED', 'n1:7400 closed the connection at once', { hint: 'give one' });
  expect(ofRunningNode('n1', error).hint).toBe(
    'other nodes accept this client: compare the CA file, token file and clock of n1 with theirs',
  );
});

test('both clocks are suspects if only two nodes run, and they disagree', () => {
  const view = oneDown();
  const nodes = view.nodes
    .filter(({ id }) => id !== 4)
    .map((node) => (node.id === 1 ? { ...node, clockAheadMs: 600_000 } : node));
  expect(assessNodes({ ...view, nodes }).findings.find(({ code }) => code === 'W_CLOCK')).toMatchObject({
    what: 'the clock of n2 is 10m00s behind the leader’s',
    next: ['let NTP set the clock of n2 and of n1'],
  });
});

test('ages do not follow a leader that only one other voter contradicts', () => {
  const view = oneDown();
  const nodes = view.nodes.map((node) => (node.id === 1 ? { ...node, clockAheadMs: dayMs } : node));
  expect(clusterTime({ ...view, nodes }, new Date(nowMs)).getTime()).toBe(nowMs);
});

test('without a leader, a tie between two clocks names both', () => {
  const view = oneDown();
  const nodes = view.nodes
    .filter(({ id }) => id !== 4)
    .map((node) => (node.id === 2 ? { ...node, clockAheadMs: 60_000 } : node));
  const { findings } = assessNodes({ ...view, nodes, leader: undefined, ledBy: undefined });
  expect(findings.find(({ code }) => code === 'W_CLOCK')?.what).toBe('the clock of n1 is 1m00s behind that of n2');
});
