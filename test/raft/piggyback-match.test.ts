import { expect, test } from 'vitest';
import { type Message, MessageType } from '../../src/gen/raft/v1/raft.js';
import { EMPTY } from '../../src/raft/messages.js';
import { bytes, entry, message, type Network, withLogs } from './network.js';

/** Each append has one entry. */
const settings = { piggybackMatch: true, maxSizePerMsg: 0 };

/** Delivers the messages of node 1 to node 2, and the responses. */
function roundTrip(network: Network): void {
  for (const sent of network.peer(1).work()) if (sent.to === 2) network.node(2).step(sent);
  for (const response of network.peer(2).work()) network.node(1).step(response);
}

/** Node 1 wins an election with the vote of node 2. */
function elect(network: Network): void {
  network.node(1).campaign();
  while (network.node(1).raft.role !== 'leader') roundTrip(network);
}

function roundTripsOfFirstWrite(network: Network): number {
  const { raftLog } = network.node(1).raft;
  network.node(1).propose(EMPTY, bytes('first'));
  let count = 0;
  for (; raftLog.committed < raftLog.lastIndex() && count < 10; count++) roundTrip(network);
  return count;
}

test.each([
  { voter: 'is up to date', log: [1, 1, 3, 3], probing: 2, piggybacking: 1 },
  { voter: 'lags', log: [1], probing: 3, piggybacking: 1 },
  { voter: 'has a conflicting entry', log: [1, 2], probing: 4, piggybacking: 4 },
  { voter: 'has a longer log of an earlier term', log: [1, 1, 1, 1, 1], probing: 3, piggybacking: 3 },
])('the first write takes $piggybacking round trips if the voter $voter', ({ log, probing, piggybacking }) => {
  for (const piggybackMatch of [false, true]) {
    const network = withLogs([[1, 1, 3, 3], log], { ...settings, piggybackMatch }, 3);
    elect(network);
    expect(roundTripsOfFirstWrite(network)).toBe(piggybackMatch ? piggybacking : probing);
    expect([1, 2, 3, 4, 5, 6].map((index) => network.peer(2).storage.term(index))).toEqual([1, 1, 3, 3, 4, 4]);
  }
});

test.each([1, 2])('the leader probes as usual if node %i lacks the option', (id) => {
  const network = withLogs([[1, 1], [1]], settings, 3);
  network.add(network.peer(id).restarted({ piggybackMatch: false }));
  elect(network);
  expect(roundTripsOfFirstWrite(network)).toBe(3);
});

test('votes do not commit the entries of an earlier term (Paper §5.4.2)', () => {
  const network = withLogs([[1], [1]], settings, 3);
  network.ignore(MessageType.APPEND);
  network.campaign(1);
  network.tick(1, 3);
  const { tracker, raftLog } = network.node(1).raft;
  expect([tracker.get(2)?.matched, raftLog.committed]).toEqual([1, 0]);
});

test('a repeated vote acknowledges an entry only after it is durable', () => {
  const network = withLogs([[1], [1]], settings, 3);
  elect(network);
  const fields = { from: 1, to: 2, term: 2 };
  network.node(2).step(message(MessageType.APPEND, { ...fields, index: 1, logTerm: 1, entries: [entry(2, 2)] }));
  network.node(2).step(message(MessageType.REQUEST_VOTE, { ...fields, index: 2, logTerm: 2 }));
  const ready = network.node(2).ready();
  expect([ready.messages, ready.entries]).toEqual([[], [entry(2, 2)]]);
  expect(ready.persistedMessages.at(-1)).toMatchObject({ matched: 2, matchedTerm: 2 });
});

test('the acknowledgements of a failed campaign do not count in the next one', () => {
  const network = withLogs([[1]], settings, 5);
  const vote = (fields: Partial<Message>) => message(MessageType.REQUEST_VOTE_RESPONSE, { to: 1, ...fields });
  network.campaign(1);
  network.deliver(vote({ from: 2, term: 2, matched: 1, matchedTerm: 1 }));
  network.campaign(1);
  network.deliver(vote({ from: 2, term: 3 }), vote({ from: 3, term: 3 }));
  expect(network.leader.raft.tracker.get(2)).toMatchObject({ state: 'probe', matched: 0 });
});
