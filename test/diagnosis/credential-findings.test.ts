import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import type { ClusterView } from '../../src/client/index.js';
import { assessNodes } from '../../src/clusters/raftctl/diagnosis/advice.js';
import type { CredentialsSummary } from '../../src/gen/raftctl/v1/cluster.js';
import { leaderless, link, okToStop, saying, steady } from '../cli/views.js';

// Node 1 leads the voters 1, 2 and 3. Node 4 is a learner.

const before = { authorities: ['OLD'], issuers: ['OLD'], tokens: 'a1' };

/** A cluster in which node 3 has missed a step that the others have taken. */
function missedOnThree(taken: Partial<CredentialsSummary>): ClusterView {
  const withFiles = (view: ClusterView, id: number) =>
    saying(view, id, { credentials: id === 3 ? before : { ...before, ...taken } });
  return [1, 2, 3, 4].reduce(withFiles, steady());
}

/** The view of a client that gets an error from running nodes. */
function failing(ids: number[], error: RaftctlError, view = steady()): ClusterView {
  const nodes = view.nodes.map((node) =>
    ids.includes(node.id) ? { ...node, status: undefined, isRunning: true, error } : node,
  );
  return { ...view, nodes, leader: ids.includes(1) ? undefined : view.leader };
}

const expired = (id: number) => failing([id], new RaftctlError('E_TLS', 'certificate has expired'));

const stoppable = (view: ClusterView) => [1, 2, 3].filter((id) => okToStop(view, [id]).ok);

test('equal files draw no warning', () => {
  expect(assessNodes(missedOnThree({})).findings).toEqual([]);
});

test('a token file that was not copied to one node is reported', () => {
  expect(assessNodes(missedOnThree({ tokens: '' })).findings).toMatchObject([
    {
      id: 'different-tokens',
      evidence: ['n1, n2, n4: none', 'n3: a1'],
      next: [expect.stringContaining('copy'), expect.stringContaining('--client-tokens needs a restart')],
    },
  ]);
});

test('a CA file that was not copied to one node is reported, and restarts are still safe', () => {
  const view = missedOnThree({ authorities: ['NEW', 'OLD'] });
  expect(assessNodes(view).findings).toMatchObject([
    { id: 'different-authorities', evidence: ['n1, n2, n4: NEW, OLD', 'n3: OLD'] },
  ]);
  expect(stoppable(view)).toEqual([1, 2, 3]);
});

test('no node may restart once the others have certificates that one node does not trust', () => {
  expect(stoppable(missedOnThree({ authorities: ['NEW', 'OLD'], issuers: ['NEW'] }))).toEqual([]);
});

test('no node may restart while a member refuses this client, because its CA file is unknown', () => {
  const withTls = saying(steady(), 1, { certificateEndsMs: Date.parse('2999-01-01') });
  const hungUp = new RaftctlError('E_CONN_REFUSED', '10.0.0.3:7400 closed the connection at once');
  expect(stoppable(failing([3], hungUp, withTls))).toEqual([]);
});

test('a certificate of the old authority is reported before that authority is removed', () => {
  const authorities = ['NEW', 'OLD'];
  const view = saying(missedOnThree({ authorities, issuers: ['NEW'] }), 3, { credentials: { ...before, authorities } });
  expect(assessNodes(view).findings).toMatchObject([
    { id: 'different-issuers', evidence: ['n1, n2, n4: NEW', 'n3: OLD'] },
  ]);
});

test('a majority that refuses this client is not reported as an election', () => {
  const view = failing([2, 3], new RaftctlError('E_TLS', 'the server answers in plain text'), leaderless());
  expect(assessNodes(view).findings[0]?.what).toBe(
    'the leader is unknown: most voters run, but do not serve this client',
  );
});

test('voters that refuse each other’s certificates are not blamed on the network', () => {
  const links = [link(2, { connected: false, error: 'not secured: self-signed certificate' })];
  const view = { ...saying(steady(), 1, { links }), leader: undefined, ledBy: undefined };
  expect(assessNodes(view).findings[0]?.next?.[0]).toBe('compare their certificates and CA files');
});

test('a node with an expired certificate may not stop, and neither may those that would lose their links to it', () => {
  expect(stoppable(expired(2))).toEqual([]);
  expect(stoppable(saying(steady(), 2, { certificateEndsMs: 1000, wallClockMs: 2000 }))).toEqual([]);
  expect(okToStop(expired(2), [3]).reasons[0]).toContain('could not connect to n2, whose certificate has expired');
});

test('the advice for a majority with expired certificates is to renew them', () => {
  const view = failing([2, 3], new RaftctlError('E_TLS', 'certificate has expired'), leaderless());
  expect(assessNodes(view).findings[0]?.next).toEqual([
    'renew the certificates of n2, n3, or check the clock of this machine',
  ]);
});

test('a refused certificate is critical on the leader, and an expired one on any member', () => {
  const severityOf = (view: ClusterView) =>
    assessNodes(view).findings.find(({ id }) => id === 'unserved-here')?.severity;
  const refused = (id: number) => failing([id], new RaftctlError('E_TLS', 'self-signed certificate'));
  expect([refused(1), refused(2), expired(2)].map(severityOf)).toEqual(['acts-now', 'warning', 'acts-now']);
});

test('a rolling restart for a longer tick is not advised until an expired certificate is renewed', () => {
  const view = expired(3);
  view.leader!.links[0]!.baseRttMs = 240;
  const finding = assessNodes(view).findings.find(({ id }) => id === 'short-timeout');
  expect(finding?.next?.[0]).toMatch(/^once the certificates are in order, restart the nodes/);
});

test('a cluster without a leader is not said to be one failure away from stopping', () => {
  const view = failing([2], new RaftctlError('E_TLS', 'certificate has expired'), leaderless());
  expect(assessNodes(view).data.quorum).toMatchObject({ available: true, tolerates: 0 });
  expect(assessNodes(view).findings.map(({ id }) => id)).not.toContain('no-margin');
});

test('a node whose clock is before its certificate may not stop either', () => {
  const credentials = { ...before, certificateStartsMs: 2000 };
  expect(stoppable(saying(steady(), 2, { credentials, wallClockMs: 1000 }))).toEqual([1, 3]);
  expect(stoppable(saying(steady(), 2, { credentials, wallClockMs: 3000 }))).toEqual([1, 2, 3]);
});
