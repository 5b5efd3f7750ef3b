import { randomUUID } from 'node:crypto';
import { type LeaderHint, RaftctlError } from '../../base/errors.js';
import { CommandKind, type Consistency, type Session } from '../../gen/raftctl/v1/proposal.js';
import type { ProposalResult, QueryResult } from '../../node/api.js';
import { tooLarge } from '../../node/calls/proposing.js';
import { absentError } from '../../node/health/absence.js';
import type { NodeConfig } from '../../node/options.js';
import type { RaftNode } from '../../node/raft-node.js';
import { SESSION_RESULTS_MAX } from '../../node/state/sessions.js';
import { type CallOptions, limitCall } from './call-limits.js';
import type { ForwardStream } from './forward-stream.js';

/** The pause before a retry. A new leader ends it for proposals. */
const retryMs = 50;
/** Retries after E_NO_SPACE. They outlast the hand-over to a node with space, but do not wait for an operator. */
const spaceRetriesMax = 20;
/** Payload bytes in flight. Further proposals wait. */
const sentBytesMax = 8 * 1024 * 1024;
/** How often the spare connections are renewed while there are proposals, and how soon after the first one. */
const sparesMs = 3000;
const firstSparesMs = 100;

type Route = Pick<ForwardStream, 'proposeMany' | 'close'>;

/** A proposal whose caller still waits. */
interface Pending {
  readonly payload: Uint8Array;
  readonly settle: (outcome: ProposalResult | RaftctlError) => void;
  /** Assigned at the first attempt, and kept for retries. */
  slot?: { readonly window: SessionWindow; readonly session: Session } | undefined;
  /** Attempts that are in flight, or whose outcome is unknown. */
  openAttempts: number;
  spaceRefusals: number;
  lastError?: RaftctlError;
}

/**
 * Proposes and reads for code in the node's process, whichever node leads. A change of leader is only a pause.
 *
 * Proposals carry the relay's own session, so a retry is applied once (Thesis §6.3). Concurrent ones form a batch. The
 * leader puts it straight into its inbox, and other nodes send it on one stream. Reads run on this node (ReadIndex).
 */
export class Relay {
  readonly #pending = new Set<Pending>();
  /** The pending proposals that wait for a sequence, and those that wait for a retry. */
  readonly #queued = new Set<Pending>();
  readonly #failed = new Set<Pending>();
  readonly #leaderListeners: ((leader: LeaderHint | undefined) => void)[] = [];
  #window = new SessionWindow();
  #leader: LeaderHint | undefined;
  #route: Route | undefined;
  /** The route on which the leader has last answered. */
  #provenRoute: Pick<Route, 'proposeMany'> | undefined;
  #sentBytes = 0;
  /** Nothing is sent during the pause before a retry. */
  #pause: { readonly timer: NodeJS.Timeout; readonly reason: RaftctlError } | undefined;
  #isScheduled = false;
  #sparesTimer: NodeJS.Timeout | undefined;
  /** The term in which the spares were last renewed. */
  #sparesTerm: number | undefined;

  constructor(
    private readonly node: Pick<RaftNode, 'id' | 'absence' | 'leader' | 'onStatusChange' | 'proposeMany' | 'query'>,
    private readonly config: Pick<NodeConfig, 'callsMax' | 'proposalBytesMax'>,
    private readonly dial: (leader: LeaderHint, onLost: () => void) => Route,
    private readonly renewSpares: () => void,
  ) {
    this.#leader = node.leader();
    node.onStatusChange(() => this.#followLeader());
  }

  get leader(): LeaderHint | undefined {
    return this.node.leader();
  }

  /** Whether there is an open stream on which the leader has answered. */
  get isForwarding(): boolean {
    return this.#route !== undefined && this.#route === this.#provenRoute;
  }

  /** The listener runs inside the node's loop. It must be fast and must not throw. */
  onLeader(listener: (leader: LeaderHint | undefined) => void): void {
    this.#leaderListeners.push(listener);
  }

  /**
   * Resolves when the leader has applied the command. This node may apply it later.
   * @throws RaftctlError E_OUTCOME_UNKNOWN if the command may be applied; after any other error it is not
   */
  propose(payload: Uint8Array, options: CallOptions = {}): Promise<ProposalResult> {
    return new Promise((resolve, reject) => {
      const { callsMax, proposalBytesMax } = this.config;
      if (payload.length > proposalBytesMax) throw tooLarge(payload.length, proposalBytesMax);
      if (this.#pending.size >= callsMax) {
        throw new RaftctlError('E_OVERLOADED', `${callsMax} proposals are waiting already`, { retryable: true });
      }
      const settle = (outcome: ProposalResult | RaftctlError) => {
        release();
        this.#forget(pending);
        if ('result' in outcome) resolve(outcome);
        else reject(pending.openAttempts > 0 ? outcomeUnknown(outcome) : outcome);
      };
      const pending: Pending = { payload, settle, openAttempts: 0, spaceRefusals: 0 };
      const giveUp = (error: RaftctlError) => {
        settle(error);
        // Refill the window after all due timers have fired, so that no overdue proposal is sent.
        setImmediate(() => this.#schedule());
      };
      const release = limitCall(options, () => pending.lastError ?? this.#refusal(), giveUp);
      this.#pending.add(pending);
      this.#queued.add(pending);
      this.#schedule();
    });
  }

  /** As `NodeApi.query`, but retries until the timeout while there is no leader. */
  query(query: Uint8Array, consistency: Consistency, options: CallOptions = {}): Promise<QueryResult> {
    return new Promise((resolve, reject) => {
      const ended = new AbortController();
      let lastError: RaftctlError | undefined;
      const fail = (thrown: unknown) => {
        release();
        reject(thrown);
        ended.abort();
      };
      const release = limitCall(options, () => lastError, fail);
      const attempt = async () => {
        try {
          // The controller creates its signal only if the read has to wait.
          resolve(await this.node.query(query, consistency, ended));
          release();
        } catch (thrown) {
          if (ended.signal.aborted || !(thrown instanceof RaftctlError) || !mayRetry(thrown, true)) return fail(thrown);
          if (this.node.absence() === 'removed') return fail(absentError('removed'));
          lastError = thrown;
          setTimeout(attempt, retryMs);
        }
      };
      void attempt();
    });
  }

  /** Call it after the node has stopped. Waiting and later proposals then fail with the node's error. */
  close(): void {
    this.#reroute('the node is stopping');
  }

  /** Why a proposal that was never sent still waits. */
  #refusal(): RaftctlError | undefined {
    return this.#pause?.reason.changed === 'no' ? this.#pause.reason : undefined;
  }

  #forget(pending: Pending): void {
    this.#pending.delete(pending);
    this.#queued.delete(pending);
    this.#failed.delete(pending);
    pending.slot?.window.release(pending.slot.session);
  }

  #followLeader(): void {
    const [before, leader] = [this.#leader, this.node.leader()];
    if (leader?.term === before?.term && leader?.address === before?.address) return;
    this.#leader = leader;
    clearTimeout(this.#sparesTimer);
    this.#sparesTimer = undefined;
    this.#reroute('the leader changed');
    for (const listener of this.#leaderListeners) listener(leader);
  }

  #reroute(reason: string): void {
    this.#route?.close(reason);
    this.#route = undefined;
    this.#resume();
  }

  #resume(): void {
    clearTimeout(this.#pause?.timer);
    this.#pause = undefined;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#queued.size + this.#failed.size === 0) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      if (this.#pause === undefined) this.#send(this.#takeBatch());
    });
  }

  /** All retries, then as many new proposals as fit. */
  #takeBatch(): Pending[] {
    const batch = [...this.#failed].sort((a, b) => (a.slot?.session.sequence ?? 0) - (b.slot?.session.sequence ?? 0));
    this.#failed.clear();
    for (const { payload } of batch) this.#sentBytes += payload.length;
    for (const pending of this.#queued) {
      if (this.#window.isFull || this.#sentBytes >= sentBytesMax) break;
      this.#queued.delete(pending);
      pending.slot = { window: this.#window, session: this.#window.take() };
      this.#sentBytes += pending.payload.length;
      batch.push(pending);
    }
    return batch;
  }

  #send(batch: readonly Pending[]): void {
    if (batch.length === 0) return;
    for (const pending of batch) pending.openAttempts++;
    const proposals = batch.map(({ payload, slot }) => ({
      kind: CommandKind.MACHINE,
      payload,
      session: slot?.session,
    }));
    this.#scheduleSpares();
    const target = this.#target();
    target.proposeMany(proposals, (outcome, at) => {
      if ('result' in outcome) this.#provenRoute = target;
      this.#onOutcome(batch[at] as Pending, outcome, target === this.node);
    });
  }

  #scheduleSpares(): void {
    if (this.#sparesTimer !== undefined) return;
    const renew = () => {
      this.#sparesTimer = undefined;
      this.#sparesTerm = this.leader?.term;
      // An election needs the spares that exist. A stopped node has no leader either.
      if (this.leader !== undefined) this.renewSpares();
    };
    this.#sparesTimer = setTimeout(renew, this.#sparesTerm === this.leader?.term ? sparesMs : firstSparesMs).unref();
  }

  /** Without a leader, this node refuses the proposals and gives the reason. */
  #target(): Pick<Route, 'proposeMany'> {
    const { leader } = this;
    if (leader === undefined || leader.id === this.node.id) return this.node;
    this.#route ??= this.dial(leader, () => {
      this.#route = undefined;
    });
    return this.#route;
  }

  #onOutcome(pending: Pending, outcome: ProposalResult | RaftctlError, isLocal: boolean): void {
    this.#sentBytes -= pending.payload.length;
    this.#schedule();
    if (!this.#pending.has(pending)) return;
    if ('result' in outcome) {
      pending.slot?.window.confirm();
      pending.settle(outcome);
    } else if (outcome.code === 'E_SESSION_EXPIRED') {
      // The cluster has evicted the session. A new one is safe only if no earlier attempt can have been applied.
      if (pending.slot?.window === this.#window) this.#window = new SessionWindow();
      if (--pending.openAttempts > 0) pending.settle(outcome);
      else this.#queued.add(pending);
      this.#schedule();
    } else {
      if (outcome.changed === 'no') pending.openAttempts--;
      if (outcome.code === 'E_NO_SPACE') pending.spaceRefusals++;
      const retries = mayRetry(outcome, isLocal) && pending.spaceRefusals <= spaceRetriesMax;
      if (this.node.absence() === 'removed') pending.settle(absentError('removed'));
      else if (retries) this.#retryLater(pending, outcome);
      else pending.settle(outcome);
    }
  }

  #retryLater(pending: Pending, error: RaftctlError): void {
    pending.lastError = error;
    this.#failed.add(pending);
    this.#pause ??= { timer: setTimeout(() => this.#resume(), retryMs), reason: error };
  }
}

/**
 * The relay for gRPC calls. Their signal is created on demand, which is costly. So it is used only without a leader,
 * when a call may wait for long, or if the call may end early. Otherwise the timeout alone ends the wait.
 */
export function routeOfCalls(relay: Relay): Pick<Relay, 'propose' | 'query'> {
  const limits = (call: CallOptions & { readonly mayEndEarly?: boolean } = {}) =>
    relay.leader && call.timeoutMs && !call.mayEndEarly ? { timeoutMs: call.timeoutMs } : call;
  return {
    propose: (payload, call) => relay.propose(payload, limits(call)),
    query: (query, consistency, call) => relay.query(query, consistency, limits(call)),
  };
}

/** A stopped leader gets a successor, but this node does not start again. A fresh node may still become a member. */
function mayRetry({ code, retryable }: RaftctlError, isLocal: boolean): boolean {
  if (code === 'E_STOPPED') return !isLocal;
  return retryable || ['E_OUTCOME_UNKNOWN', 'E_NO_QUORUM', 'E_NOT_BOOTSTRAPPED'].includes(code);
}

function outcomeUnknown(cause: RaftctlError): RaftctlError {
  const message = `the command may or may not be applied: ${cause.message}`;
  return new RaftctlError('E_OUTCOME_UNKNOWN', message, { changed: 'unknown', facts: cause.facts, cause });
}

/** The sequences of one session. The open ones span no more than the cluster keeps results for. */
class SessionWindow {
  readonly #clientId = `relay-${randomUUID()}`;
  readonly #open = new Set<number>();
  #lowest = 1;
  #next = 1;
  #isConfirmed = false;

  get isFull(): boolean {
    return this.#next - this.#lowest >= SESSION_RESULTS_MAX;
  }

  take(): Session {
    this.#open.add(this.#next);
    return { clientId: this.#clientId, sequence: this.#next++, lowestPending: this.#isConfirmed ? this.#lowest : 1 };
  }

  /** The cluster knows the session now. Before that, it would take a `lowestPending` above 1 for an expired session. */
  confirm(): void {
    this.#isConfirmed = true;
  }

  release({ sequence }: Session): void {
    this.#open.delete(sequence);
    while (this.#lowest < this.#next && !this.#open.has(this.#lowest)) this.#lowest++;
  }
}
