/** How reads and writes reach a state machine, whichever service they belong to. */
import { codeOf, RaftctlError } from '../base/errors.js';
import { Consistency, type Session } from '../gen/raftctl/v1/proposal.js';
import { type Attempt, callLeader, callNearest, sessionWrite, unary } from './routing/calls.js';
import type { Method } from './routing/connection.js';
import type { ClientContext } from './routing/context.js';
import type { KvTxn } from './store/types.js';

/** `quorum` is linearizable, `leader` relies on the leader's lease, and `local` asks the nearest node and may be stale. */
export type ReadConsistency = 'quorum' | 'leader' | 'local';

/**
 * Sends a write with a session, so that the cluster applies it at most once despite retries. `duplicate` is set only if
 * no attempt of this call can have applied it.
 */
export async function proposeOnce<Fields, Response extends { duplicate: boolean }>(
  context: ClientContext,
  method: Method<NoInfer<Fields> & { session: Session | undefined }, Response>,
  fields: Fields,
): Promise<Response> {
  const { sessions } = context;
  const open = () =>
    sessions.open(() =>
      Buffer.concat([Buffer.from(method.path), method.requestSerialize({ session: undefined, ...fields })]),
    );
  let session = open();
  /** Attempts that are in flight, or whose outcome is unknown. */
  let openAttempts = 0;
  const attempt: Attempt<Response> = async (node, deadlineMs, signal) => {
    openAttempts++;
    try {
      const response = await node.unary(method, { session, ...fields }, deadlineMs, signal);
      response.duplicate &&= openAttempts === 1;
      return response;
    } catch (thrown) {
      const isRenewed = codeOf(thrown) === 'E_SESSION_EXPIRED' && sessions.onExpired(session);
      if (isRenewed && openAttempts === 1) {
        openAttempts--;
        session = open();
        return attempt(node, deadlineMs, signal);
      }
      if (thrown instanceof RaftctlError && thrown.changed === 'no') openAttempts--;
      throw thrown;
    }
  };
  let response: Response | undefined;
  try {
    response = await callLeader(context, attempt, sessionWrite(context, sessions));
    return response;
  } finally {
    sessions.done(session, response !== undefined);
  }
}

const wireConsistency = { quorum: Consistency.LINEARIZABLE, leader: Consistency.LEASE, local: Consistency.LOCAL };

/** Sends a `local` read to the nearest node, and other reads to the leader. */
export function read<Fields, Response>(
  context: ClientContext,
  method: Method<NoInfer<Fields> & { consistency: Consistency }, Response>,
  fields: Fields,
  consistency: ReadConsistency = 'quorum',
): Promise<Response> {
  const attempt = unary(method, { consistency: wireConsistency[consistency], ...fields });
  return consistency === 'local' ? callNearest(context, attempt) : callLeader(context, attempt);
}

/** Whether a transaction has a write in either branch. It does not throw for an invalid one. */
export function hasWrites(txn: KvTxn | undefined): boolean {
  return [txn?.success ?? [], txn?.failure ?? []].flat().some((operation) => operation?.op !== 'get');
}
