import { RaftctlError } from '../../base/errors.js';
import type { Lease } from '../../rpc/keys/types.js';
import { grantLease, keepAlive, renewLease, revokeLease } from '../store/lease-calls.js';
import * as check from './arguments.js';
import type { CallOptions } from './data-types.js';
import type { Runner } from './runner.js';

/** A lease that the client keeps alive. */
export interface HeldLease extends Lease {
  /**
   * Aborted when the lease must be treated as lost. The code of its reason is E_NOT_FOUND if the lease has ended,
   * or if the cluster was restored or recovered. It is E_CONN_TIMEOUT if no renewal was confirmed in time, and
   * E_STOPPED after `release` or `close`.
   */
  readonly signal: AbortSignal;
  /** Stops the renewals, and revokes the lease. */
  release(options?: CallOptions): Promise<void>;
}

/** Leases delete keys after their owner has died. A new leader gives every lease its full time again. */
export class Leases {
  readonly #runner: Runner;

  /** Only the client creates it. @hidden */
  constructor(runner: Runner) {
    this.#runner = runner;
  }

  /** Creates a lease, and keeps it alive until `release` or `close`. The options apply only to its creation. */
  async hold(ttlSeconds: number, options: CallOptions = {}): Promise<HeldLease> {
    const granted = await this.#grant(ttlSeconds, options);
    const lost = new AbortController();
    const { signal } = lost;
    const lose = (reason: unknown) => lost.abort(reason);
    this.#runner.call({ signal }, {}, (context) => keepAlive(context, granted, lose)).catch(lose);
    const release = (limits?: CallOptions) => {
      lose(new RaftctlError('E_STOPPED', `lease ${granted.id} was released`));
      return this.revoke(granted.id, limits);
    };
    return { id: granted.id, ttlSeconds: granted.ttlSeconds, signal, release };
  }

  /** Creates a lease that expires unless you renew it. */
  async grant(ttlSeconds: number, options: CallOptions = {}): Promise<Lease> {
    const granted = await this.#grant(ttlSeconds, options);
    return { id: granted.id, ttlSeconds: granted.ttlSeconds };
  }

  /** Gives a lease its full time again. @throws RaftctlError E_NOT_FOUND if it has ended */
  async renew(id: string, options: CallOptions = {}): Promise<void> {
    check.leaseId(id, 'id');
    await this.#runner.call(options, {}, (context) => renewLease(context, id));
  }

  /** Ends a lease if it exists, and deletes its keys in one revision. */
  async revoke(id: string, options: CallOptions = {}): Promise<void> {
    check.leaseId(id, 'id');
    await this.#runner.call(options, {}, (context) => revokeLease(context, id));
  }

  #grant(ttlSeconds: number, options: CallOptions) {
    check.count(ttlSeconds, 'ttlSeconds');
    return this.#runner.call(options, {}, (context) => grantLease(context, ttlSeconds));
  }
}
