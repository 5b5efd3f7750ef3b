import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { assess } from '../../src/cli/findings/assess.js';
import type { ClusterView } from '../../src/client/index.js';
import { ofRunningNode } from '../../src/client/routing/no-leader.js';
import { ChangePhase, ChangeRecord } from '../../src/gen/raftctl/v1/member.js';
import { link, saying, steady } from './views.js';

const dayMs = 24 * 3_600_000;
const nowMs = Date.parse('2026-09-15T10:00:00Z');

/** Every node that answers has a certificate for 20 more days, and a clock that is `aheadMs` ahead of the client's. */
function underTls(view: ClusterView, aheadMs: number): ClusterView {
  for (const { status } of view.nodes) if (status) status.certificateEndsMs = nowMs + 20 * dayMs;
  return { ...view, nodes: view.nodes.map((node) => ({ ...node, clockAheadMs: node.status && aheadMs })) };
}

test('a client whose clock is ahead reports no expiring certificate and no stuck change', () => {
  const times = { startedMs: nowMs - 4000, updatedMs: nowMs - 1000 };
  const change = ChangeRecord.fromPartial({ id: 'ab12', phase: ChangePhase.CATCHING_UP, ...times });
  const view = underTls(saying(steady(), 1, { runningChange: 'ab12', change }), -30 * dayMs);
  expect(assess(view, { now: new Date(nowMs + 30 * dayMs) }).findings).toMatchObject([
    { code: 'W_CHANGE', what: expect.stringContaining('has been running for 4.0s') },
  ]);
});

test('the followers tell the wrong clock of a leader that refuses this client', () => {
  const links = [link(1, { clockOffsetMs: -600_000 })];
  const view = [2, 3, 4].reduce((sight, id) => saying(sight, id, { links }), steady());
  const refusing = { status: undefined, error: new RaftctlError('E_CONN_REFUSED', 'closed') };
  const nodes = view.nodes.map((node) => (node.id === 1 ? { ...node, ...refusing } : node));
  const [first] = assess(underTls({ ...view, nodes, leader: undefined }, 0), { now: new Date(nowMs) }).findings;
  expect(first).toMatchObject({
    severity: 'acts-now',
    what: 'the clock of n1 is 10m00s behind the others',
    next: ['let NTP set the clock of n1', expect.stringContaining('stop n1')],
  });
});

test('a client is not asked for another certificate if only one node hangs up', () => {
  const error = new RaftctlError('E_CONN_REFUSED', 'n1:7400 closed the connection at once', { hint: 'give one' });
  expect(ofRunningNode('n1', error).hint).toBe(
    'other nodes accept this client: see the log of n1, and check its clock',
  );
});
