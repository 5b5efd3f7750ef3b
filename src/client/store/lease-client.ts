import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftctlError } from '../../base/errors.js';
import { TIMEOUT_MS_MAX } from '../../base/limits.js';
import { LeaseService } from '../../gen/etcdserverpb/etcd.js';
import { backOff, callLeader, unary } from '../routing/calls.js';
import type { Connection } from '../routing/connection.js';
import type { ClientContext } from '../routing/context.js';
import { silenceMs } from '../routing/lookout.js';
import { disconnectError } from '../routing/status-error.js';
import { hasCluster, isAnswer, sharedProbe } from '../routing/survey.js';
import type { Lease } from './types.js';
import { mayPass } from './watch.js';

/** The lease lasts at least `ttlSeconds` from `sentMs`, on the clock of `performance.now()`. */
type Confirmed = Lease & { readonly sentMs: number };

/** Calls etcd's Lease service. All calls are idempotent, so they need no session. */
export class LeaseClient {
  constructor(private readonly context: ClientContext) {}

  /** The client chooses a random id. If that exists, an earlier attempt has created it. */
  grant(ttlSeconds: number): Promise<Confirmed> {
    const id = String((randomBytes(8).readBigUInt64BE() >> 2n) + 1n);
    const grant = unary(LeaseService.leaseGrant, { ID: id, TTL: String(ttlSeconds) });
    const attempt = async (node: Connection, deadlineMs: number, signal?: AbortSignal) => {
      const sentMs = performance.now();
      try {
        return { id, ttlSeconds: (await grant(node, deadlineMs, signal)).TTL, sentMs };
      } catch (thrown) {
        if (!(thrown instanceof RaftctlError) || thrown.code !== 'E_CONFLICT') throw thrown;
        return renewAt(node, id, deadlineMs, signal);
      }
    };
    return callLeader(this.context, attempt, { idempotent: true, hint: 'an unused lease expires by itself' });
  }

  /** @throws RaftctlError E_NOT_FOUND if the lease has ended */
  renew(id: string): Promise<Confirmed> {
    return callLeader(this.context, (node, deadlineMs, signal) => renewAt(node, id, deadlineMs, signal));
  }

  /** A lease that has ended already is not an error. */
  async revoke(id: string): Promise<void> {
    const revoke = unary(LeaseService.leaseRevoke, { ID: id });
    const attempt = (node: Connection, deadlineMs: number, signal?: AbortSignal) =>
      revoke(node, deadlineMs, signal).catch((thrown: unknown) => {
        if (!(thrown instanceof RaftctlError) || thrown.code !== 'E_NOT_FOUND') throw thrown;
      });
    await callLeader(this.context, attempt, { idempotent: true, hint: 'it is safe to revoke the lease again' });
  }

  /**
   * Renews a lease after each third of its time, until it has ended or the context is aborted.
   * @param onOverdue called when the time is over without a confirmed renewal
   */
  async keepAlive(granted: Confirmed, onOverdue: (reason: RaftctlError) => void): Promise<never> {
    const message = `lease ${granted.id} could not be renewed in time, and may have expired`;
    const reportOverdue = () => onOverdue(new RaftctlError('E_CONN_TIMEOUT', message));
    for (let last = granted; ;) {
      const leftMs = Math.max(0, Math.min(last.sentMs + 1000 * last.ttlSeconds - performance.now(), TIMEOUT_MS_MAX));
      const overdue = setTimeout(reportOverdue, leftMs).unref();
      try {
        await sleep(leftMs / 3, undefined, { signal: this.context.signal });
        last = await this.#renewThroughOutage(last.id);
      } finally {
        clearTimeout(overdue);
      }
    }
  }

  async #renewThroughOutage(id: string): Promise<Confirmed> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#renewAtAnyNode(id);
      } catch (thrown) {
        if (!mayPass(thrown)) throw thrown;
      }
      await backOff(this.context, attempt);
    }
  }

  /**
   * Asks the leader, and after `silenceMs` the other nodes too. They forward the renewal as soon as they have a leader.
   * So it does not wait for the client's other calls, which may fill the connection to the leader.
   */
  #renewAtAnyNode(id: string): Promise<Confirmed> {
    const { directory, settings } = this.context;
    if (settings.node !== undefined) return this.renew(id);
    const { promise, resolve, reject } = Promise.withResolvers<Confirmed>();
    const askOthers = () => {
      for (const address of directory.addresses()) {
        if (address !== directory.leader?.address) this.#renewThrough(address, id).then(resolve, () => {});
      }
    };
    const timer = setTimeout(askOthers, silenceMs);
    this.renew(id).then(resolve, reject);
    return promise.finally(() => clearTimeout(timer));
  }

  /** Checks the node first. Another incarnation of the cluster may have the same lease, and must not confirm it. */
  async #renewThrough(address: string, id: string): Promise<Confirmed> {
    const { context } = this;
    const deadlineMs = context.deadline();
    const found = await sharedProbe(context, deadlineMs, address);
    const isOwn = isAnswer(found) && !found.isForeign && found.status.incarnation === context.directory.incarnation;
    if (!isOwn || !hasCluster(found)) throw disconnectError(`no member answers at ${address}`);
    return renewAt(context.connect(address), id, deadlineMs, context.signal);
  }
}

/** Reads the stream to its end. Leaving it early would reset it, and a node closes a connection with many resets. */
async function renewAt(node: Connection, id: string, deadlineMs: number, signal?: AbortSignal): Promise<Confirmed> {
  const sentMs = performance.now();
  let ttlSeconds: number | undefined;
  for await (const { TTL } of node.serverStream(LeaseService.leaseKeepAlive, { ID: id }, deadlineMs, signal)) {
    ttlSeconds = TTL;
  }
  if (ttlSeconds === undefined) throw disconnectError(`${node.address} did not answer the renewal`);
  if (ttlSeconds <= 0) throw new RaftctlError('E_NOT_FOUND', `lease ${id} has expired or was revoked`);
  return { id, ttlSeconds, sentMs };
}
