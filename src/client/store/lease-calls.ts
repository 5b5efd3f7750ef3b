/** Calls etcd's Lease service. All calls are idempotent, so they need no session. */

import { randomBytes } from 'node:crypto';
import { orError, RaftctlError } from '../../base/errors.js';
import { LeaseService } from '../../gen/etcdserverpb/etcd.js';
import { callLeader, unary } from '../routing/calls.js';
import type { Connection } from '../routing/connection.js';
import type { ClientContext } from '../routing/context.js';
import { type Confirmed, hasEnded, LeaseKeeper, renewal } from './renewals.js';

/** The client chooses a random id. If that exists, an earlier attempt has created it. */
export function grantLease(context: ClientContext, ttlSeconds: number): Promise<Confirmed> {
  const id = String((randomBytes(8).readBigUInt64BE() >> 2n) + 1n);
  const grant = unary(LeaseService.leaseGrant, { ID: id, TTL: String(ttlSeconds) });
  const attempt = async (node: Connection, deadlineMs: number, signal?: AbortSignal) => {
    const sentMs = performance.now();
    try {
      return { id, ttlSeconds: (await grant(node, deadlineMs, signal)).TTL, sentMs };
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError) || thrown.code !== 'E_CONFLICT') throw thrown;
      return renewal(id)(node, deadlineMs, signal);
    }
  };
  return callLeader(context, attempt, { idempotent: true, hint: 'an unused lease expires by itself' });
}

/**
 * Grants a lease with the caller's id. A retry could not tell its own lease from another's.
 * @returns its time to live, or 0 if it exists
 */
export async function grantLeaseWithId(context: ClientContext, id: string, ttlSeconds: number): Promise<number> {
  const grant = unary(LeaseService.leaseGrant, { ID: id, TTL: String(ttlSeconds) });
  const result = await orError(
    callLeader(context, grant, { idempotent: false, hint: 'an unused lease expires by itself' }),
  );
  if (result instanceof RaftctlError && result.code !== 'E_CONFLICT') throw result;
  return result instanceof RaftctlError ? 0 : Number(result.TTL);
}

/** @throws RaftctlError E_NOT_FOUND if the lease has ended */
export function renewLease(context: ClientContext, id: string): Promise<Confirmed> {
  return callLeader(context, renewal(id));
}

/** A lease that has ended already is not an error. */
export async function revokeLease(context: ClientContext, id: string): Promise<void> {
  const revoke = unary(LeaseService.leaseRevoke, { ID: id });
  const attempt = (node: Connection, deadlineMs: number, signal?: AbortSignal) =>
    revoke(node, deadlineMs, signal).catch((thrown: unknown) => {
      if (!hasEnded(thrown)) throw thrown;
    });
  await callLeader(context, attempt, { idempotent: true, hint: 'it is safe to revoke the lease again' });
}

/**
 * Renews a lease after each third of its time, until it has ended or the context is aborted.
 * @param onOverdue called when the time is over without a confirmed renewal
 */
export function keepAlive(
  context: ClientContext,
  granted: Confirmed,
  onOverdue: (reason: RaftctlError) => void,
): Promise<never> {
  return new LeaseKeeper(context, granted).run(onOverdue);
}
