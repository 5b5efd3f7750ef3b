/** How reads and writes reach a state machine, whichever service they belong to. */

import { RaftctlError } from '../base/errors.js';
import { Consistency, type Session } from '../gen/raftctl/v1/proposal.js';
import { Ticket } from '../proposals/sessions.js';
import type { Method } from '../rpc/channels.js';
import type { ReadConsistency } from '../rpc/keys/types.js';
import { timeoutError } from '../rpc/status-error.js';
import { type Attempt, callLeader, callNearest, sessionWrite, unary } from './routing/calls.js';
import type { Connection } from './routing/connection.js';
import type { ClientContext } from './routing/context.js';
import { limitAttempt } from './routing/limit-attempt.js';

/** Makes an attempt together with other calls, and reports it to the ticket. Undefined if it must go alone. */
type SharedAttempt<Response> = (
  node: Connection,
  ticket: Ticket,
  deadlineMs: number,
  signal: AbortSignal | undefined,
) => Promise<Response> | undefined;

/**
 * Sends a write with a session, so that the cluster applies it at most once despite retries. `duplicate` is set only if
 * no attempt of this call can have applied it.
 */
export async function proposeOnce<Fields, Response extends { duplicate: boolean }>(
  context: ClientContext,
  method: Method<NoInfer<Fields> & { session: Session | undefined }, Response>,
  fields: Fields,
  shared?: SharedAttempt<Response>,
): Promise<Response> {
  const { sessions } = context;
  const ticket = new Ticket(sessions, () =>
    Buffer.concat([Buffer.from(method.path), method.requestSerialize({ session: undefined, ...fields })]),
  );
  const alone: Attempt<Response> = async (node, deadlineMs, signal) => {
    ticket.renew();
    const room = Promise.withResolvers<void>();
    if (!ticket.hasRoom(room.resolve)) {
      const release = limitAttempt(node, deadlineMs, signal, () => room.reject(timeoutError(node.address, 'no')));
      await room.promise.finally(release);
      if (performance.now() >= deadlineMs) throw timeoutError(node.address, 'no');
      return alone(node, deadlineMs, signal);
    }
    const session = ticket.beginAttempt();
    try {
      return ticket.onApplied(await node.unary(method, { session, ...fields }, deadlineMs, signal));
    } catch (thrown) {
      if (thrown instanceof RaftctlError && ticket.onFailed(thrown)) return alone(node, deadlineMs, signal);
      throw thrown;
    }
  };
  const attempt: Attempt<Response> = (node, deadlineMs, signal) =>
    shared?.(node, ticket, deadlineMs, signal) ?? alone(node, deadlineMs, signal);
  try {
    return await callLeader(context, attempt, sessionWrite(context, sessions));
  } finally {
    ticket.done();
  }
}

export const wireConsistency = {
  quorum: Consistency.LINEARIZABLE,
  leader: Consistency.LEASE,
  local: Consistency.LOCAL,
};

export function read<Fields, Response>(
  context: ClientContext,
  method: Method<NoInfer<Fields> & { consistency: Consistency }, Response>,
  fields: Fields,
  consistency: ReadConsistency = 'quorum',
): Promise<Response> {
  return readWith(context, consistency, unary(method, { consistency: wireConsistency[consistency], ...fields }));
}

/** Sends a `local` read to the nearest node, and other reads to the leader. */
export function readWith<T>(context: ClientContext, consistency: ReadConsistency, attempt: Attempt<T>): Promise<T> {
  return consistency === 'local' ? callNearest(context, attempt) : callLeader(context, attempt);
}
