import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { RaftctlError } from '../../src/base/errors.js';
import { Relay } from '../../src/daemon/relay/relay.js';
import { CommandKind, Consistency } from '../../src/gen/raftctl/v1/proposal.js';
import type { Absence, Proposal, ProposalResult } from '../../src/node/api.js';
import { defaultNodeConfig } from '../../src/node/options.js';
import type { Caller } from '../../src/server/callers/callers.js';
import { toEtcdStatus } from '../../src/server/etcd/errors.js';

type Outcome = ProposalResult | RaftctlError;

const applied = { index: 5, term: 1, result: Uint8Array.of(1), duplicate: false };
const unknown = new RaftctlError('E_OUTCOME_UNKNOWN', 'lost', { changed: 'unknown' });
const noQuorum = new RaftctlError('E_NO_QUORUM', '1 of 3 voters');
const expired = new RaftctlError('E_SESSION_EXPIRED', 'evicted', { changed: 'unknown' });

/** Makes one proposal on a node that gives these outcomes in turn, and then none. `opening` ends each empty one. */
function proposeWith(outcomes: Outcome[], timeoutMs = Infinity, absence?: Absence, opening: Outcome = applied) {
  const [sent, openers]: [Proposal[], Proposal[]] = [[], []];
  const relay = new Relay(
    {
      id: 1,
      absence: () => absence,
      leader: () => undefined,
      onStatusChange: () => () => {},
      query: () => Promise.reject(noQuorum),
      proposeMany(proposals, onOutcome) {
        if (proposals[0]?.kind !== CommandKind.MACHINE) {
          openers.push(...proposals);
          return onOutcome(opening, 0);
        }
        sent.push(...proposals);
        const outcome = outcomes.shift();
        if (outcome !== undefined) onOutcome(outcome, 0);
      },
    },
    defaultNodeConfig,
    () => expect.unreachable(),
    () => {},
  );
  const proposed = relay.propose(Uint8Array.of(7), { timeoutMs });
  return { relay, sent, openers, proposed, outcome: proposed.catch(({ code }) => code) };
}

test('a retry has the session and sequence of the first attempt', async () => {
  const { sent, outcome } = proposeWith([unknown, applied]);
  expect(await outcome).toBe(applied);
  expect(sent[0]?.session?.sequence).toBe(2);
  expect(sent[1]).toEqual(sent[0]);
});

test('an empty proposal opens the session, and no command is sent before it is applied', async () => {
  const { sent, openers, outcome } = proposeWith([applied]);
  await outcome;
  expect(openers).toMatchObject([{ payload: new Uint8Array(), session: { clientId: sent[0]?.session?.clientId } }]);
  const held = proposeWith([applied], 20, undefined, unknown);
  await expect(held.proposed).rejects.toMatchObject({ changed: 'no' });
  expect(held.sent).toEqual([]);
});

test('a removed node does not retry, and refuses a command only if it cannot have been applied', async () => {
  const refused = new RaftctlError('E_PERMISSION', 'only members may forward requests');
  expect(await proposeWith([refused], Infinity, 'removed').outcome).toBe('E_NO_LEADER');
  expect(await proposeWith([unknown, applied], Infinity, 'removed').outcome).toBe('E_OUTCOME_UNKNOWN');
});

test("etcd's clients are not invited to repeat a write that was in flight on a removed node", async () => {
  const error = await proposeWith([unknown], Infinity, 'removed').proposed.catch((thrown) => thrown);
  expect(toEtcdStatus(error, { role: 'admin' } as Caller).details).toBe('etcdserver: server stopped');
});

test('a read that reaches the deadline of its call says why it had to wait', async () => {
  const call = new AbortController();
  const read = proposeWith([applied]).relay.query(Uint8Array.of(), Consistency.LINEARIZABLE, call);
  await setImmediate();
  call.abort(new RaftctlError('E_CONN_TIMEOUT', 'no answer'));
  await expect(read).rejects.toBe(noQuorum);
});

test('a write outlasts a short lack of space, and reports a long one before its timeout', async () => {
  const full = new RaftctlError('E_NO_SPACE', 'full', { retryable: true });
  expect(await proposeWith([full, full, applied]).outcome).toBe(applied);
  expect(await proposeWith([...Array(30).fill(full), applied]).outcome).toBe('E_NO_SPACE');
});

test('a command that times out while it waits for the window is never sent', async () => {
  const { relay, sent, outcome } = proposeWith([applied]);
  await outcome;
  sent.length = 0;
  const calls = Array.from({ length: 2000 }, () => relay.propose(Uint8Array.of(7), { timeoutMs: 1 }).catch((e) => e));
  // The event loop is blocked until all timers are due.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
  expect((await Promise.all(calls)).at(-1)).toMatchObject({ code: 'E_CONN_TIMEOUT', changed: 'no' });
  expect(sent).toHaveLength(1024);
});

test('an evicted session is replaced', async () => {
  const { relay, sent, outcome } = proposeWith([applied, expired, applied]);
  await outcome;
  expect(await relay.propose(Uint8Array.of(8))).toBe(applied);
  expect(sent[2]?.session?.clientId).not.toBe(sent[1]?.session?.clientId);
});

test('a command that may be applied is neither reported as refused, nor sent under a new session', async () => {
  const { relay, outcome } = proposeWith([applied, unknown, expired, applied]);
  await outcome;
  await expect(relay.propose(Uint8Array.of(8))).rejects.toMatchObject({ code: 'E_OUTCOME_UNKNOWN' });
  expect(await proposeWith([unknown, new RaftctlError('E_NO_SPACE', 'full')]).outcome).toBe('E_OUTCOME_UNKNOWN');
  expect(await proposeWith([], 50).outcome).toBe('E_OUTCOME_UNKNOWN');
});
