import { randomBytes } from 'node:crypto';
import { type LeaderHint, RaftctlError } from '../../base/errors.js';
import { CommandKind, type Consistency } from '../../gen/raftctl/v1/proposal.js';
import type { ProposalResult, QueryResult } from '../../node/api.js';
import { tooLarge } from '../../node/calls/proposing.js';
import { absentError } from '../../node/health/absence.js';
import type { NodeConfig } from '../../node/options.js';
import type { RaftNode } from '../../node/raft-node.js';
import { Sessions, Ticket } from '../../proposals/sessions.js';
import { type Outcome, type Route, Window, type Write } from '../../proposals/window.js';
import { type CallOptions, limitCall } from './call-limits.js';
import type { ForwardStream } from './forward-stream.js';

/** The pause before a retry. A new leader ends it for proposals. */
const retryMs = 50;
/** Retries after E_NO_SPACE. They outlast the hand-over to a node with space, but do not wait for an operator. */
const spaceRetriesMax = 20;
/** How often the spare connections are renewed while there are proposals, and how soon after the first one. */
const sparesMs = 3000;
const firstSparesMs = 100;

type Forwarding = Pick<ForwardStream, 'proposeMany' | 'hasApplied' | 'leave'>;

/** No later process repeats the relay's proposals, so its sessions have random names. */
const randomContent = () => randomBytes(16);

interface Pending extends Write {
  readonly settle: (outcome: Outcome) => void;
  spaceRefusals: number;
  lastError?: RaftctlError;
}

/**
 * Proposes and reads for code in the node's process, whichever node leads. A change of leader is only a pause.
 *
 * Proposals pass a `Window` with the relay's own session, so a retry is applied once. The leader puts each batch
 * straight into its inbox, and other nodes send it on one stream. Reads run on this node (ReadIndex).
 */
export class Relay {
  readonly #sessions = new Sessions(undefined, 'relay');
  readonly #window = new Window<Pending>({
    route: () => (this.#pause === undefined ? this.#target() : undefined),
    onOutcome: (pending, outcome, route) => this.#onOutcome(pending, outcome, route === this.node),
    defer: queueMicrotask,
  });
  #pendingCount = 0;
  /** The proposal that opens the session, and the calls that wait for it. */
  #opener: Pending | undefined;
  readonly #held = new Set<(refusal?: RaftctlError) => void>();
  readonly #leaderListeners: ((leader: LeaderHint | undefined) => void)[] = [];
  #leader: LeaderHint | undefined;
  #route: Forwarding | undefined;
  /** Nothing is sent during the pause before a retry. */
  #pause: { readonly timer: NodeJS.Timeout; readonly reason: RaftctlError } | undefined;
  #sparesTimer: NodeJS.Timeout | undefined;
  /** The term in which the spares were last renewed. */
  #sparesTerm: number | undefined;

  constructor(
    private readonly node: Pick<RaftNode, 'id' | 'absence' | 'leader' | 'onStatusChange' | 'proposeMany' | 'query'>,
    private readonly config: Pick<NodeConfig, 'callsMax' | 'proposalBytesMax'>,
    private readonly dial: (leader: LeaderHint, onLost: () => void) => Forwarding,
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
    return this.#route?.hasApplied === true;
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
      if (this.#pendingCount >= callsMax) {
        throw new RaftctlError('E_OVERLOADED', `${callsMax} proposals are waiting already`, { retryable: true });
      }
      let pending: Pending | undefined;
      const settle = (outcome: Outcome) => {
        release();
        this.#pendingCount--;
        if (pending !== undefined) this.#finish(pending);
        else if (this.#held.delete(start) && this.#held.size === 0) this.#opener?.settle(outcome);
        if ('result' in outcome) resolve(outcome);
        else reject(pending?.ticket.isDoubtful ? outcomeUnknown(outcome) : outcome);
      };
      const start = (refusal?: RaftctlError) => {
        if (refusal === undefined) pending = this.#submit(CommandKind.MACHINE, payload, settle);
        else settle(refusal);
      };
      const release = limitCall(options, () => pending?.lastError ?? this.#refusal(), settle);
      this.#pendingCount++;
      if (this.#sessions.isKnown) return start();
      this.#held.add(start);
      this.#opener ??= this.#openSession();
    });
  }

  /** An empty proposal opens the session. A command that did so could be applied twice, after an eviction. */
  #openSession(): Pending {
    const opener = this.#submit(CommandKind.UNSPECIFIED, new Uint8Array(), (outcome) => {
      this.#finish(opener);
      this.#opener = undefined;
      const held = [...this.#held];
      this.#held.clear();
      // A full disk still takes a command that frees space.
      const isRefused = !('result' in outcome) && outcome.code !== 'E_NO_SPACE';
      for (const start of held) start(isRefused ? outcome.with({ changed: 'no' }) : undefined);
    });
    return opener;
  }

  #submit(kind: CommandKind, payload: Uint8Array, settle: Pending['settle']): Pending {
    const pending = { kind, payload, ticket: new Ticket(this.#sessions, randomContent), settle, spaceRefusals: 0 };
    this.#window.add(pending);
    return pending;
  }

  #finish(pending: Pending): void {
    this.#window.remove(pending);
    pending.ticket.done();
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
    return [this.#pause?.reason, this.#opener?.lastError].find((reason) => reason?.changed === 'no');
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
    this.#route?.leave(reason);
    this.#route = undefined;
    this.#resume();
  }

  #resume(): void {
    clearTimeout(this.#pause?.timer);
    this.#pause = undefined;
    this.#window.schedule();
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
  #target(): Route {
    this.#scheduleSpares();
    const { leader } = this;
    if (leader === undefined || leader.id === this.node.id) return this.node;
    this.#route ??= this.dial(leader, () => {
      this.#route = undefined;
    });
    return this.#route;
  }

  #onOutcome(pending: Pending, outcome: Outcome, isLocal: boolean): void {
    if ('result' in outcome) {
      pending.settle(outcome);
      return;
    }
    if (outcome.code === 'E_NO_SPACE') pending.spaceRefusals++;
    const retries = mayRetry(outcome, isLocal) && pending.spaceRefusals <= spaceRetriesMax;
    if (this.node.absence() === 'removed') pending.settle(absentError('removed'));
    else if (retries) this.#retryLater(pending, outcome);
    else pending.settle(outcome);
  }

  #retryLater(pending: Pending, error: RaftctlError): void {
    pending.lastError = error;
    this.#window.add(pending);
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
