/**
 * The claim that `cluster restart` and `cluster maintain` hold while they take members out of service. Each run checks
 * that the other members are up, so two runs at once would both pass that check. The cluster ends a claim by itself if
 * its holder dies.
 */

import { randomInt } from 'node:crypto';
import { optional, orError, RaftctlError } from '../base/errors.js';

/** The ability of a cluster to store the claim. All calls throw RaftctlError. */
export interface Claims {
  /** Takes the claim, or renews it. @returns false if another run has it */
  hold(): Promise<boolean>;
  /** Gives it up, if this run has it. */
  release(): Promise<void>;
}

/** A claim ends at most this long after its last renewal, unless the leader changes. */
export const CLAIM_SECONDS_MAX = 30;
const renewalMs = 2000;

/** A claim that is renewed until it is disposed of. */
export interface Claim extends AsyncDisposable {
  /** Call it before each step. The claim may have expired in an outage. @throws RaftctlError E_CONFLICT */
  confirm(): Promise<void>;
}

/**
 * @param warn is called once if the claim cannot be had, as without the right. The run then goes on without it.
 * @throws RaftctlError E_CONFLICT if another run has it
 */
export async function takeClaim(claims: Claims | undefined, warn: (message: string) => void): Promise<Claim> {
  let last: Promise<unknown> = Promise.resolve();
  /** One call at a time, so that no renewal takes the claim again after its release. */
  const inTurn = <Result>(call: () => Promise<Result>) => {
    const result = last.then(() => orError(call()));
    last = result;
    return result;
  };
  const first = claims && (await inTurn(() => claims.hold()));
  if (first === false) throw held();
  if (claims === undefined || first instanceof RaftctlError) {
    const reason = first instanceof RaftctlError ? first.message : 'this product has no lock for it';
    warn(`nothing keeps a second restart or maintenance from running at the same time: ${reason}`);
    return { confirm: async () => {}, [Symbol.asyncDispose]: async () => {} };
  }
  let isRenewing = false;
  const timer = setInterval(() => {
    if (isRenewing) return;
    isRenewing = true;
    void inTurn(() => claims.hold()).finally(() => (isRenewing = false));
  }, renewalMs).unref();
  return {
    async confirm() {
      if ((await inTurn(() => claims.hold())) === false) throw held();
    },
    async [Symbol.asyncDispose]() {
      clearInterval(timer);
      await inTurn(() => claims.release());
    },
  };
}

function held(): RaftctlError {
  return new RaftctlError('E_CONFLICT', 'another cluster restart or cluster maintain is running on this cluster', {
    hint: `wait until it has ended; if it was killed, its claim expires within ${CLAIM_SECONDS_MAX} s`,
  });
}

/** The calls on the lease that is the claim on etcd and on raftctl's own nodes. */
export interface LeaseCalls {
  /** @returns the time to live, which the cluster may have raised; 0 if the lease exists */
  grant(id: string, ttlSeconds: number): Promise<number>;
  /** @returns the time to live that it was granted with, or 0 if it does not exist */
  renew(id: string): Promise<number>;
  revoke(id: string): Promise<unknown>;
}

/** "raftctl" in ASCII. */
const CLAIM_LEASE_ID = String(0x72_61_66_74_63_74_6cn);

/** A lease with a fixed id, and no key, so that a claim changes no data. */
export function leaseClaims(calls: LeaseCalls): Claims {
  // A lease has no owner. If ours expires in an outage, the time to live tells it from that of the next run.
  const ttlSeconds = randomInt(CLAIM_SECONDS_MAX / 3, CLAIM_SECONDS_MAX);
  let granted = 0;
  const isOwn = async () => granted > 0 && (await calls.renew(CLAIM_LEASE_ID)) === granted;
  return {
    async hold() {
      if (!(await isOwn())) granted = await calls.grant(CLAIM_LEASE_ID, ttlSeconds);
      return granted > 0;
    },
    async release() {
      if (await isOwn()) await optional(calls.revoke(CLAIM_LEASE_ID));
      granted = 0;
    },
  };
}
