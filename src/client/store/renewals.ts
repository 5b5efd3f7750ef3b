import { setTimeout as sleep } from 'node:timers/promises';
import { RaftctlError } from '../../base/errors.js';
import { TIMEOUT_MS_MAX } from '../../base/limits.js';
import { LeaseService } from '../../gen/etcdserverpb/etcd.js';
import type { Lease } from '../../rpc/keys/types.js';
import { mayPass } from '../../rpc/keys/watch.js';
import { disconnectError } from '../../rpc/status-error.js';
import { type Attempt, backOff, callLeader } from '../routing/calls.js';
import type { ClientContext } from '../routing/context.js';
import { silenceMs } from '../routing/lookout.js';
import { hasCluster, isAnswer, sharedProbe } from '../routing/survey.js';

/** The lease lasts at least `ttlSeconds` from `sentMs`, on the clock of `performance.now()`. */
export type Confirmed = Lease & { readonly sentMs: number };

/** The most renewals that a client has in flight to followers. Thousands would slow the recovery from an outage. */
export const forwardedMax = 256;

const forwardedByClient = new WeakMap<ClientContext, Set<Promise<void>>>();

/**
 * Renews a lease at one node. It reads the stream to its end, because leaving early would reset it. A node closes a
 * connection with many resets.
 * @throws RaftctlError E_NOT_FOUND if the lease has ended
 */
export function renewal(id: string): Attempt<Confirmed> {
  return async (node, deadlineMs, signal) => {
    const sentMs = performance.now();
    let ttlSeconds: number | undefined;
    for await (const { TTL } of node.serverStream(LeaseService.leaseKeepAlive, { ID: id }, deadlineMs, signal)) {
      ttlSeconds = TTL;
    }
    if (ttlSeconds === undefined) throw disconnectError(`${node.address} did not answer the renewal`);
    if (ttlSeconds <= 0) throw new RaftctlError('E_NOT_FOUND', `lease ${id} has expired or was revoked`);
    return { id, ttlSeconds, sentMs };
  };
}

/** Whether a call has failed because its lease has ended. */
export function hasEnded(thrown: unknown): boolean {
  return thrown instanceof RaftctlError && thrown.code === 'E_NOT_FOUND';
}

/** The lease may have survived without the keys that were written since, such as that of a lock. */
function restoredError(id: string): RaftctlError {
  return new RaftctlError('E_NOT_FOUND', `lease ${id} may have lost its keys: the cluster was restored or recovered`);
}

/**
 * Keeps one lease alive. The client's other calls may fill its connection to the leader. So a renewal that takes
 * `silenceMs` also goes to the other nodes, which forward it as soon as they have a leader.
 */
export class LeaseKeeper {
  /** When the wait for the leader began, on the clock of `performance.now()`. Cleared when the leader confirms. */
  #waitingSinceMs: number | undefined;

  constructor(
    private readonly context: ClientContext,
    private readonly granted: Confirmed,
  ) {}

  /** See `LeaseClient.keepAlive`. */
  async run(onOverdue: (reason: RaftctlError) => void): Promise<never> {
    const message = `lease ${this.granted.id} could not be renewed in time, and may have expired`;
    const reportOverdue = () => onOverdue(new RaftctlError('E_CONN_TIMEOUT', message));
    const { directory } = this.context;
    let { incarnation } = directory;
    for (let last = this.granted; ;) {
      const leftMs = Math.max(0, Math.min(last.sentMs + 1000 * last.ttlSeconds - performance.now(), TIMEOUT_MS_MAX));
      const overdue = setTimeout(reportOverdue, leftMs).unref();
      try {
        await sleep(leftMs / 3, undefined, { signal: this.context.signal });
        last = await this.#renewThroughOutage();
        incarnation ||= directory.incarnation;
        if (directory.incarnation > incarnation) throw restoredError(this.granted.id);
      } finally {
        clearTimeout(overdue);
      }
    }
  }

  async #renewThroughOutage(): Promise<Confirmed> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#renewAtAnyNode();
      } catch (thrown) {
        if (!mayPass(thrown)) throw thrown;
      }
      await backOff(this.context, attempt);
    }
  }

  #renewAtAnyNode(): Promise<Confirmed> {
    const outcome = Promise.withResolvers<Confirmed>();
    const timer = setTimeout(() => this.#askFollowers(outcome), silenceMs);
    this.#renewAtLeader().then(outcome.resolve, outcome.reject);
    return outcome.promise.finally(() => clearTimeout(timer));
  }

  async #renewAtLeader(): Promise<Confirmed> {
    this.#waitingSinceMs ??= performance.now();
    const confirmed = await callLeader(this.context, renewal(this.granted.id));
    this.#waitingSinceMs = undefined;
    return confirmed;
  }

  /** Reports a confirmation, or the end of the lease. Other errors are ignored, because another node may answer. */
  #askFollowers({ resolve, reject }: PromiseWithResolvers<Confirmed>): void {
    const { directory, root, settings } = this.context;
    const waitedMs = this.#waitingSinceMs === undefined ? 0 : performance.now() - this.#waitingSinceMs;
    // A client whose calls time out cannot work. It must lose the lease, so that another one can take over.
    if (waitedMs >= settings.timeoutMs || settings.node !== undefined) return;
    const forwarded = forwardedByClient.getOrInsert(root, new Set());
    for (const address of directory.addresses()) {
      if (address === directory.leader?.address || forwarded.size >= forwardedMax) continue;
      const asked = this.#renewAtFollower(address).then(resolve, (thrown) => {
        if (hasEnded(thrown)) reject(thrown);
      });
      forwarded.add(asked);
      void asked.then(() => forwarded.delete(asked));
    }
  }

  /** Checks the node first. Another incarnation of the cluster may have the same lease, and must not answer for it. */
  async #renewAtFollower(address: string): Promise<Confirmed> {
    const { context } = this;
    const deadlineMs = context.deadline();
    const found = await sharedProbe(context, deadlineMs, address);
    const isOwn = isAnswer(found) && !found.isForeign && found.status.incarnation === context.directory.incarnation;
    if (!isOwn || !hasCluster(found)) throw disconnectError(`no member answers at ${address}`);
    return renewal(this.granted.id)(context.connect(address), deadlineMs, context.signal);
  }
}
