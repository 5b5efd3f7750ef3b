import type { ErrorCode } from '../../base/error-codes.js';
import { RaftctlError } from '../../base/errors.js';
import { ControlResult } from '../../gen/raftctl/v1/control.js';
import { SpaceLevel } from '../../gen/raftctl/v1/member.js';
import { CommandKind } from '../../gen/raftctl/v1/proposal.js';
import type { ProposedEntry } from '../../raft/raw-node.js';
import type { CallOptions, OutcomeListener, Proposal, ProposalResult } from '../api.js';
import type { NodeContext } from '../context.js';
import type { Inbox, QueuedProposal } from '../loop/inbox.js';
import { batchLength, encodeCommands, notify, PendingProposals } from '../loop/proposals.js';
import type { LinkStatus } from '../ports.js';
import { controlProposal } from '../state/control-commands.js';
import type { Control } from '../state/keyspace.js';
import { SHORT_RESULT_BYTES } from '../state/replicated-state.js';
import { sessionProblem } from '../state/sessions.js';
import type { RevisionJump } from './revision-jump.js';

/** Admits proposals on the leader, turns them into entries, and returns their outcomes. */
export class Proposing {
  readonly pending: PendingProposals;
  /** The last entry of this leader that may store a value too long for the result of a batch. */
  private longValuesUntil = 0;

  constructor(
    private readonly context: NodeContext,
    private readonly inbox: Inbox,
    private readonly jump: RevisionJump,
  ) {
    const { id, random } = context.options;
    this.pending = new PendingProposals(id, Math.floor(random() * 2 ** 32));
  }

  /**
   * @throws RaftctlError before the append: E_TOO_LARGE, E_OVERLOADED, E_NO_SPACE, E_USAGE and as `requireLeader`.
   * After it: E_OUTCOME_UNKNOWN, E_SESSION_EXPIRED, E_SESSION_REUSED
   */
  propose(proposal: Proposal, call?: CallOptions): Promise<ProposalResult> {
    return outcomeOf(call?.signal, (onOutcome) => {
      this.context.requireLeader();
      const refusal = this.offer(proposal, onOutcome);
      if (refusal !== undefined) onOutcome(refusal, 0);
      this.context.wake();
    });
  }

  /** Proposes a control command and returns its index. Throws as `propose`, or with the code of its refusal. */
  async proposeControl(command: Control, call?: CallOptions): Promise<number> {
    const { index, result } = await this.propose(controlProposal(command), call);
    const { errorCode, message } = ControlResult.decode(result);
    if (errorCode !== '') throw new RaftctlError(errorCode as ErrorCode, message);
    return index;
  }

  /** Like `propose`, for a client: it counts as a running call, and in the metrics. */
  proposeOne(proposal: Proposal, call?: CallOptions): Promise<ProposalResult> {
    return outcomeOf(call?.signal, (onOutcome) => this.proposeMany([proposal], onOutcome));
  }

  /** Like `proposeOne` for each proposal, with errors passed as outcomes. */
  proposeMany(proposals: readonly Proposal[], onOutcome: OutcomeListener, isOrdered = false): void {
    const { metrics } = this.context.options;
    let end: (() => void) | undefined;
    const settle: OutcomeListener = (outcome, position) => {
      end?.();
      metrics.proposalEnded('code' in outcome ? outcome.code : undefined);
      onOutcome(outcome, position);
    };
    metrics.proposalsStarted(proposals.length);
    try {
      this.context.requireLeader();
      end = this.context.calls.begin(proposals.length);
    } catch (thrown) {
      if (!(thrown instanceof RaftctlError)) throw thrown;
      for (let position = 0; position < proposals.length; position++) settle(thrown, position);
      return;
    }
    let refusalOfRest: RaftctlError | undefined;
    for (const [position, proposal] of proposals.entries()) {
      const refusal = refusalOfRest ?? this.offer(proposal, settle, position);
      if (refusal === undefined) continue;
      // Once the inbox is full, refuse the rest too, so that no proposal overtakes another.
      if (refusal.code === 'E_OVERLOADED' || (isOrdered && refusal.retryable)) refusalOfRest = refusal;
      settle(refusal, position);
    }
    this.context.wake();
  }

  /**
   * Packs proposals into as few entries as possible. An entry is of the large kind only if one of its commands may need
   * that, because a release without that kind stops at it.
   */
  toEntries(proposals: readonly QueuedProposal[]): ProposedEntry[] {
    const entries = this.jump.entries(proposals.length > 0);
    if (proposals.length === 0) return entries;
    const { context, pending } = this;
    const { config, stateMachine, store } = context.options;
    const timeMs = stateMachine.isStamped ? context.clusterTimeMs() : undefined;
    const estimate = context.state.estimate(store.view(), pending.puts);
    const hasLongValue = proposals.some(({ payload }) => payload.length > SHORT_RESULT_BYTES);
    const { applied, core } = context;
    const isSettled = !hasLongValue && context.hasAppliedOwnTerm && applied.index >= this.longValuesUntil;
    const view = isSettled ? store.view() : undefined;
    const isLone = ({ kind, payload }: Proposal) =>
      kind === CommandKind.MACHINE && context.state.needsOwnEntry(payload, view);
    for (let start = 0; start < proposals.length;) {
      const count = batchLength(proposals, start, config.proposalBytesMax, isLone);
      const together = proposals.slice(start, start + count);
      const large = together.filter(
        ({ kind, payload }) => kind === CommandKind.MACHINE && estimate?.mayBeLarge(payload),
      );
      const data = encodeCommands(together, timeMs, large.length > 0 && this.allowsLarge());
      entries.push({ context: pending.add(together, estimate ? estimate.puts - pending.puts : 0), data });
      start += count;
    }
    if (hasLongValue) this.longValuesUntil = core.raft.raftLog.lastIndex() + entries.length;
    return entries;
  }

  /** Whether commands may get the higher limits. A large deletion needs space for its history, and is accepted without any. */
  private allowsLarge(): boolean {
    const { context } = this;
    const isAmple = ({ space = SpaceLevel.AMPLE }: LinkStatus) => space === SpaceLevel.AMPLE;
    const hasSpace = !context.space.isLow && context.options.transport.links().every(isAmple);
    return hasSpace && context.allSupport('large-commands');
  }

  /** Fails the proposals of entries that the core did not append, and those in the inbox, which would overtake them. */
  onDropped(entries: readonly ProposedEntry[], reason: string): void {
    const error = this.dropError(reason);
    for (const { context } of entries) this.pending.resolve(context, error);
    this.refuseWaiting(error);
  }

  private dropError(reason: string): RaftctlError {
    if (!this.context.isLeader) return this.context.notLeaderError();
    const { leadTransferee } = this.context.core.raft;
    if (leadTransferee === 0) return this.overloaded(reason);
    const message = `the leadership is being handed to node ${leadTransferee}`;
    return new RaftctlError('E_TRANSFER_IN_PROGRESS', message, { retryable: true });
  }

  /** The next leader may or may not commit the entries in flight. */
  onLeadershipLost(): void {
    this.pending.failAll(outcomeUnknown('the leader changed while the proposal was in flight'));
    this.refuseWaiting(this.context.notLeaderError());
  }

  stop(): void {
    this.pending.failAll(outcomeUnknown('the node stopped while the proposal was in flight'));
    this.refuseWaiting(this.context.stoppedError());
  }

  /** Proposals in the inbox never reached the log, so their outcome is known. */
  private refuseWaiting(reason: RaftctlError): void {
    notify(this.inbox.takeProposals(), () => reason);
  }

  /** Queues a proposal for the next turn, or returns why not. */
  private offer(proposal: Proposal, onOutcome: OutcomeListener, position = 0): RaftctlError | undefined {
    const { kind, payload, session } = proposal;
    const startedMs = this.context.options.clock();
    const queued = { kind, payload, session, onOutcome, position, startedMs };
    const refusal = this.context.space.refusalOf(queued, this.context.quorum) ?? this.refusalOf(queued);
    if (refusal !== undefined || this.inbox.offerProposal(queued)) return refusal;
    const { inboxItemsMax: items, inboxBytesMax: bytes } = this.context.options.config;
    return this.overloaded(`its inbox is full (--inbox-max ${items}, --inbox-size-max ${bytes} bytes)`);
  }

  private refusalOf({ kind, payload, session }: Proposal): RaftctlError | undefined {
    const { proposalBytesMax } = this.context.options.config;
    if (payload.length > proposalBytesMax) return tooLarge(payload.length, proposalBytesMax);
    const problem = (session && sessionProblem(session)) ?? this.context.state.problemOf(kind, payload);
    return problem === undefined ? undefined : new RaftctlError('E_USAGE', problem);
  }

  private overloaded(reason: string): RaftctlError {
    return new RaftctlError('E_OVERLOADED', `the leader is overloaded: ${reason}`, {
      retryable: true,
    });
  }
}

/** The outcome of one proposal as a promise. The signal ends the wait, but not the proposal. */
function outcomeOf(signal: AbortSignal | undefined, propose: (onOutcome: OutcomeListener) => void) {
  return new Promise<ProposalResult>((resolve, reject) => {
    const onAbort = () => reject(outcomeUnknown('the caller did not wait for the answer'));
    let isSettled = false;
    propose((outcome) => {
      isSettled = true;
      signal?.removeEventListener('abort', onAbort);
      if (outcome instanceof RaftctlError) reject(outcome);
      else resolve(outcome);
    });
    if (signal?.aborted) onAbort();
    else if (!isSettled) signal?.addEventListener('abort', onAbort, { once: true });
  });
}

/** The error for a proposal beyond `proposalBytesMax`. */
export function tooLarge(bytes: number, bytesMax: number): RaftctlError {
  const hint = 'propose less at once, or start the nodes with a larger --proposal-size-max';
  return new RaftctlError('E_TOO_LARGE', `the proposal has ${bytes} bytes, the limit is ${bytesMax}`, { hint });
}

function outcomeUnknown(why: string): RaftctlError {
  return new RaftctlError('E_OUTCOME_UNKNOWN', `${why}: it may or may not be applied`, {
    changed: 'unknown',
    retryable: true,
  });
}
