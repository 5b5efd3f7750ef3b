import { Metadata, status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { explainAbsence } from '../../src/client/routing/no-leader.js';
import { ConfState } from '../../src/gen/raft/v1/raft.js';
import { NodeStatus, PeerLink, Role } from '../../src/gen/raftctl/v1/cluster.js';
import { Member } from '../../src/gen/raftctl/v1/member.js';
import { disconnectError, fromStatus, timeoutError } from '../../src/rpc/status-error.js';

const members = [1, 2, 3].map((id) => Member.create({ id, name: `n${id}`, address: `10.0.0.${id}:7400` }));
const confState = ConfState.create({ voters: [1, 2, 3] });

/** A successful probe of node `id`. */
function answer(id: number, clusterId: string, incarnation: number) {
  const status = NodeStatus.create({ id, clusterId, incarnation, members, confState, role: Role.PRE_CANDIDATE });
  return { address: `10.0.0.${id}:7400`, status, rttMs: 1, clockAheadMs: undefined, isForeign: clusterId !== 'ours' };
}

/** A probe at `address` of node 1, which is listed by name, advertises an IP address, and has lost a link. */
function withTwoAddresses(address: string) {
  const probe = { ...answer(1, 'ours', 1), address };
  const links = [{ id: 2, connected: false }];
  Object.assign(probe.status, { address: 'n1.example:7400', saysAddress: '10.0.9.1:7400', links });
  return probe;
}

test('a voter of another cluster or incarnation is reported as up, with the reason', () => {
  const probes = [answer(1, 'ours', 2), answer(2, 'ours', 1), answer(3, 'theirs', 1)];
  expect(explainAbsence(probes, true)).toMatchObject({
    code: 'E_NO_QUORUM',
    facts: [
      'n1  10.0.0.1:7400  up, term 0, pre-candidate',
      'n2  10.0.0.2:7400  up, of incarnation 1: the cluster was recovered or restored since, and is at 2',
      'n3  10.0.0.3:7400  up as node 3, of cluster theirs',
    ],
  });
});

test('a voter that does not answer the client is listed with the node that hears it', () => {
  const first = answer(1, 'ours', 1);
  Object.assign(first.status, { links: [PeerLink.create({ id: 2, connected: true })] });
  const silent = members.slice(1).map(({ address }) => ({ address, error: timeoutError(address, 'no') }));
  expect(explainAbsence([first, ...silent], true).facts.slice(1)).toEqual([
    'n2  10.0.0.2:7400  no answer in time, but n1 hears it',
    'n3  10.0.0.3:7400  no answer in time',
  ]);
});

test('a second recovery is not suggested while a survivor has only missed the plan of the first', () => {
  const hintWith = (clusterId: string) => explainAbsence([answer(1, 'ours', 2), answer(2, clusterId, 1)], true).hint;
  expect(hintWith('ours')).toBe('enough voters run, but in different incarnations: raftctl doctor');
  expect(hintWith('theirs')).toContain('raftctl recover');
  const silent = { address: '10.0.0.3:7400', error: timeoutError('10.0.0.3:7400', 'no') };
  expect(explainAbsence([answer(1, 'ours', 2), answer(2, 'ours', 1), silent], true).hint).toBe(hintWith('ours'));
});

test('a voter that was last seen in a recovered copy is not to be started', () => {
  const asked = answer(1, 'ours', 1);
  asked.status.links = [PeerLink.create({ id: 3, laterIncarnation: 7 })];
  expect(explainAbsence([asked], true).hint).toMatch(/^start n2;/);
});

test('voters that an interrupted bootstrap has missed need the bootstrap, but wiped ones do not', () => {
  const first = answer(1, 'ours', 1);
  first.status.members = members.map((member) => ({ ...member, addedIndex: 1, hasVoted: true, instance: 'recorded' }));
  const withEmptyNodes = (instance: string) => {
    const empty = [2, 3].map((id) => ({
      ...answer(id, 'ours', 1),
      status: NodeStatus.create({ id, incarnation: 1, instance }),
    }));
    return explainAbsence([first, ...empty], true);
  };
  expect(withEmptyNodes('recorded').hint).toMatch(/^repeat the bootstrap/);
  expect(withEmptyNodes('recorded').facts[1]).toContain('it has missed the bootstrap');
  expect(withEmptyNodes('another').hint).not.toContain('bootstrap');
  expect(withEmptyNodes('another').facts[1]).toContain('its data is gone');
});

test('a joint configuration that lacks both majorities needs a voter of each set', () => {
  const asked = answer(1, 'ours', 1);
  asked.status.confState = ConfState.create({ voters: [1, 2, 3], votersOutgoing: [1, 4, 5] });
  expect(explainAbsence([asked], true).hint).toMatch(/^start n2 or n3, and also start n4 or n5;/);
});

test('a recovery is not suggested if a majority closes its TLS connections', () => {
  const asked = answer(1, 'ours', 1);
  const closing = members.slice(1).map(({ address }) => ({ address, error: disconnectError('closed') }));
  expect(explainAbsence([asked, ...closing], true).hint).not.toContain('CA file');
  asked.status.certificateEndsMs = 1;
  expect(explainAbsence([asked, ...closing], true).hint).toMatch(
    /^the network may be cut: .* another CA file: .* start n2 or n3; only if .* destroyed/,
  );
});

test.each(['EINVAL', 'EACCES'])('a route that fails with %s is a cut, and not a refused certificate', (errno) => {
  const details = `No connection established. Last error: Error: connect ${errno} 10.0.0.2:7400 - Local (0.0.0.0:0)`;
  const failure = Object.assign(new Error(details), { code: status.UNAVAILABLE, details, metadata: new Metadata() });
  const error = fromStatus(failure, { address: '10.0.0.2:7400', path: '/', secured: true });
  const cut = members.slice(1).map(({ address }) => ({ address, error }));
  expect(explainAbsence([answer(1, 'ours', 1), ...cut], true).hint).toMatch(/^the network may be cut/);
});

test('a voter whose proxy closes plain-text connections is not said to run', () => {
  const error = new RaftctlError('E_TLS_REQUIRED', 'closes plain-text connections at once');
  const closing = members.slice(1).map(({ address }) => ({ address, error }));
  expect(explainAbsence([answer(1, 'ours', 1), ...closing], true)).toMatchObject({
    code: 'E_NO_QUORUM',
    hint: expect.stringMatching(/^the network may be cut/),
  });
});

test('empty nodes are not pointed to a bootstrap at once while other endpoints are silent', () => {
  const empty = { ...answer(1, 'ours', 1), status: NodeStatus.create({ id: 1, address: 'n1.example:7400' }) };
  const silent = (address: string) => ({ address, error: timeoutError(address, 'no') });
  expect(explainAbsence([empty, silent('n1.example:7400')], true).hint).toBe('raftctl cluster bootstrap --help');
  expect(explainAbsence([empty, silent('10.0.0.2:7400')], true)).toMatchObject({
    facts: ['no answer from 10.0.0.2:7400 in time'],
    hint: expect.stringMatching(/^check first .*; only if there is no cluster yet: raftctl cluster bootstrap/),
  });
});

test('a recovery is not suggested to a node that knows of a later incarnation', () => {
  const fenced = answer(1, 'ours', 1);
  fenced.status.supersededBy = 2;
  expect(explainAbsence([fenced], true)).toMatchObject({ code: 'E_NO_QUORUM', hint: 'raftctl doctor' });
});

test('nodes that have moved are told to join first, and to recover only if machines are destroyed', () => {
  expect(explainAbsence([withTwoAddresses('10.0.9.1:7400')], true).hint).toMatch(
    /^start .* --join 10.0.9.1:7400; only if .* destroyed/,
  );
});

test('a node that answers at its listed address has not moved, even if it advertises another', () => {
  expect(explainAbsence([withTwoAddresses('n1.example:7400')], true).hint).toMatch(/^start n2 or n3/);
});

test('the warning of a cut network stays if the only node that answers has lost entries', () => {
  const damaged = answer(1, 'ours', 1);
  damaged.status.lost = { first: 7, last: 9, byOthers: false };
  const silent = members.slice(1).map(({ address }) => ({ address, error: timeoutError(address, 'no') }));
  expect(explainAbsence([damaged, ...silent], true).hint).toMatch(
    /^the network may be cut: .* raftctl doctor; only if/,
  );
});

test('waiting is the advice only if a running voter may campaign', () => {
  const probes = [answer(2, 'ours', 1), answer(3, 'ours', 1)];
  probes[0]!.status.electionsPaused = true;
  expect(explainAbsence(probes, true).hint).toContain('wait leader');
  probes[1]!.status.electionsPaused = true;
  expect(explainAbsence(probes, true).hint).toBe('raftctl node election resume 2');
});
