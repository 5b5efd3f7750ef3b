import { messageOf, RaftctlError } from '../base/errors.js';
import { CONGESTED_SILENCE_MS_MAX } from '../base/limits.js';
import type { Logger } from '../base/logger.js';
import { KvCommand } from '../gen/raftctl/v1/kv.js';
import type { LeaseCheck, LeaseTime } from '../gen/raftctl/v1/lease.js';
import { CommandKind } from '../gen/raftctl/v1/proposal.js';
import type { KvLease } from '../gen/raftctl/v1/store.js';
import type { CallOptions } from '../node/api.js';
import type { MonotonicClock, StateView } from '../node/ports.js';
import type { RaftNode } from '../node/raft-node.js';
import { isOrphaned, readLease, readLeases, readRevisions, revokedLease } from './machine/index.js';
import { isRestoredLease } from './machine/records.js';

/** A lease expires up to two ticks late. */
const tickMs = 100;
/** Leases that one tick reads from the store. */
const readsMax = 2000;
/** Expiries in flight, and their keys. A mass expiry must leave room for other writes. */
const expiriesMax = 500;
const expiringKeysMax = 5000;
/**
 * A lease ends at most this late if the leader cannot answer. That covers the longest wait for a quorum, and TCP's
 * recovery. Without a limit, a lossy line would keep the locks of dead clients forever.
 */
const extensionMsMax = 2 * CONGESTED_SILENCE_MS_MAX;
/** Election timeouts that leases have left after a stuck check, so that the waiting renewals can arrive. */
const graceElections = 3;

interface Countdown {
  readonly id: string;
  readonly serial: number;
  readonly ttlSeconds: number;
  /** The end according to the last renewal. */
  ownEndMs: number;
  /** The same, or later if the leader has been unable to answer since. */
  endMs: number;
  /** `sent` means that the proposal has ended, and that the expiry may be in the log. */
  expiry: 'none' | 'in-flight' | 'sent';
}

type LeaseNode = Pick<
  RaftNode,
  | 'isLeader'
  | 'isReadyLeader'
  | 'awaitsQuorum'
  | 'term'
  | 'machineView'
  | 'propose'
  | 'readIndex'
  | 'appliedIndex'
  | 'commandsAt'
>;

/**
 * Counts the time of leases while this node leads, and proposes their expiries. It also revokes orphaned leases.
 *
 * Invariant: a lease does not expire within its TTL after a client has sent a renewal that was acknowledged. Renewals
 * are not in the log. So a new leader gives every lease its full time, and a leader acknowledges a renewal only after a
 * quorum has confirmed that it still leads.
 *
 * A check does not wait while a long command is applied. It takes the lease from the state before that command, unless a
 * committed entry may have changed it.
 */
export class LeaseClock {
  /** Applied expiries that this node has proposed. */
  expired = 0;
  #current: Countdowns | undefined;
  readonly #inFlight = { expiries: 0, keys: 0 };
  /** The checks that wait for their quorum, oldest first. */
  readonly #waiting = new Set<{ readonly sinceMs: number }>();
  /** The leases that unapplied entries revoke, each with the last such index, and up to which entry they are known. */
  readonly #revocations = { indexes: new Map<string, number>(), readTo: 0 };
  /** Whether a full disk has refused an expiry since the last tick. */
  #lacksSpace = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly node: LeaseNode,
    private readonly logger: Logger,
    private readonly electionTimeoutMs: number,
    private readonly clock: MonotonicClock = () => performance.now(),
  ) {}

  start(): void {
    this.#timer = setInterval(() => {
      try {
        this.tick();
      } catch (thrown) {
        this.logger.debug('leases cannot be read', { reason: messageOf(thrown) });
      }
    }, tickMs).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /**
   * Does not wait for expiries. They commit after all earlier writes, which would delay the other checks.
   * @throws RaftctlError if this node cannot show that it leads; the caller may try again
   */
  async check(checks: readonly LeaseCheck[], call?: CallOptions): Promise<LeaseTime[]> {
    const { node } = this;
    if (!node.isLeader()) throw notLeader();
    const term = node.term();
    // Renewing first keeps a lease from expiring while a slow quorum answers.
    const before = this.#countdowns();
    const isRefused = ({ id, renew }: LeaseCheck) => renew && isRestoredLease(node.machineView(), id);
    for (const check of checks) if (check.renew && !isRefused(check)) before?.find(node.machineView(), check.id, true);
    const wait = { sinceMs: this.clock() };
    this.#waiting.add(wait);
    const index = await node.readIndex(call).finally(() => this.#waiting.delete(wait));
    const countdowns = this.#countdowns();
    if (countdowns?.term !== term) throw notLeader();
    const revoked = this.#revokedUpTo(index);
    return checks.map((check) => {
      const { id, renew } = check;
      // Its owner learns that it is lost. The lease keeps its keys until it runs out.
      if (isRefused(check)) return { ttlSeconds: 0, remainingMs: 0, expiring: false };
      const found = countdowns.find(node.machineView(), id, renew);
      // An unapplied entry may also grant the lease.
      const isUndecided = index > node.appliedIndex() && (found === undefined || revoked.has(id));
      const expiring = isUndecided || (renew && found !== undefined && found.expiry !== 'none');
      if (found === undefined || expiring) return { ttlSeconds: 0, remainingMs: 0, expiring };
      const remainingMs = Math.max(0, Math.floor(found.endMs - this.clock()));
      return { ttlSeconds: found.ttlSeconds, remainingMs, expiring };
    });
  }

  /** Starts the time of new leases, and proposes the expiries that are due. @throws RaftctlError E_STOPPED */
  tick(): void {
    const countdowns = this.#countdowns();
    if (countdowns === undefined) return;
    const view = this.node.machineView();
    countdowns.follow(view);
    // No lease may end because this leader cannot acknowledge its renewal.
    if (this.node.awaitsQuorum()) countdowns.extendAll();
    else if (this.#isStuck()) countdowns.extendAll(graceElections * this.electionTimeoutMs);
    // One expiry is enough to test whether the disks have space again.
    const countMax = this.#lacksSpace ? 1 : expiriesMax;
    this.#lacksSpace = false;
    for (const due of countdowns.due(countMax)) {
      if (this.#inFlight.expiries >= expiriesMax || this.#inFlight.keys >= expiringKeysMax) return;
      const lease = countdowns.verify(view, due);
      if (lease !== undefined) void this.#revoke(due, lease.keys, 'expired');
    }
    const checksMax = Math.min(countMax, expiriesMax - this.#inFlight.expiries);
    for (const orphan of countdowns.orphans(view, checksMax)) void this.#revoke(orphan, 0, 'orphaned');
  }

  /** The leases that the unapplied entries up to a committed index revoke. Each entry is read once. */
  #revokedUpTo(last: number): ReadonlyMap<string, number> {
    const { indexes, readTo } = this.#revocations;
    const applied = this.node.appliedIndex();
    for (const [id, index] of indexes) if (index <= applied) indexes.delete(id);
    for (let index = Math.max(applied, readTo) + 1; index <= last; index++) {
      for (const id of this.node.commandsAt(index).map(revokedLease)) if (id !== undefined) indexes.set(id, index);
      this.#revocations.readTo = index;
    }
    return indexes;
  }

  /** Whether a check is an election timeout old, as with a hung disk. `LeaseRouter` then holds later renewals back. */
  #isStuck(): boolean {
    const [oldest] = this.#waiting;
    return oldest !== undefined && this.clock() - oldest.sinceMs >= this.electionTimeoutMs;
  }

  /**
   * Undefined unless this node leads. Each term starts afresh, because another leader may have renewed leases. It starts
   * only when the leader can acknowledge renewals, which takes long if a voter must catch up first.
   */
  #countdowns(): Countdowns | undefined {
    const term = this.node.term();
    if (!this.node.isLeader() || this.#current?.term !== term) {
      this.#current = this.node.isReadyLeader() ? new Countdowns(term, this.clock) : undefined;
    }
    return this.#current;
  }

  /** An expiry does not use the relay, which would carry this leader's decision to the next one. */
  async #revoke(due: Countdown, keys: number, cause: 'expired' | 'orphaned'): Promise<void> {
    const payload = KvCommand.encode({ op: { $case: 'revoke', value: due } }).finish();
    const before = due.expiry;
    due.expiry = 'in-flight';
    this.#inFlight.expiries++;
    this.#inFlight.keys += keys;
    try {
      await this.node.propose({ kind: CommandKind.MACHINE, payload });
      due.expiry = 'sent';
      if (cause === 'expired') this.expired++;
    } catch (thrown) {
      due.expiry = thrown instanceof RaftctlError && thrown.changed === 'no' ? before : 'sent';
      this.#lacksSpace ||= thrown instanceof RaftctlError && thrown.code === 'E_NO_SPACE';
      this.logger.debug('the expiry of a lease is postponed', { lease: due.id, reason: messageOf(thrown) });
    } finally {
      this.#inFlight.expiries--;
      this.#inFlight.keys -= keys;
    }
  }
}

function notLeader(): RaftctlError {
  return new RaftctlError('E_NOT_LEADER', 'only the leader counts the time of leases', { retryable: true });
}

/** The countdowns of one term. Each starts when the leader first sees its lease. */
class Countdowns {
  readonly #bySerial = new Map<number, Countdown>();
  /** Goes round the countdowns, to find those of revoked leases. */
  #patrol = this.#bySerial.values();
  /** The grants and revocations up to this number have been followed. */
  #followed = 0;
  /** The search for orphans: the countdowns that it has yet to visit, and the store's revision at its start. */
  #search: { rest: Countdown[]; revision: number } = { rest: [], revision: 0 };

  constructor(
    readonly term: number,
    private readonly clock: MonotonicClock,
  ) {}

  /** Undefined if the lease has ended. A lease whose expiry is proposed is not renewed. */
  find(view: StateView, id: string, renew: boolean): Countdown | undefined {
    const lease = readLease(view, id);
    const found = lease === undefined || isOrphaned(view, lease) ? undefined : this.#start(lease);
    if (renew && found?.expiry === 'none') {
      found.ownEndMs = this.#fullTime(found.ttlSeconds);
      found.endMs = found.ownEndMs;
    }
    return found;
  }

  /** Gives every lease at least `leftMs` from now, or its TTL if that is shorter. Adds at most `extensionMsMax`. */
  extendAll(leftMs = Infinity): void {
    const nowMs = this.clock();
    for (const one of this.#bySerial.values()) {
      const endMs = Math.min(nowMs + Math.min(leftMs, one.ttlSeconds * 1000), one.ownEndMs + extensionMsMax);
      if (one.expiry === 'none' && endMs > one.endMs) one.endMs = endMs;
    }
  }

  /** Reads new leases. For each one it verifies two old countdowns, so that those of revoked leases cannot pile up. */
  follow(view: StateView): void {
    const { leaseChanges } = readRevisions(view);
    if (leaseChanges === this.#followed) return;
    const changes = Math.min(leaseChanges - this.#followed, readsMax);
    for (let left = 2 * changes; left > 0; left--) {
      const { value } = this.#patrol.next();
      if (value === undefined) this.#patrol = this.#bySerial.values();
      else this.verify(view, value);
    }
    let reads = 0;
    for (const lease of readLeases(view, this.#followed)) {
      this.#followed = this.#start(lease).serial;
      if (++reads === readsMax) return;
    }
    this.#followed = leaseChanges;
  }

  /** Returns the lease of a countdown. If that has ended, the countdown is dropped. */
  verify(view: StateView, { id, serial }: Countdown): KvLease | undefined {
    const lease = readLease(view, id);
    if (lease?.serial === serial) return lease;
    this.#bySerial.delete(serial);
    return undefined;
  }

  /** Visits the next countdowns, and returns those of orphaned leases. Only a write makes a new round necessary. */
  orphans(view: StateView, visitsMax: number): Countdown[] {
    const { revision, leaseChanges } = readRevisions(view);
    if (this.#search.rest.length === 0 && this.#search.revision !== revision) {
      // A round that begins before all grants are followed must be repeated.
      this.#search = { rest: [...this.#bySerial.values()], revision: this.#followed === leaseChanges ? revision : 0 };
    }
    return this.#search.rest.splice(0, visitsMax).filter((one) => {
      const lease = one.expiry === 'none' ? this.verify(view, one) : undefined;
      return lease !== undefined && isOrphaned(view, lease);
    });
  }

  /** The countdowns that have ended, except those whose expiry is in flight. */
  due(countMax: number): Countdown[] {
    const nowMs = this.clock();
    const due: Countdown[] = [];
    for (const one of this.#bySerial.values()) {
      if (one.endMs <= nowMs && one.expiry !== 'in-flight' && due.push(one) === countMax) break;
    }
    return due;
  }

  #start({ id, serial, ttlSeconds }: KvLease): Countdown {
    const known = this.#bySerial.get(serial);
    if (known !== undefined) return known;
    const endMs = this.#fullTime(ttlSeconds);
    const started: Countdown = { id, serial, ttlSeconds, ownEndMs: endMs, endMs, expiry: 'none' };
    this.#bySerial.set(serial, started);
    return started;
  }

  #fullTime(ttlSeconds: number): number {
    return this.clock() + ttlSeconds * 1000;
  }
}
