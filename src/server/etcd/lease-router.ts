import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { type LeaderHint, messageOf, RaftctlError } from '../../base/errors.js';
import type { LeaseCheck, LeaseTime } from '../../gen/raftctl/v1/lease.js';
import type { LeaseClock } from '../../kv/lease-clock.js';
import { electionTimeoutMs } from '../../node/options.js';
import type { Call } from '../calls/call.js';
import type { EtcdContext, LeaseLine } from './context.js';

/** Checks in one request to the leader. */
export const checksMax = 1024;
const waitingMax = 64 * checksMax;
const retryMs = 50;
/** How long a check waits for a leader: this many election timeouts, and at least `msMin`. */
const anyLeaderWait = { elections: 10, msMin: 10_000 };
/**
 * A dead leader is noticed within this time. If the leader stays, only this node's connection to it is broken. Checks
 * then fail early, so that clients can try another node before their leases expire.
 */
const sameLeaderWait = { elections: 3, msMin: 3000 };

interface Waiting extends LeaseCheck {
  readonly call: Pick<Call, 'isFinished'>;
  readonly sinceMs: number;
  resolve(time: LeaseTime): void;
  reject(error: RaftctlError): void;
}

/** Takes checks of leases to the leader's clock, one batch at a time. It retries, so a change of leader is a pause. */
export class LeaseRouter {
  #waiting: Waiting[] = [];
  #isRunning = false;
  #route: { readonly leader: LeaderHint; readonly line: LeaseLine } | undefined;
  /** The term of the leader that this node follows, and since when it has done so without a gap. */
  #led: { readonly term: number | undefined; readonly sinceMs: number } = { term: undefined, sinceMs: 0 };

  constructor(
    private readonly context: EtcdContext,
    private readonly clock: LeaseClock,
  ) {
    const { node } = context;
    // A leader that hangs must not hold up the checks after its successor is known.
    node.onStatusChange(() => {
      const term = node.leader()?.term;
      if (term !== this.#led.term) this.#led = { term, sinceMs: performance.now() };
      if (this.#route !== undefined && this.#route.leader.term !== term) this.disconnect();
    });
  }

  /** Checks resolve in order. @throws RaftctlError E_CONN_TIMEOUT, E_OVERLOADED */
  check({ id, renew }: LeaseCheck, call: Waiting['call']): Promise<LeaseTime> {
    return new Promise((resolve, reject) => {
      if (this.#waiting.length >= waitingMax) {
        throw new RaftctlError('E_OVERLOADED', `${waitingMax} renewals are waiting already`, { retryable: true });
      }
      this.#waiting.push({ id, renew, call, sinceMs: performance.now(), resolve, reject });
      if (!this.#isRunning) void this.#run();
    });
  }

  /** Fails the attempt in flight. */
  disconnect(): void {
    this.#route?.line.close();
    this.#route = undefined;
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    await nextTurn();
    while (this.#waiting.length > 0) {
      try {
        const times = await this.#line().check(this.#waiting.slice(0, checksMax));
        for (const time of times) this.#waiting.shift()?.resolve(time);
      } catch (thrown) {
        this.disconnect();
        await pause(retryMs);
        this.#dropLate(messageOf(thrown));
      }
    }
    this.#isRunning = false;
  }

  #dropLate(reason: string): void {
    const nowMs = performance.now();
    const silentLeader = this.#silentLeader(nowMs);
    if (silentLeader !== undefined) this.context.onLeaderSilent(silentLeader);
    const error = new RaftctlError('E_CONN_TIMEOUT', `the leader did not answer: ${reason}`, { retryable: true });
    const isLate = ({ call, sinceMs }: Waiting) =>
      silentLeader !== undefined || call.isFinished || nowMs - sinceMs >= this.#limitMs(anyLeaderWait);
    for (const { reject } of this.#waiting.filter(isLate)) reject(error);
    this.#waiting = this.#waiting.filter((one) => !isLate(one));
  }

  /** The leader, if it has stayed in office for `sameLeaderWait` without answering the oldest check. */
  #silentLeader(nowMs: number): LeaderHint | undefined {
    const { node } = this.context;
    const leader = node.leader();
    const sinceMs = Math.max(this.#led.sinceMs, this.#waiting[0]?.sinceMs ?? nowMs);
    return leader?.id !== node.id && nowMs - sinceMs >= this.#limitMs(sameLeaderWait) ? leader : undefined;
  }

  #limitMs({ elections, msMin }: typeof anyLeaderWait): number {
    return Math.max(msMin, elections * electionTimeoutMs(this.context.config));
  }

  #line(): LeaseLine {
    const { node, dialLeases } = this.context;
    const leader = node.leader();
    if (leader === undefined) throw new RaftctlError('E_NO_LEADER', 'there is no leader');
    this.#route ??= { leader, line: leader.id === node.id ? this.#localLine() : dialLeases(leader) };
    return this.#route.line;
  }

  #localLine(): LeaseLine {
    const closed = new AbortController();
    return { check: (checks) => this.clock.check(checks, closed), close: () => closed.abort() };
  }
}
